/**
 * Proposes the commands of callers, and answers with the outcome once the entry is applied here. A retry gets the
 * recorded outcome, or `idempotency-in-flight` while the first attempt is under way.
 *
 * ```
 *  command ─▶ known? ─▶ in flight? ──────────────▶ engine ─▶ committed, applied ─▶ outcome
 *               └─ yes: its outcome   └─ yes:        ▲  └─ nobody leads, or not whom it was sent to
 *                  `idempotency-in-flight`           └───── the next leader, while the timeout
 * ```
 *
 * A command that the engine refused was not appended, so it may be proposed again. A command that may have been appended
 * is proposed again only if it has an idempotency key or a session: then the log recognizes the duplicate.
 */
import {
  type Command,
  decodeEntry,
  encodeCommand,
  type RetryMark,
} from '../../log/format/command.ts';
import { Compacted } from '../../log/format/fault.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Traffic } from '../../log/format/traffic.ts';
import { isUnknownSession } from '../../projections/machine/client-sessions.ts';
import type { Machine } from '../../projections/machine/machine.ts';
import { type Outcome, refuse, type Replayed } from '../../projections/machine/outcome.ts';
import { isKeysFull } from '../../projections/machine/sessions.ts';
import type { Engine, EngineRefusal, Proposed, ReadPoint } from '../engine.ts';
import type { Answer } from './answer.ts';
import type { History } from './history.ts';
import { LeaderWait } from './leader-wait.ts';
import { commandBytes, type NodeMemory } from './node-memory.ts';

/*
 * The idempotency keys and session numbers of commands in flight. If a retry arrives before its first attempt is decided,
 * it has to wait, and is not proposed twice. Bounded by the number of commands in flight.
 */

export class InFlight {
  readonly #marks = new Set<string>();

  /** @returns false when the same command is already under way */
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

function textOf(once: RetryMark, actor: string): string {
  if ('client' in once) return `${once.client}/${once.slot}/${once.seq}`;
  return 'session' in once ? `${once.session}/${once.seq}` : `${actor}\u0000${once.key}`;
}

/** Outcomes kept for the callers that are about to be answered: more than one batch of the log can hold. Others are looked up. */
const RECENT = 2048;
/** Of an entry whose outcome is kept. */
const RECENT_BYTES_EACH = 16 * 1024;

export interface AnsweringOptions {
  readonly machine: Machine;
  readonly history: History;
  readonly engine: () => Engine;
  readonly clock: Clock;
  /** Log time. */
  readonly now: () => Milliseconds;
  readonly memory: NodeMemory;
}

interface Decided {
  readonly index: number;
  readonly outcome: Outcome;
}

interface Asked {
  readonly command: Command;
  readonly traffic: Traffic;
  /** In memory. */
  readonly bytes: number;
  /** On the monotonic clock. */
  readonly until: Milliseconds;
}

interface Place {
  readonly index: number;
  readonly term: number;
}

export class Answering {
  readonly #options: AnsweringOptions;
  readonly #inFlight = new InFlight();
  readonly #leader: LeaderWait;
  /** Sessions one of whose commands is looked into: those behind it wait, or they would overtake it. */
  readonly #doubted = new Map<number, Promise<void>>();
  /** Proposals under way. */
  #underWay = 0;
  #reads = 0;
  /** Made for the first who waits: a node has thousands of groups in which nobody does. */
  #recent: (Decided | undefined)[] | undefined;

  constructor(options: AnsweringOptions) {
    this.#options = options;
    const isLed = (): boolean => options.engine().leader !== undefined;
    this.#leader = new LeaderWait({ clock: options.clock, isLed });
  }

  /**
   * What an entry led to, for whoever waits for it. While nobody waits here, as on most followers, it is not kept, and where
   * the entry is long it is looked up.
   */
  note(index: number, outcome: Outcome, bytes: number): void {
    if (this.#underWay === 0 || bytes > RECENT_BYTES_EACH) return;
    this.#recent ??= Array.from({ length: RECENT });
    this.#recent[index % RECENT] = { index, outcome };
  }

  /** Nobody waits for anything here. */
  get isIdle(): boolean {
    return this.#underWay === 0 && this.#reads === 0;
  }

  /** @param timeout how long the next leader is waited for */
  propose(command: Command, traffic: Traffic, timeout: Milliseconds): Promise<Answer> {
    const until = this.#options.clock.monotonic() + timeout;
    const asked = { command, traffic, until, bytes: commandBytes(command) };
    if (command.once === undefined) return this.#proposeOnce(asked);
    return this.#mayDropKey(command) ? this.#proposeFenced(asked) : this.#proposeMarked(asked);
  }

  /** Some of these commands may leave their token out. Then only the key protects them. */
  #mayDropKey({ type, once, data }: Command): boolean {
    if (!('key' in Object(once)) || !carriesToken(data)) return false;
    return this.#options.machine.command(type)?.fenced === true;
  }

