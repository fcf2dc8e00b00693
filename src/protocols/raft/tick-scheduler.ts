/**
 * The common scheduler of all groups of a node. The groups send their messages at the end of the same turn of the event
 * loop, and are woken in the same turn. So the messages of many groups can share one message to each peer.
 *
 * ```
 *   something happened in a, b, c ─▶ end of the turn: a, b and c take ─▶ what they say leaves
 *   a and b are due ───────────────▶ what has arrived is heard first ──▶ a and b are woken
 * ```
 *
 * Who is due at about the same time is due at once, since the clock of a node has one timer (`timer-wheel.ts`).
 *
 * All leaders on a node send their heartbeats at the same moment, in one message to each peer, and followers answer in one
 * message. With 200 awake groups on three nodes that is 240 messages a second instead of 14 500, and a third less CPU.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';

/** As often as the one timer of a node comes. */
const TICK_MS: Milliseconds = 10;

export interface TickSchedulerOptions {
  readonly clock: Clock;
  readonly yieldTurn: () => Promise<void>;
  /** Whoever is due is woken at the next multiple of this: so much later at most. Unless said, as the clock has it. */
  readonly tick?: Milliseconds;
  /** All that were to take in this turn have taken. */
  readonly onTurned: () => void;
}

type Task = () => void;
/** Is told how late it comes, counted from its tick: waiting for that is no lateness. */
type Wake = (late: Milliseconds) => void;
/** Each is a thing of its own, though tasks be the same. */
interface Due {
  readonly task: Wake;
  readonly at: Milliseconds;
  isCalledOff: boolean;
}

export class TickScheduler {
  readonly #options: TickSchedulerOptions;
  readonly #tick: Milliseconds;
  #taking: Task[] = [];
  #isTurning = false;
  /** Their time has come; they are woken when what has arrived is heard. */
  #due: Due[] = [];

  constructor(options: TickSchedulerOptions) {
    this.#options = options;
    this.#tick = options.tick ?? TICK_MS;
  }

  /** Whether those who take are taking just now. */
  get isTurning(): boolean {
    return this.#isTurning;
  }

  /** Runs `take` at the end of this turn of the event loop, with all others that wait for it. */
  soon(take: Task): void {
    this.#taking.push(take);
    if (this.#taking.length === 1) void this.#options.yieldTurn().then(() => this.#turn());
  }

  /** Runs `task` at the first tick after `delay`, when what has arrived by then is heard. @returns the way to call it off */
  after(delay: Milliseconds, task: Wake): () => void {
    const { clock } = this.#options;
    const now = clock.monotonic();
    const at = Math.ceil((now + delay) / this.#tick) * this.#tick;
    const due = { task, at, isCalledOff: false };
    const cancel = clock.after(at - now, () => this.#wakeSoon(due), now);
    return () => {
      due.isCalledOff = true;
      cancel();
    };
  }

  /** Whoever is late for having had no time hears what came meanwhile before it counts the silence. */
  #wakeSoon(due: Due): void {
    this.#due.push(due);
    if (this.#due.length === 1) void this.#options.yieldTurn().then(() => this.#wake());
  }

  #turn(): void {
    const taking = this.#taking;
    this.#taking = [];
    this.#isTurning = true;
    try {
      for (const take of taking) take();
    } finally {
      this.#isTurning = false;
      this.#options.onTurned();
    }
  }

  #wake(): void {
    const due = this.#due;
    this.#due = [];
    const now = this.#options.clock.monotonic();
    for (const { task, at, isCalledOff } of due) if (!isCalledOff) task(now - at);
  }
}
