/**
 * One run of a simulated process, from start to exit. All its timers and I/O completions pass through this class, so
 * the process can be killed or paused between any two events.
 *
 * ```
 *            pause                    continue: queued tasks run in order
 *  running ─────────▶ stopped ───────────────────▶ running
 *     └───────────────── end ─────────────────────────▶ over: all tasks are dropped
 * ```
 *
 * Both clocks may drift. The wall clock may also jump, but the monotonic clock never does.
 */
import type { Clock, Milliseconds } from '../../../../src/base/time.ts';
import { TimerWheel } from '../../../../src/base/timer-wheel.ts';
import type { EventLoop } from './event-loop.ts';

/** The error of a machine's clocks. */
export interface Oscillator {
  /** The offset of the wall clock in milliseconds. */
  skew: number;
  /** The speed of the clocks relative to virtual time. */
  readonly rate: number;
}

/** The true wall-clock time at which every simulation starts. */
const BEGINNING: Milliseconds = 1_700_000_000_000;
/** The duration of an event-loop turn. It is not zero, so time advances while a process yields. */
const TURN_MS = 0.01;

export class Life implements Clock {
  readonly #loop: EventLoop;
  readonly #oscillator: Oscillator;
  #state: 'running' | 'stopped' | 'over' = 'running';
  #held: (() => void)[] = [];
  /** The number of pending timers. It must be zero after a graceful stop. */
  timers = 0;
  /** The clock of the process. As in `real-clock.ts`, all its timers share one underlying timer. */
  readonly clock: Clock = new TimerWheel(this);

  constructor(loop: EventLoop, oscillator: Oscillator) {
    this.#loop = loop;
    this.#oscillator = oscillator;
  }

  get isOver(): boolean {
    return this.#state === 'over';
  }

  get isRunning(): boolean {
    return this.#state === 'running';
  }

  now(): Milliseconds {
    const { skew, rate } = this.#oscillator;
    return Math.floor(BEGINNING + this.#loop.now * rate + skew);
  }

  monotonic(): Milliseconds {
    return this.#loop.now * this.#oscillator.rate;
  }

  after(delay: Milliseconds, task: () => void): () => void {
    this.timers += 1;
    let isDue = true;
    const end = (): void => {
      if (isDue) this.timers -= 1;
      isDue = false;
    };
    this.#loop.after(Math.max(0, delay) / this.#oscillator.rate, () =>
      this.run(() => {
        if (!isDue) return;
        end();
        task();
      }),
    );
    return end;
  }

  /** Runs a task in the process. A paused process queues the task, and an ended process drops it. */
  run(task: () => void): void {
    if (this.#state === 'running') task();
    if (this.#state === 'stopped') this.#held.push(task);
  }

  /** Calls `run` after a delay. Meant for disk and network events, which do not count as timers. */
  later(delay: Milliseconds, task: () => void): void {
    this.#loop.after(delay, () => this.run(task));
  }

  /** Resolves in the next event-loop turn of this process. */
  readonly yieldTurn = (): Promise<void> =>
    new Promise((resolve) => {
      this.later(TURN_MS, resolve);
    });

  pause(): void {
    if (this.#state === 'running') this.#state = 'stopped';
  }

  continue(): void {
    if (this.#state !== 'stopped') return;
    this.#state = 'running';
    const held = this.#held;
    this.#held = [];
    // Each task gets its own event, so its promise jobs finish before the next task.
    for (const task of held) this.later(0, task);
  }

  end(): void {
    this.#state = 'over';
    this.#held = [];
  }
}