  /** The keys of other callers must not cost a holder its grant. */
  async #proposeFenced(asked: Asked): Promise<Answer> {
    const answer = await this.#proposeMarked(asked);
    if (answer.kind !== 'answered' || !isKeysFull(answer.outcome)) return answer;
    return this.#proposeOnce({ ...asked, command: { ...asked.command, once: undefined } });
  }

  /** The index from which a local read is linearizable. @param timeout how long the next leader is waited for */
  async read(timeout: Milliseconds): Promise<ReadPoint> {
    const until = this.#options.clock.monotonic() + timeout;
    this.#reads += 1;
    try {
      let point = await this.#options.engine().read();
      while (isLeaderless(point) && (await this.#leader.again(until)))
        point = await this.#options.engine().read();
      return point;
    } finally {
      this.#reads -= 1;
    }
  }

  /** Who waits for a leader is sent away. */
  stop(): void {
    this.#leader.stop();
  }

  /**
   * One that may be a retry: answered from memory, or told to wait for its first attempt. What is new is proposed at once, or
   * commands that came behind it would overtake it.
   */
  #proposeMarked(asked: Asked): Promise<Answer> {
    const doubt = this.#doubted.get(sessionOf(asked.command));
    if (doubt !== undefined) return doubt.then(() => this.#proposeMarked(asked));
    const known = this.#recognised(asked.command);
    return known === undefined ? this.#proposeNew(asked) : this.#answerKnown(asked, known);
  }

  async #proposeNew(asked: Asked): Promise<Answer> {
    const { command } = asked;
    if (!this.#inFlight.enter(command)) return { kind: 'refused', code: 'idempotency-in-flight' };
    try {
      return await this.#proposeOnce(asked);
    } finally {
      this.#inFlight.leave(command);
    }
  }

  async #answerKnown(asked: Asked, known: Outcome): Promise<Answer> {
    const goOn = this.#doubt(sessionOf(asked.command));
    try {
      const certain = await this.#certain(asked.command, known);
      return certain === undefined
        ? this.#proposeDoubted(asked)
        : this.#answerFrom(this.#options.machine.position, certain);
    } finally {
      // It is proposed by now.
      goOn();
    }
  }

  /** A slot mark enters the log only after its session was seen there: builds before rules version 3 would misread it. */
  #proposeDoubted(asked: Asked): Answer | Promise<Answer> {
    const { command } = asked;
    const isUnconfirmed = 'client' in Object(command.once) && this.#recognised(command);
    return isUnconfirmed ? { kind: 'refused', code: 'no-leader' } : this.#proposeNew(asked);
  }

