/**
 * The engine of a group with a single voter.
 *
 * ```
 *  start ─▶ term + 1 made durable ─▶ all entries on disk are committed ─▶ leader ─▶ stopped
 * ```
 *
 * An entry is committed once it is durable on the only voter (Raft, Ongaro & Ousterhout 2014, §5.3, with a majority of
 * one). Entries that share an fsync are committed together. Each start begins a new term, which is durable before any
 * proposal is accepted, so that entries from before and after a restart can be distinguished.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import {
  COMMAND_BYTES_MAX,
  FRAME_HEADER_BYTES,
  stampFrame,
  splitFrames,
  timestampOf,
} from '../../log/format/frame.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import type { Members } from '../../log/format/members.ts';
import type { Traffic } from '../../log/format/traffic.ts';
import type {
  ConfigurationChange,
  Engine,
  EngineRefusal,
  EngineReport,
  EngineSink,
  EngineStatus,
  ProposalResult,
  ReadPoint,
  TermOpening,
} from '../engine.ts';
import { encodeNoOp } from '../term-entry.ts';
import { LogTime } from '../log-time.ts';

export interface SoloOptions {
  readonly log: Log;
  readonly group: GroupId;
  readonly nodeId: string;
  readonly clock: Clock;
  readonly sink: EngineSink;
  /**
   * The index that the sink has already restored from a snapshot. Later entries in the log are delivered at startup.
   */
  readonly applied: number;
  /** The timestamp of the entry at `applied`. New timestamps are never earlier. */
  readonly appliedAt: number;
  /** Yields to the event loop between the chunks of a long delivery. */
  readonly yieldTurn: () => Promise<void>;
  readonly opening?: TermOpening;
  /** Returns the rules version in force. */
  readonly rules?: () => number;
}

/**
 * The entries that share one fsync. They commit together, and then resolve in order. The log's batch size bounds a
 * round.
 */
interface Round {
  readonly durable: Promise<void>;
  readonly frames: Buffer[];
  readonly answers: ((proposed: ProposalResult) => void)[];
  last: number;
}

type State = { readonly kind: 'leading' } | { readonly kind: 'stopped' };

const NOTHING_FIRST: TermOpening = () => [];

const MEMBERSHIP_FIXED: ConfigurationChange = {
  kind: 'refused',
  code: 'fixed',
  reason: 'a node that runs alone has one voter; start a cluster to have more',
};

/**
 * The number of entries after which a burst is split into two batches. The first batch is applied and acknowledged
 * while the disk writes the second, so a client with 64 commands in flight works in parallel with the node. The number
 * fits 32 results and their claim. Raft does not split bursts, because an additional batch costs its nodes more than it
 * saves.
 */
const FIRST_BATCH_ENTRIES = 33;

export class SoloEngine implements Engine {
  readonly #options: SoloOptions;
  readonly #term: number;
  #state: State = { kind: 'leading' };
  #last: number;
  #committed: number;
  /** The newest round, until it is durable. */
  #round: Round | undefined;
  readonly #time: LogTime;

  private constructor(options: SoloOptions, term: number) {
    this.#options = options;
    this.#term = term;
    this.#last = options.log.bounds(options.group).last;
    this.#committed = options.applied;
    this.#time = new LogTime(options.clock);
    this.#time.resume(options.appliedAt);
  }

  /**
   * Starts a new term, and returns the engine after all durable entries have been delivered to the sink.
   *
   * @throws if the term or its first entries cannot be written
   */
  static async start(options: SoloOptions): Promise<SoloEngine> {
    const { log, group, nodeId, opening = NOTHING_FIRST } = options;
    const before = log.hardState(group);
    const term = Math.max(before?.term ?? 0, log.bounds(group).lastTerm) + 1;
    const members = [{ index: 0, configuration: membersOf(options) }];
    await log.saveHardState(group, { term, vote: nodeId, commit: 0, members });
    const engine = new SoloEngine(options, term);
    await engine.#deliverDurable();
    // All entries before this term are committed, and log time continues from their last timestamp.
    const noOp = encodeNoOp(nodeId, 'it started, and is the only voter', options.rules);
    await engine.#open([...opening(engine.#last), noOp]);
    return engine;
  }

