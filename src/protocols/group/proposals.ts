/**
 * Proposes commands and returns each outcome once the entry is applied on this node. A retry gets the recorded outcome,
 * or `idempotency-in-flight` while the first attempt is in flight.
 *
 * ```
 *  command ─▶ duplicate? ─▶ in flight? ───────────▶ engine ─▶ committed, applied ─▶ outcome
 *               └─ yes: its outcome   └─ yes:        ▲  └─ no leader, or the leader has changed
 *                  `idempotency-in-flight`           └───── wait for the next leader, until the timeout
 * ```
 *
 * A command that the engine rejected was not appended, so it may be proposed again. A command that may have been
 * appended is proposed again only if it has an idempotency key or a session, which lets the state machine detect the
 * duplicate.
 */
import {
  type Command,
  decodeEntry,
  encodeCommand,
  type DedupKey,
} from '../../log/format/command.ts';
import { Compacted } from '../../log/format/log-error.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Traffic } from '../../log/format/traffic.ts';
import { isUnknownSession } from '../../projections/state-machine/client-sessions.ts';
import type { StateMachine } from '../../projections/state-machine/state-machine.ts';
import { type Outcome, refuseFor, type Replayed } from '../../projections/state-machine/outcome.ts';
import { isKeysFull, SESSION_REFUSALS } from '../../projections/state-machine/sessions.ts';
import type { Engine, EngineRefusal, ProposalResult, ReadPoint } from '../engine.ts';
import type { ProposalResponse } from './proposal-response.ts';
import type { History } from './history.ts';
import { LeaderWait } from './leader-wait.ts';
import { commandBytes, type NodeMemory } from './node-memory.ts';

// Tracks the idempotency keys and session numbers of commands in flight, so that a retry is not proposed before its
// first attempt has an outcome. Bounded by the number of commands in flight.

export class InFlight {
  readonly #marks = new Set<string>();

  /** Registers a command. Returns false if the same command is already in flight. */
  enter(command: Command): boolean {
    const mark = markOf(command);
    if (mark === undefined) return true;
    if (this.#marks.has(mark)) return false;
    this.#marks.add(mark);
    return true;
  }

  leave(command: Command): void {
    const mark = markOf(command);
    if (mark !== undefined) this.#marks.delete(mark);
  }
}

function markOf({ once, actor = '' }: Command): string | undefined {
  return once === undefined ? undefined : textOf(once, actor);
}

function textOf(once: DedupKey, actor: string): string {
  if ('client' in once) return `${once.client}/${once.slot}/${once.seq}`;
  return 'session' in once ? `${once.session}/${once.seq}` : `${actor}\u0000${once.key}`;
}

/**
 * The number of outcomes cached for waiting callers. It exceeds the size of one log batch. On a miss, the outcome is
 * read from the log.
 */
const RECENT = 2048;
/** The size of the largest entry whose outcome is cached. */
const RECENT_BYTES_EACH = 16 * 1024;

export interface ProposerOptions {
  readonly machine: StateMachine;
  readonly history: History;
  readonly engine: () => Engine;
  readonly clock: Clock;
  /** Returns the log time. */
  readonly now: () => Milliseconds;
  readonly memory: NodeMemory;
}

interface CachedOutcome {
  readonly index: number;
  readonly outcome: Outcome;
}

interface PendingProposal {
  readonly command: Command;
  readonly traffic: Traffic;
  /** The estimated memory of the command. */
  readonly bytes: number;
  /** The deadline, on the monotonic clock. */
  readonly until: Milliseconds;
}

interface EntryPosition {
  readonly index: number;
  readonly term: number;
}

export class Proposer {
  readonly #options: ProposerOptions;
  readonly #inFlight = new InFlight();
  readonly #leader: LeaderWait;
  /**
   * Sessions that have a command undergoing a duplicate check. Later commands of the session wait, which preserves
   * their order.
   */
  readonly #blockedSessions = new Map<number, Promise<void>>();
  /** The number of proposals in flight. */
  #underWay = 0;
  #reads = 0;
  /**
   * The outcome cache. It is allocated on first use, because a node may have thousands of groups without waiting
   * callers.
   */
  #recent: (CachedOutcome | undefined)[] | undefined;

