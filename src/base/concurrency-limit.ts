/**
 * Limits how many tasks of one kind run at once, such as opening groups. A task that somebody waits for runs before
 * background tasks. A background task moves ahead when somebody starts to wait for it.
 *
 * ```
 *  urgent ──▶ ┌───────┐
 *       ▲     │ queue │──▶ at most AT_ONCE run ──▶ done: the next one
 *     prioritize   │       │
 *  patient ─▶ └───────┘
 * ```
 *
 * The queues are bounded, because each caller waits for one task at a time.
 */
export type Urgency = 'urgent' | 'patient';

export class ConcurrencyLimit {
  readonly #atOnce: number;
  /** How each begins, in the order in which they came. */
  readonly #waiting = {
    urgent: new Map<object, () => void>(),
    patient: new Map<object, () => void>(),
  };
  readonly #holdsBack: () => boolean;
  #running = 0;

  /** @param holdsBack whether background tasks must wait now; `resume` asks again */
  constructor(atOnce: number, holdsBack: () => boolean = () => false) {
    this.#atOnce = atOnce;
    this.#holdsBack = holdsBack;
  }

  /** How many wait. */
  get waiting(): number {
    return this.#waiting.urgent.size + this.#waiting.patient.size;
  }

  /** Runs `work` when the turn of `who` has come; settles as it does. */
  async take<Value>(who: object, urgency: Urgency, work: () => Promise<Value>): Promise<Value> {
    await this.#turn(who, urgency);
    try {
      return await work();
    } finally {
      this.#running -= 1;
      this.resume();
    }
  }

  /** Somebody waits for it now. Nothing, where it does not wait for a turn. */
  prioritize(who: object): void {
    const { urgent, patient } = this.#waiting;
    const begin = patient.get(who);
    if (begin === undefined) return;
    patient.delete(who);
    urgent.set(who, begin);
    this.resume();
  }

  /** Begins the tasks that may run now. */
  resume(): void {
    while (this.#running < this.#atOnce) {
      const begin = this.#next();
      if (begin === undefined) return;
      this.#running += 1;
      begin();
    }
  }

  #turn(who: object, urgency: Urgency): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting[urgency].set(who, resolve);
      this.resume();
    });
  }

  #next(): (() => void) | undefined {
    const { urgent, patient } = this.#waiting;
    if (urgent.size > 0) return taken(urgent);
    return patient.size === 0 || this.#holdsBack() ? undefined : taken(patient);
  }
}

/** Whoever came first. */
function taken(waiting: Map<object, () => void>): (() => void) | undefined {
  for (const [who, begin] of waiting) {
    waiting.delete(who);
    return begin;
  }
  return undefined;
}