  async #open(frames: readonly Buffer[]): Promise<void> {
    const first = await Promise.all(frames.map((frame) => this.propose(frame, 'control')));
    if (first.some(({ kind }) => kind !== 'committed'))
      throw new Error(`the first entry of term ${this.#term} was not written`);
  }

  propose(frame: Buffer, traffic: Traffic): Promise<ProposalResult> {
    const refusal = this.#refusal(frame, traffic);
    if (refusal !== undefined) return Promise.resolve({ kind: 'refused', code: refusal });
    const index = this.#stamp(frame);
    const { log, group } = this.#options;
    if (this.#round?.frames.length === FIRST_BATCH_ENTRIES) log.splitBatch();
    const round = this.#roundOf(log.append(group, frame, traffic));
    round.frames.push(frame);
    round.last = index;
    return new Promise((resolve) => {
      round.answers.push(resolve);
    });
  }

  read(): Promise<ReadPoint> {
    const read: ReadPoint =
      this.#state.kind === 'stopped'
        ? { kind: 'refused', code: 'shutting-down' }
        : { kind: 'at', index: this.#committed };
    return Promise.resolve(read);
  }

  change(): Promise<ConfigurationChange> {
    return Promise.resolve(MEMBERSHIP_FIXED);
  }

  transfer(): Promise<ConfigurationChange> {
    return Promise.resolve(MEMBERSHIP_FIXED);
  }

  digestOf(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  /**
   * Runs `work` without pausing. A single node has no peer to compare digests with, so its state is never rebuilt at
   * runtime.
   */
  whilePaused(work: () => Promise<void>): Promise<void> {
    return work();
  }

  report(): EngineReport {
    return { peers: [] };
  }

  status(): EngineStatus {
    const { nodeId, log, group } = this.#options;
    const missing = log.floor(group).index;
    return {
      engine: 'solo',
      role: this.#state.kind === 'stopped' ? 'stopped' : 'leader',
      term: this.#term,
      leader_id: nodeId,
      commit_index: this.#committed,
      last_index: this.#last,
      voters: [nodeId],
      learners: [],
      age_ms: 0,
      // There is no peer from which missing entries could be fetched.
      history: { state: missing === 0 ? 'whole' : 'trimmed', missing },
    };
  }

  get leader(): string {
    return this.#options.nodeId;
  }

  get isLeader(): boolean {
    return this.#state.kind !== 'stopped';
  }

  members(): Members {
    return membersOf(this.#options);
  }

  now(): Milliseconds {
    return this.#time.now();
  }

  wallClock(): Milliseconds {
    return this.#time.wall;
  }

  /** Reports whether all accepted proposals are committed. */
  isQuiet(): boolean {
    return this.#committed === this.#last;
  }

  async stop(): Promise<void> {
    this.#state = { kind: 'stopped' };
    await this.#options.log.flush().catch(() => undefined);
  }

  #refusal(frame: Buffer, traffic: Traffic): EngineRefusal | undefined {
    if (this.#state.kind === 'stopped') return 'shutting-down';
    if (frame.length - FRAME_HEADER_BYTES > COMMAND_BYTES_MAX) return 'too-large';
    return this.#options.log.admits(this.#options.group, traffic, frame.length)
      ? undefined
      : 'backpressure';
  }

  /** Stamps the frame with the next index, the current term and the log time. Returns the index. */
  #stamp(frame: Buffer): number {
    this.#last += 1;
    stampFrame(frame, { term: this.#term, index: this.#last, at: this.#time.now() });
    return this.#last;
  }

  /** Returns the round for a write. Writes that share an fsync have the same promise, and so the same round. */
  #roundOf(durable: Promise<void>): Round {
    if (this.#round?.durable === durable) return this.#round;
    const round: Round = { durable, frames: [], answers: [], last: this.#last };
    this.#round = round;
    void durable.then(
      () => this.#commit(round),
      // The log has failed and the node is about to stop. The entries may or may not be on disk.
      () => round.answers.forEach((answer) => answer({ kind: 'unknown' })),
    );
    return round;
  }

  #commit({ frames, answers, last, durable }: Round): void {
    this.#committed = last;
    this.#options.log.setCommitted(this.#options.group, last);
    this.#options.sink.committed(frames);
    const first = last - frames.length + 1;
    for (const [place, answer] of answers.entries())
      answer({ kind: 'committed', index: first + place, term: this.#term });
    if (this.#round?.durable === durable) this.#round = undefined;
  }

  /** Delivers the unapplied entries on disk to the sink. With a single voter, every durable entry is committed. */
  async #deliverDurable(): Promise<void> {
    const { log, group, sink, yieldTurn } = this.#options;
    log.setCommitted(group, this.#last);
    if (this.#last === this.#committed) return;
    for await (const chunk of log.read(group, this.#committed + 1)) {
      const frames = splitFrames(chunk.frames);
      sink.committed(frames);
      this.#committed = chunk.last;
      this.#time.resume(timestampOf(frames.at(-1) as Buffer));
      await yieldTurn();
    }
  }
}

function membersOf({ log, nodeId: id }: SoloOptions): Members {
  const itself = { id, store: log.identity.storeId, addresses: [] };
  return { voters: [itself], outgoing: [], learners: [] };
}
