/**
 * Limits how many tasks of one kind run concurrently, such as opening groups. Urgent tasks, which a caller is waiting
 * for, run before background (`patient`) tasks. A background task becomes urgent when a caller starts to wait for it.
 *
 * ```
 *  urgent ───▶ ┌───────┐
 *     ▲        │       │
 *  prioritize  │ queue │──▶ at most `atOnce` tasks run ──▶ when one ends, the next starts
 *     │        │       │
 *  patient ──▶ └───────┘
 * ```
 *
 * The queues are bounded, because each caller waits for one task at a time.
 */
export type Urgency = 'urgent' | 'patient';

export class ConcurrencyLimit {
  readonly #atOnce: number;
  /** The start callbacks of the queued tasks, in arrival order. */
  readonly #waiting = {
    urgent: new Map<object, () => void>(),
    patient: new Map<object, () => void>(),
  };
  readonly #holdsBack: () => boolean;
  #running = 0;

  /** @param holdsBack reports whether background tasks must wait. `resume` calls it again. */
  constructor(atOnce: number, holdsBack: () => boolean = () => false) {
    this.#atOnce = atOnce;
    this.#holdsBack = holdsBack;
  }

  /** The number of queued tasks. */
  get waiting(): number {
    return this.#waiting.urgent.size + this.#waiting.patient.size;
  }

  /** Queues `work` under the key `who`, runs it when a slot is free, and returns its result. */
  async run<Value>(who: object, urgency: Urgency, work: () => Promise<Value>): Promise<Value> {
    await this.#acquire(who, urgency);
    try {
      return await work();
    } finally {
      this.#running -= 1;
      this.resume();
    }
  }

  /** Makes the queued background task of `who` urgent. Does nothing if there is no such task. */
  prioritize(who: object): void {
    const { urgent, patient } = this.#waiting;
    const begin = patient.get(who);
    if (begin === undefined) return;
    patient.delete(who);
    urgent.set(who, begin);
    this.resume();
  }

  /** Starts queued tasks until the limit is reached. */
  resume(): void {
    while (this.#running < this.#atOnce) {
      const begin = this.#next();
      if (begin === undefined) return;
      this.#running += 1;
      begin();
    }
  }

  #acquire(who: object, urgency: Urgency): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting[urgency].set(who, resolve);
      this.resume();
    });
  }

  #next(): (() => void) | undefined {
    const { urgent, patient } = this.#waiting;
    if (urgent.size > 0) return takeFirst(urgent);
    return patient.size === 0 || this.#holdsBack() ? undefined : takeFirst(patient);
  }
}

/** Removes and returns the oldest callback. */
function takeFirst(waiting: Map<object, () => void>): (() => void) | undefined {
  for (const [who, begin] of waiting) {
    waiting.delete(who);
    return begin;
  }
  return undefined;
}