  constructor(options: ProposerOptions) {
    this.#options = options;
    const isLed = (): boolean => options.engine().leader !== undefined;
    this.#leader = new LeaderWait({ clock: options.clock, isLed });
  }

  /**
   * Caches the outcome of an applied entry for a waiting caller. Skips large entries, and skips all entries while no
   * proposal is in flight, as on most followers.
   */
  cacheOutcome(index: number, outcome: Outcome, bytes: number): void {
    if (this.#underWay === 0 || bytes > RECENT_BYTES_EACH) return;
    this.#recent ??= Array.from({ length: RECENT });
    this.#recent[index % RECENT] = { index, outcome };
  }

  /** Reports whether no proposals or reads are in flight. */
  get isIdle(): boolean {
    return this.#underWay === 0 && this.#reads === 0;
  }

  /** @param timeout how long to wait for the next leader. */
  propose(command: Command, traffic: Traffic, timeout: Milliseconds): Promise<ProposalResponse> {
    const until = this.#options.clock.monotonic() + timeout;
    const asked = { command, traffic, until, bytes: commandBytes(command) };
    if (command.once === undefined) return this.#proposeOnce(asked);
    return this.#mayDropKey(command) ? this.#proposeFenced(asked) : this.#proposeMarked(asked);
  }

  /**
   * Reports whether a command is fenced by its token and can therefore do without its key. The token is optional in
   * some fenced commands, and then only the key prevents duplicates.
   */
  #mayDropKey({ type, once, data }: Command): boolean {
    if (!('key' in Object(once)) || !carriesToken(data)) return false;
    return this.#options.machine.command(type)?.fenced === true;
  }

  /**
   * Proposes a fenced command, and retries it without its key if the key table is full. A holder must not lose its
   * grant because other callers have filled the table.
   */
  async #proposeFenced(asked: PendingProposal): Promise<ProposalResponse> {
    const answer = await this.#proposeMarked(asked);
    if (answer.kind !== 'answered' || !isKeysFull(answer.outcome)) return answer;
    return this.#proposeOnce({ ...asked, command: { ...asked.command, once: undefined } });
  }

  /**
   * Returns the index from which a local read is linearizable.
   * @param timeout how long to wait for the next leader.
   */
  async read(timeout: Milliseconds): Promise<ReadPoint> {
    const until = this.#options.clock.monotonic() + timeout;
    this.#reads += 1;
    try {
      let point = await this.#options.engine().read();
      while (isLeaderless(point) && (await this.#leader.wait(until)))
        point = await this.#options.engine().read();
      return point;
    } finally {
      this.#reads -= 1;
    }
  }

  /** Releases the callers that are waiting for a leader. */
  stop(): void {
    this.#leader.stop();
  }

  /**
   * Proposes a command that may be a retry. A duplicate gets the recorded outcome or `idempotency-in-flight`. A new
   * command is proposed synchronously, so that later commands cannot overtake it.
   */
  #proposeMarked(asked: PendingProposal): Promise<ProposalResponse> {
    const doubt = this.#blockedSessions.get(sessionOf(asked.command));
    if (doubt !== undefined) return doubt.then(() => this.#proposeMarked(asked));
    const known = this.#findDuplicate(asked.command);
    return known === undefined ? this.#proposeNew(asked) : this.#answerKnown(asked, known);
  }

  async #proposeNew(asked: PendingProposal): Promise<ProposalResponse> {
    const { command } = asked;
    if (!this.#inFlight.enter(command)) return { kind: 'refused', code: 'idempotency-in-flight' };
    try {
      return await this.#proposeOnce(asked);
    } finally {
      this.#inFlight.leave(command);
    }
  }

  async #answerKnown(asked: PendingProposal, known: Outcome): Promise<ProposalResponse> {
    const goOn = this.#blockSession(sessionOf(asked.command));
    try {
      const certain = await this.#confirmDuplicate(asked.command, known);
      return certain === undefined
        ? this.#proposeUnconfirmed(asked)
        : this.#answerFrom(this.#options.machine.position, certain);
    } finally {
      // The command has been proposed or resolved, so later commands of the session may proceed.
      goOn();
    }
  }

  /**
   * Proposes a command whose duplicate check was inconclusive. A slot mark may enter the log only after its session was
   * seen there, because builds before rules version 3 would misread it.
   */
  #proposeUnconfirmed(asked: PendingProposal): ProposalResponse | Promise<ProposalResponse> {
    const { command } = asked;
    const isUnconfirmed = 'client' in Object(command.once) && this.#findDuplicate(command);
    return isUnconfirmed ? { kind: 'refused', code: 'no-leader' } : this.#proposeNew(asked);
  }