  /** @returns the way to let those behind it go on */
  #doubt(session: number): () => void {
    let goOn: () => void = () => undefined;
    if (session !== NO_SESSION)
      this.#doubted.set(session, new Promise((resolve) => (goOn = resolve)));
    return () => {
      this.#doubted.delete(session);
      goOn();
    };
  }

  /**
   * What is remembered of a command stays so. That it cannot be new, because nothing is remembered of its
   * session, is believed only where everything is applied: this node may be behind.
   */
  async #certain(command: Command, known: Outcome): Promise<Outcome | undefined> {
    if (known.kind !== 'refused') return known;
    const { kind } = await this.#options.engine().read();
    return kind === 'at' ? this.#recognised(command) : undefined;
  }

  #recognised(command: Command): Outcome | undefined {
    return this.#options.machine.recognise(command, this.#options.now());
  }

  #proposeOnce(asked: Asked): Promise<Answer> {
    const { memory, machine } = this.#options;
    const refusal = memory.refusal(asked.command, machine, asked.bytes);
    return refusal === undefined ? this.#proposeTaken(asked) : Promise.resolve(refusal);
  }

  /** One promise after the engine's: this is what every command costs. */
  #proposeTaken(asked: Asked): Promise<Answer> {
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

  #end({ bytes }: Asked): void {
    this.#underWay -= 1;
    this.#options.memory.commands.release(bytes);
  }

  #attempted(asked: Asked, proposed: Proposed): Answer | Promise<Answer> {
    if (mayRepeat(asked.command, proposed)) return this.#attemptAgain(asked, proposed);
    this.#end(asked);
    return this.#answerTo(proposed);
  }

  /** Until its timeout. */
  async #attemptAgain(asked: Asked, first: Proposed): Promise<Answer> {
    let [previous, proposed] = [first, first];
    try {
      while (mayRepeat(asked.command, proposed) && (await this.#leader.again(asked.until)))
        [previous, proposed] = [proposed, following(proposed, await this.#attempt(asked))];
    } finally {
      this.#end(asked);
    }
    return settling(previous, await this.#answerTo(proposed));
  }

  #answerTo(proposed: Proposed): Answer | Promise<Answer> {
    if (proposed.kind !== 'committed') return proposed;
    const outcome = this.#taken(proposed.index);
    return outcome === undefined ? this.#lookedUp(proposed) : this.#answerFrom(proposed, outcome);
  }

  /**
   * Thousands were applied before the leader's word of this one came, and overwrote its outcome: that lies with the log, too.
   * Unless apply stopped before it, at a fault: it is committed, and what it leads to is for another build to say.
   */
  async #lookedUp(place: Place): Promise<Answer> {
    const { machine, history } = this.#options;
    if (machine.position.index < place.index) return { kind: 'unknown' };
    try {
      const outcome = await history.wholeOutcome(place.index);
      return await this.#answerFrom(place, outcome);
    } catch {
      // A snapshot took its place: what it led to is known elsewhere.
      return { kind: 'unknown' };
    }
  }

  /** Asked for once, by whom it concerns; let go of at once, so that it dies young. */
  #taken(index: number): Outcome | undefined {
    const recent = this.#recent ?? [];
    const place = index % RECENT;
    const applied = recent[place];
    if (applied?.index !== index) return undefined;
    recent[place] = undefined;
    return applied.outcome;
  }

  /** Encoded anew each time: the frame of an earlier attempt may have got a place in the log already. */
  #attempt({ command, traffic }: Asked): Promise<Proposed> {
    try {
      return this.#options.engine().propose(encodeCommand(command), traffic);
    } catch (fault) {
      return Promise.reject(fault);
    }
  }

  #answerFrom({ index, term }: Place, outcome: Outcome): Answer | Promise<Answer> {
    if (outcome.kind === 'replayed') return this.#firstAnswer(outcome, term);
    const answer = { kind: 'answered', index, term, outcome, replayed: false } as const;
    const first = firstUseOfKey(outcome);
    return first === undefined ? answer : this.#withFirst(answer, first);
  }

  /** A node generates missing ids for each attempt, so a refusal must name those of the first one. */
  async #withFirst(answer: Extract<Answer, { kind: 'answered' }>, index: number): Promise<Answer> {
    const entry = await this.#options.history.entry(index).catch(() => undefined);
    return { ...answer, first: entry && decodeEntry(entry.frame).data };
  }

  /** What the command led to when it was applied, as long as that is kept here. */
  async #firstAnswer({ of: index }: Replayed, term: number): Promise<Answer> {
    const outcome = await this.#options.history
      .wholeOutcome(index)
      .then(firstOf, (error: unknown) => {
        if (error instanceof Compacted) return gone(index);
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

/** A replayed command names the entry that applied it, never another replay. */
function firstOf(outcome: Outcome): First {
  return outcome as First;
}

function gone(index: number): First {
  const detail = `the command was applied as entry ${index}, but this node no longer has its outcome`;
  return refuse('idempotency-expired', detail, { index });
}

/** Each of `items` has to have a token. */
function carriesToken({ token, items }: Command['data']): boolean {
  return typeof token === 'number' || items !== undefined;
}

/** The entry that first used the key of a refused retry, if the refusal names it. */
function firstUseOfKey(outcome: Outcome): number | undefined {
  if (outcome.kind !== 'refused' || !outcome.code.startsWith('idempotency-')) return undefined;
  return outcome.about?.['index'] as number | undefined;
}

/** A session may be evicted between two attempts. Its refusal then says nothing about the attempt before. */
function settling(previous: Proposed, answer: Answer): Answer {
  const isRefused = answer.kind === 'answered' && isUnknownSession(answer.outcome);
  return isRefused && previous.kind === 'unknown' ? previous : answer;
}

/** Whether the next leader may be asked the same without doing it twice. */
function mayRepeat({ once }: Command, proposed: Proposed): boolean {
  if (proposed.kind === 'unknown') return once !== undefined;
  return isLeaderless(proposed);
}

function isLeaderless(answer: Proposed | ReadPoint): boolean {
  return answer.kind === 'refused' && NOBODY_LEADS.includes(answer.code);
}

const NOBODY_LEADS: readonly EngineRefusal[] = ['not-leader', 'no-leader'];

/** What an attempt left open, the refusal of the next one does not settle. */
function following(before: Proposed, next: Proposed): Proposed {
  return before.kind === 'unknown' && next.kind === 'refused' ? before : next;
}
