/**
 * Hosts one Raft core. The core makes the decisions, and the host connects it to the disk, the peers, the clock and the
 * state machine.
 *
 * ```
 *  proposals, reads, changes ─┐                     ┌─▶ writes ─▶ log ── durable ─▶ persisted, `then` is sent
 *  messages from peers ───────┼─▶ core.step … take ─┼─▶ messages to peers
 *  time, lost links ──────────┘    once per turn    ├─▶ committed frames ─▶ sink ─▶ pending requests resolve
 *                                                   └─▶ reads from disk, snapshots to followers, next wake-up
 * ```
 *
 * Each input is stepped immediately, but the effects are taken once per event-loop turn, so that the proposals of one
 * turn share a message and a write. All groups of a node take their effects at the same time (`tick-scheduler.ts`).
 */
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import { type Members, type MembersAt, NO_MEMBERS } from '../../log/format/members.ts';
import type { Clock } from '../../base/time.ts';
import type { StopReason, EngineSink } from '../engine.ts';
import type { LogTime } from '../log-time.ts';
import { Applier } from '../replica/applier.ts';
import type { RaftCore } from './core/core.ts';
import type { Effects, Fetch, Input, RequestResult, Trace, Write } from './core/input.ts';
import type { CoreStatus } from './core/status.ts';
import type { Exchange } from './exchange.ts';
import { EntryFetcher } from './entry-fetcher.ts';
import { readHardState } from '../replica/stored-state.ts';
import { TickHealth, type TickReport } from './tick-health.ts';
import { Persister } from './persister.ts';

export interface CoreHostOptions {
  readonly core: RaftCore;
  readonly log: Log;
  readonly group: GroupId;
  readonly clock: Clock;
  readonly time: LogTime;
  readonly exchange: Exchange;
  readonly sink: EngineSink;
  /** The index that the sink has already applied. */
  readonly applied: number;
  readonly yieldTurn: () => Promise<void>;
  /** Whether this node keeps its entire log. */
  readonly keepsHistory: boolean;
  readonly onSettled: (settled: RequestResult) => void;
  readonly onApplied: (index: number) => void;
  /** Called after a snapshot has replaced the log. */
  readonly onInstalled: () => void;
  /** Called when a follower needs a snapshot at index `atLeast` or later. */
  readonly onSnapshotNeeded: (peer: string, atLeast: number) => void;
  /** Reports whether a snapshot cannot be sent to the peer. */
  readonly hasNoSnapshot: (peer: string) => boolean;
  readonly onTrace: (trace: Trace) => void;
  /** Called on a fatal error, such as a failure of the disk or the sink. The node must stop. */
  readonly onFault: (fault: Error) => void;
}

const NOBODY: MembersAt = { index: 0, configuration: NO_MEMBERS };

export class CoreHost {
  readonly #options: CoreHostOptions;
  readonly #core: RaftCore;
  readonly #writing: Persister;
  readonly #applying: Applier;
  readonly #fetching: EntryFetcher;
  readonly #ticks = new TickHealth();
  #installing = 0;
  /** The last log floor that was reported to the core. */
  #floor = 0;
  /** Resolves when the newest write is durable. */
  #written: Promise<void> = Promise.resolve();
  #turn: 'idle' | 'due' | 'stopped' = 'idle';
  #cancelWake: () => void = () => undefined;
  #wakeAt: number | undefined;