  /** Blocks the later commands of a session. Returns a function that unblocks them. */
  #blockSession(session: number): () => void {
    let goOn: () => void = () => undefined;
    if (session !== NO_SESSION)
      this.#blockedSessions.set(session, new Promise((resolve) => (goOn = resolve)));
    return () => {
      this.#blockedSessions.delete(session);
      goOn();
    };
  }

  /**
   * Confirms the result of a duplicate check. A recorded outcome is final. A rejection, such as an unknown session, is
   * rechecked after a linearizable read, because this node may be lagging.
   */
  async #confirmDuplicate(command: Command, known: Outcome): Promise<Outcome | undefined> {
    if (known.kind !== 'refused') return known;
    const { kind } = await this.#options.engine().read();
    return kind === 'at' ? this.#findDuplicate(command) : undefined;
  }

  #findDuplicate(command: Command): Outcome | undefined {
    return this.#options.machine.recognise(command, this.#options.now());
  }

  #proposeOnce(asked: PendingProposal): Promise<ProposalResponse> {
    const { memory, machine } = this.#options;
    const refusal = memory.refusal(asked.command, machine, asked.bytes);
    return refusal === undefined ? this.#proposeAdmitted(asked) : Promise.resolve(refusal);
  }

  /**
   * Proposes a command that has passed the memory check. This is the hot path, so it adds only one promise to the
   * engine's.
   */
  #proposeAdmitted(asked: PendingProposal): Promise<ProposalResponse> {
    this.#underWay += 1;
    this.#options.memory.commands.take(asked.bytes);
    return this.#attempt(asked).then(
      (proposed) => this.#attempted(asked, proposed),
      (fault: unknown) => {
        this.#end(asked);
        throw fault;
      },
    );
  }

  #end({ bytes }: PendingProposal): void {
    this.#underWay -= 1;
    this.#options.memory.commands.release(bytes);
  }

  #attempted(
    asked: PendingProposal,
    proposed: ProposalResult,
  ): ProposalResponse | Promise<ProposalResponse> {
    if (mayRepeat(asked.command, proposed)) return this.#attemptAgain(asked, proposed);
    this.#end(asked);
    return this.#answerTo(proposed);
  }

  /** Retries with each new leader until the deadline. */
  async #attemptAgain(asked: PendingProposal, first: ProposalResult): Promise<ProposalResponse> {
    let [previous, proposed] = [first, first];
    try {
      while (mayRepeat(asked.command, proposed) && (await this.#leader.wait(asked.until)))
        [previous, proposed] = [proposed, combineAttempts(proposed, await this.#attempt(asked))];
    } finally {
      this.#end(asked);
    }
    return keepUnknownIfEvicted(previous, await this.#answerTo(proposed));
  }

  #answerTo(proposed: ProposalResult): ProposalResponse | Promise<ProposalResponse> {
    if (proposed.kind !== 'committed') return proposed;
    const outcome = this.#takeCached(proposed.index);
    return outcome === undefined
      ? this.#readOutcome(proposed)
      : this.#answerFrom(proposed, outcome);
  }

  /**
   * Reads an outcome from the log after a cache miss, for example if thousands of entries were applied before the
   * leader's response arrived. Returns `unknown` if a fatal error stopped the group before it applied the committed
   * entry.
   */
  async #readOutcome(place: EntryPosition): Promise<ProposalResponse> {
    const { machine, history } = this.#options;
    if (machine.position.index < place.index) return { kind: 'unknown' };
    try {
      const outcome = await history.fullOutcome(place.index);
      return await this.#answerFrom(place, outcome);
    } catch {
      // An installed snapshot has replaced the entry, so only other nodes have its outcome.
      return { kind: 'unknown' };
    }
  }

  /**
   * Removes an outcome from the cache and returns it. Each outcome is read once, and dropping it early keeps it in V8's
   * young generation.
   */
  #takeCached(index: number): Outcome | undefined {
    const recent = this.#recent ?? [];
    const place = index % RECENT;
    const applied = recent[place];
    if (applied?.index !== index) return undefined;
    recent[place] = undefined;
    return applied.outcome;
  }

  /** Encodes the command for each attempt, because the frame of an earlier attempt may already be in the log. */
  #attempt({ command, traffic }: PendingProposal): Promise<ProposalResult> {
    try {
      return this.#options.engine().propose(encodeCommand(command), traffic);
    } catch (fault) {
      return Promise.reject(fault);
    }
  }

  #answerFrom(
    { index, term }: EntryPosition,
    outcome: Outcome,
  ): ProposalResponse | Promise<ProposalResponse> {
    if (outcome.kind === 'replayed') return this.#firstAnswer(outcome, term);
    const answer = { kind: 'answered', index, term, outcome, replayed: false } as const;
    const first = firstUseOfKey(outcome);
    return first === undefined ? answer : this.#withFirst(answer, first);
  }

  /**
   * Attaches the data of the first attempt. A node generates missing ids for each attempt, so a rejection must report
   * the ids of the first one.
   */
  async #withFirst(
    answer: Extract<ProposalResponse, { kind: 'answered' }>,
    index: number,
  ): Promise<ProposalResponse> {
    const entry = await this.#options.history.entry(index).catch(() => undefined);
    return { ...answer, first: entry && decodeEntry(entry.frame).data };
  }

  /** Returns the original outcome of a duplicate command, or `idempotency-expired` if that outcome was trimmed. */
  async #firstAnswer({ of: index }: Replayed, term: number): Promise<ProposalResponse> {
    const outcome = await this.#options.history
      .fullOutcome(index)
      .then(firstOf, (error: unknown) => {
        if (error instanceof Compacted) return expiredOutcome(index);
        throw error;
      });
    const answer = { kind: 'answered', index, term, outcome, replayed: true } as const;
    return outcome.kind === 'refused' ? this.#withFirst(answer, index) : answer;
  }
}

