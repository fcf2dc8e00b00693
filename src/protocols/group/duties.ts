/**
 * The duties loop. When a deadline passes (a lease expires, or scheduled work is due), the leader proposes a command
 * for it. The loop contains no lease or lock logic, and only queries the state machine for due duties.
 *
 * ```
 *  applied ─▶ check (at most every LOOK_MS) ─▶ due(now)? ─▶ propose all, wait, check again
 *                        ▲                         │ nothing yet
 *                        └───── at next_at ◀───────┘
 * ```
 *
 * Late, early or duplicate runs are harmless, because every duty rechecks its deadline when it is applied.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Due, Duty } from '../../projections/state-machine/projection.ts';

/** The debounce delay, so that entries applied together trigger one check. */
const LOOK_MS = 10;
/** The retry delay after a rejected proposal (backpressure, or no leader). */
const RETRY_MS = 200;
/** The retry delay after a rule throws. It is long because the error will probably recur and is logged each time. */
const ERROR_RETRY_MS = 5_000;

export interface DutiesOptions {
  readonly clock: Pick<Clock, 'monotonic' | 'after'>;
  /** Returns the log time, which deadlines are compared with. */
  readonly now: () => Milliseconds;
  readonly isLeader: () => boolean;
  readonly due: (now: number) => Due;
  /** Proposes one duty. Resolves with true if the entry was applied, regardless of its outcome. */
  readonly propose: (duty: Duty) => Promise<boolean>;
  /** Called with errors from `due` or `propose`. An error in one rule must not stop the node (I11). */
  readonly onError: (error: unknown) => void;
}

type State =
  | { readonly kind: 'waiting'; readonly until: number; readonly cancel: () => void }
  | { readonly kind: 'proposing'; readonly round: Promise<void> }
  | { readonly kind: 'stopped' };

const IDLE: State = { kind: 'waiting', until: Number.POSITIVE_INFINITY, cancel: () => undefined };

export class Duties {
  readonly #options: DutiesOptions;
  #state: State = IDLE;
  #rounds = 0;
  #proposed = 0;

  constructor(options: DutiesOptions) {
    this.#options = options;
  }

  get status(): { readonly rounds: number; readonly proposed: number } {
    return { rounds: this.#rounds, proposed: this.#proposed };
  }

  /** Schedules a check. Call this after applying entries, which may change the due duties. */
  poke(): void {
    this.#lookIn(LOOK_MS);
  }

  async stop(): Promise<void> {
    const state = this.#state;
    this.#state = { kind: 'stopped' };
    if (state.kind === 'waiting') state.cancel();
    if (state.kind === 'proposing') await state.round;
  }

  #lookIn(delay: number): void {
    const state = this.#state;
    const until = this.#options.clock.monotonic() + delay;
    if (state.kind !== 'waiting' || state.until <= until) return;
    state.cancel();
    this.#state = {
      kind: 'waiting',
      until,
      cancel: this.#options.clock.after(delay, () => this.#look()),
    };
  }

  #look(): void {
    this.#state = IDLE;
    if (!this.#options.isLeader()) return;
    const now = this.#options.now();
    try {
      this.#proposeOrWait(this.#options.due(now), now);
    } catch (error) {
      this.#options.onError(error);
      this.#lookIn(ERROR_RETRY_MS);
    }
  }

  #proposeOrWait({ duties, next_at }: Due, now: Milliseconds): void {
    if (duties.length > 0) this.#state = { kind: 'proposing', round: this.#round(duties) };
    else if (next_at !== undefined) this.#lookIn(Math.max(LOOK_MS, next_at - now));
  }

  async #round(duties: readonly Duty[]): Promise<void> {
    const applied = await Promise.all(duties.map((duty) => this.#propose(duty)));
    this.#rounds += 1;
    this.#proposed += duties.length;
    if (this.#state.kind === 'stopped') return;
    this.#state = IDLE;
    this.#lookIn(applied.every(Boolean) ? LOOK_MS : RETRY_MS);
  }

  async #propose(duty: Duty): Promise<boolean> {
    try {
      return await this.#options.propose(duty);
    } catch (error) {
      this.#options.onError(error);
      return false;
    }
  }
}