  constructor(options: CoreHostOptions) {
    const { core, log, group, time } = options;
    this.#options = options;
    this.#core = core;
    this.#writing = new Persister({ log, group, time, hard: readHardState(log, group) });
    this.#applying = new Applier({
      ...options,
      entry: (index) => core.entry(index),
      onApplied: (index) => this.#noteApplied(index),
    });
    this.#fetching = new EntryFetcher({ ...options, step: (input) => this.step(input) });
  }

  /** The configurations recorded in the hard state, oldest first. */
  get members(): readonly MembersAt[] {
    return this.#writing.members;
  }

  /**
   * Returns the members at an applied index. If the index precedes all recorded configurations, returns the oldest one,
   * which is committed.
   */
  membersAt(at: number): Members {
    const known = this.#writing.members;
    return (known.findLast(({ index }) => index <= at) ?? known[0] ?? NOBODY).configuration;
  }

  get applied(): number {
    return this.#applying.applied;
  }

  get leader(): string | undefined {
    return this.#core.leader;
  }

  get canUnload(): boolean {
    return this.#core.canUnload;
  }

  status(): CoreStatus {
    return this.#core.status();
  }

  get ticks(): TickReport {
    return this.#ticks.report();
  }

  /** Passes an input to the core. The resulting effects are carried out at the end of the event-loop turn. */
  step(input: Input): void {
    if (this.#turn === 'stopped') return;
    try {
      this.#core.step(input, this.#options.clock.monotonic());
    } catch (bug) {
      // A Raft invariant is broken, so no further output of this core can be trusted.
      this.#turn = 'stopped';
      this.#options.onFault(bug as Error);
    }
    this.#schedule();
  }

  #schedule(): void {
    if (this.#turn !== 'idle') return;
    this.#turn = 'due';
    this.#options.exchange.scheduler.soon(this.#take);
  }

  /** Persists the initial members of a new cluster, then passes them to the core. */
  async found(configuration: Members): Promise<void> {
    await this.#writing.found(configuration);
    this.step({ kind: 'found', configuration });
  }

  whilePaused(work: () => Promise<void>): Promise<void> {
    return this.#applying.whilePaused(work);
  }

  async stop(): Promise<void> {
    this.#turn = 'stopped';
    this.#cancelWake();
    await this.#applying.stop();
    await this.#fetching.stop();
  }

  /**
   * Persists the commit index for the next start, unless the group has ended, and flushes the log. Errors are ignored,
   * because the commit index can be learned from peers and a disk failure has already been reported.
   */
  async saveCommitIndex(why: StopReason): Promise<void> {
    if (why !== 'ended') await this.#writing.saveCommitIndex(this.applied).catch(() => undefined);
    await this.#options.log.flush().catch(() => undefined);
  }

  readonly #take = (): void => {
    if (this.#turn === 'stopped') return;
    this.#turn = 'idle';
    const effects = this.#core.take();
    // Writing stamps the frames, so frames must be written before they are sent.
    for (const write of effects.writes) this.#write(write, effects.commit);
    if (effects.writes.length > 0) this.#options.log.flushNow();
    this.#options.exchange.send(this.#options.group, effects.send);
    this.#dispatchEffects(effects);
    this.#commit(effects);
    this.#sleepUntil(effects.next_wake);
  };

  /**
   * Applies committed entries after the writes have started, so that writing and applying overlap. If a message waits
   * for a write, applying is deferred until that message is sent. The message may be an acknowledgement that all
   * clients of the cluster wait for, so it is more urgent than applying.
   */
  #commit({ commit, writes }: Effects): void {
    const apply = (): void => {
      if (this.#turn !== 'stopped') this.#applying.commit(commit);
    };
    if (writes.length === 0) return apply();
    const { yieldTurn } = this.#options;
    const before = writes.some(isAwaited) ? this.#written.then(yieldTurn) : yieldTurn();
    // `#write` reports a failed write.
    void before.then(apply, () => undefined);
  }

  #dispatchEffects({ settled, fetch, need_snapshot, trace }: Effects): void {
    for (const one of settled) this.#options.onSettled(one);
    for (const wanted of fetch) this.#fetch(wanted);
    for (const { peer, at_least } of need_snapshot) this.#options.onSnapshotNeeded(peer, at_least);
    trace.forEach(this.#options.onTrace);
  }

  #write(write: Write, committed: number): void {
    const { snapshot } = write;
    const durable = this.#writing.put(write, committed);
    const done = snapshot === undefined ? durable : this.#install(snapshot.index, durable);
    this.#written = done;
    void done.then(
      () => this.#persisted(write),
      (fault: unknown) => this.#failed(fault as Error),
    );
  }

  /** Whether a snapshot is being installed in the state machine. Until then, the log has no entries after its floor. */
  get isInstalling(): boolean {
    return this.#installing > 0;
  }

  async #install(index: number, durable: Promise<void>): Promise<void> {
    this.#installing += 1;
    try {
      await this.#applying.install(index, durable);
    } finally {
      this.#installing -= 1;
    }
  }

  /**
   * Handles a durable write. A write with a snapshot gets here after both the log and the state machine have switched
   * to the snapshot.
   */
  #persisted({ seq, then, snapshot }: Write): void {
    if (this.#turn === 'stopped') return;
    this.#options.exchange.send(this.#options.group, then);
    this.step({ kind: 'persisted', seq });
    if (snapshot !== undefined) this.#options.onInstalled();
  }

  #failed(fault: Error): void {
    this.step({ kind: 'persist_failed' });
    this.#options.onFault(fault);
  }

  #fetch(wanted: Fetch): void {
    this.#fetching.fetch(wanted);
  }

  #noteApplied(index: number): void {
    this.step({ kind: 'applied', index });
    this.#noteTrimmed(index);
    this.#options.onApplied(index);
  }

  /**
   * Reports a trimmed log to the core. Otherwise the core would keep the terms and configurations of trimmed entries
   * forever, and would try to read those entries from disk.
   */
  #noteTrimmed(applied: number): void {
    const { log, group } = this.#options;
    const floor = log.floor(group);
    if (floor.index <= this.#floor || floor.index > applied) return;
    this.#floor = floor.index;
    this.step({ kind: 'compacted', floor });
  }

  /** Schedules the next wake-up. There is one timer, which is reset only if the wake-up time changes. */
  #sleepUntil(at: number | undefined): void {
    if (at === this.#wakeAt) return;
    this.#cancelWake();
    this.#wakeAt = at;
    if (at === undefined) return;
    const { clock, exchange } = this.#options;
    this.#cancelWake = exchange.scheduler.after(Math.max(0, at - clock.monotonic()), (late) => {
      this.#wakeAt = undefined;
      this.#ticks.recordWake(late);
      this.step({ kind: 'wake' });
    });
  }
}

/** Reports whether messages are waiting for the write to become durable. */
function isAwaited({ then }: Write): boolean {
  return then.length > 0;
}