const NO_SESSION = 0;

function sessionOf({ once }: Command): number {
  return once !== undefined && 'session' in once ? once.session : NO_SESSION;
}

type First = Exclude<Outcome, Replayed>;

/** A duplicate always refers to the entry that applied the command, never to another duplicate. */
function firstOf(outcome: Outcome): First {
  return outcome as First;
}

function expiredOutcome(index: number): First {
  return refuseFor(SESSION_REFUSALS.outcomeTrimmed, { index }, index);
}

/** Reports whether a command has a fencing token. Every element of `items` is required to have one. */
function carriesToken({ token, items }: Command['data']): boolean {
  return typeof token === 'number' || items !== undefined;
}

/** Returns the index of the entry that first used the key of a rejected retry, if the rejection includes it. */
function firstUseOfKey(outcome: Outcome): number | undefined {
  if (outcome.kind !== 'refused' || !outcome.code.startsWith('idempotency-')) return undefined;
  return outcome.about?.['index'] as number | undefined;
}

/**
 * Keeps an earlier `unknown` result if the session was evicted between two attempts. The rejection does not show
 * whether the earlier attempt was applied.
 */
function keepUnknownIfEvicted(
  previous: ProposalResult,
  answer: ProposalResponse,
): ProposalResponse {
  const isRefused = answer.kind === 'answered' && isUnknownSession(answer.outcome);
  return isRefused && previous.kind === 'unknown' ? previous : answer;
}

/** Reports whether the command can be sent to the next leader without being applied twice. */
function mayRepeat({ once }: Command, proposed: ProposalResult): boolean {
  if (proposed.kind === 'unknown') return once !== undefined;
  return isLeaderless(proposed);
}

function isLeaderless(answer: ProposalResult | ReadPoint): boolean {
  return answer.kind === 'refused' && NO_LEADER_CODES.includes(answer.code);
}

const NO_LEADER_CODES: readonly EngineRefusal[] = ['not-leader', 'no-leader'];

/** Combines the results of two attempts. A rejection does not override an earlier `unknown`. */
function combineAttempts(before: ProposalResult, next: ProposalResult): ProposalResult {
  return before.kind === 'unknown' && next.kind === 'refused' ? before : next;
}
