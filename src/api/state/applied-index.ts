/**
 * Waits until a group has applied an index. Used for read-your-writes, linearizable reads and long polls.
 *
 * It costs nothing without waiters, and one comparison per applied entry otherwise.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Group } from '../../protocols/group/group.ts';
import { type Contact, ALWAYS_IN_CONTACT } from './group-contact.ts';

/** The maximum number of waiters per group. Further waits are rejected immediately. */
export const WAITERS_MAX = 10_000;
/** The estimated memory of a waiting request, including its connection. */
export const WAITER_BYTES = 12 * 1024;

/**
 * The result of a wait. `crowded` means too many waiters, `stopped` that the node is shutting down, and `cut-off` that
 * the node has lost contact with the quorum.
 */
export type WaitResult = 'reached' | 'late' | 'crowded' | 'stopped' | 'cut-off';

interface Waiter {
  readonly index: number;
  readonly settle: (waited: WaitResult) => void;
}

interface Wait {
  readonly index: number;
  readonly within: Milliseconds;
  /** Aborts when the caller disconnects. The wait then ends as `late` and the waiter is removed. */
  readonly signal?: AbortSignal | undefined;
}

export class AppliedIndexWaiter {
  readonly #group: Group;
  readonly #clock: Clock;
  readonly #contact: Contact;
  readonly #waiters = new Set<Waiter>();
  #soonest = Number.POSITIVE_INFINITY;
  #unlisten: () => void = () => undefined;
  #unwatch: () => void = () => undefined;
  #stopped = false;

  constructor(group: Group, clock: Clock, contact = ALWAYS_IN_CONTACT) {
    this.#group = group;
    this.#clock = clock;
    this.#contact = contact;
  }

  /** Resolves when the index has been applied or the wait has failed. */
  waitFor(wait: Wait): Promise<WaitResult> {
    if (this.#group.machine.position.index >= wait.index) return Promise.resolve('reached');
    const hopeless = this.#immediateFailure(wait);
    return hopeless === undefined ? this.#wait(wait) : Promise.resolve(hopeless);
  }

  /** Ends all current and future waits with `stopped`. */
  stop(): void {
    this.#stopped = true;
    this.#settleAll('stopped');
  }

  #settleAll(waited: WaitResult): void {
    for (const waiter of this.#waiters) waiter.settle(waited);
  }

  #immediateFailure(wait: Wait): WaitResult | undefined {
    if (this.#stopped) return 'stopped';
    return isOver(wait) ? 'late' : this.#obstacle();
  }

  #obstacle(): WaitResult | undefined {
    if (this.#contact.isCutOff()) return 'cut-off';
    return this.#isCrowded() ? 'crowded' : undefined;
  }

  #isCrowded(): boolean {
    return this.#waiters.size >= WAITERS_MAX || this.#group.memory.reads.isFull;
  }

  #wait({ index, within, signal }: Wait): Promise<WaitResult> {
    return new Promise((resolve) => {
      const late = (): void => waiter.settle('late');
      const cancel = this.#clock.after(within, late);
      const waiter: Waiter = {
        index,
        settle: (waited) => {
          cancel();
          signal?.removeEventListener('abort', late);
          this.#leave(waiter);
          resolve(waited);
        },
      };
      this.#enter(waiter);
      signal?.addEventListener('abort', late);
    });
  }

  #enter(waiter: Waiter): void {
    if (this.#waiters.size === 0) this.#listen();
    this.#waiters.add(waiter);
    this.#group.memory.reads.take(WAITER_BYTES);
    this.#soonest = Math.min(this.#soonest, waiter.index);
  }

  #listen(): void {
    // Installing a snapshot can also advance the applied index.
    this.#unlisten = this.#group.onApplied(
      ({ entry }) => this.#applied(entry.index),
      (index) => this.#applied(index),
    );
    this.#unwatch = this.#contact.onCutOff(() => this.#settleAll('cut-off'));
  }

  #leave(waiter: Waiter): void {
    if (this.#waiters.delete(waiter)) this.#group.memory.reads.release(WAITER_BYTES);
    if (this.#waiters.size > 0) return;
    this.#unlisten();
    this.#unwatch();
  }

  #applied(index: number): void {
    if (index < this.#soonest) return;
    this.#soonest = Number.POSITIVE_INFINITY;
    for (const waiter of this.#waiters) {
      if (waiter.index <= index) waiter.settle('reached');
      else this.#soonest = Math.min(this.#soonest, waiter.index);
    }
  }
}

function isOver({ within, signal }: Wait): boolean {
  return within <= 0 || signal?.aborted === true;
}
