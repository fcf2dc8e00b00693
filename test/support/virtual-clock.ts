/** A clock that only a test advances. Tasks run in deadline order, and tasks with equal deadlines in scheduling order. */
import { setImmediate as turn } from 'node:timers/promises';
import type { Clock, Milliseconds } from '../../src/base/time.ts';

interface Task {
  readonly due: Milliseconds;
  readonly run: () => void;
}

/** The event-loop turns after each task, in which its asynchronous work runs until it needs I/O. */
const TURNS = 8;

export async function turns(count = TURNS): Promise<void> {
  for (let taken = 0; taken < count; taken++) await turn();
}

export class VirtualClock implements Clock {
  #wall: Milliseconds;
  #monotonic: Milliseconds = 0;
  #tasks: Task[] = [];

  constructor(wall: Milliseconds = 1_700_000_000_000) {
    this.#wall = wall;
  }

  /** The number of pending tasks. */
  get waiting(): number {
    return this.#tasks.length;
  }

  /** How long until the next task is due; undefined when none waits. */
  get nextIn(): Milliseconds | undefined {
    const [next] = this.#tasks;
    return next === undefined ? undefined : next.due - this.#monotonic;
  }

  now(): Milliseconds {
    return this.#wall;
  }

  monotonic(): Milliseconds {
    return this.#monotonic;
  }

  after(delay: Milliseconds, run: () => void): () => void {
    const task = { due: this.#monotonic + delay, run };
    this.#tasks.push(task);
    // The sort is stable, so tasks with equal deadlines keep their order.
    this.#tasks.sort((one, other) => one.due - other.due);
    return () => {
      this.#tasks = this.#tasks.filter((other) => other !== task);
    };
  }

  /** Advances the clock, and runs the tasks that become due. */
  async advance(milliseconds: Milliseconds): Promise<void> {
    const end = this.#monotonic + milliseconds;
    for (let task = this.#dueBy(end); task !== undefined; task = this.#dueBy(end)) {
      this.#moveTo(task.due);
      task.run();
      await turns();
    }
    this.#moveTo(end);
    await turns();
  }

  /** Sets the wall clock forward or back, as an operator or a time server does. */
  jump(milliseconds: Milliseconds): void {
    this.#wall += milliseconds;
  }

  #dueBy(end: Milliseconds): Task | undefined {
    const [next] = this.#tasks;
    if (next === undefined || next.due > end) return undefined;
    return this.#tasks.shift();
  }

  #moveTo(monotonic: Milliseconds): void {
    this.#wall += monotonic - this.#monotonic;
    this.#monotonic = monotonic;
  }
}
