/**
 * The requests that wait for locks on this node. The order of waiters is in the log (`projections/locks/lock-line.ts`).
 * This node knows only whether a waiter is still there.
 *
 * ```
 *  request ─▶ attended ── the request ends ─▶ lingering ── LINGER_MS pass ─▶ the node gives up the place
 *                ▲                                │
 *                └── the owner's next request ◀───┘        no entry is written
 * ```
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { LOCK_WAITERS, type LockWaiter, waiterKey } from '../../projections/locks/lock-line.ts';
import type { AppliedEntry } from '../../projections/state-machine/state-machine.ts';
import type { Group } from '../../protocols/group/group.ts';
import { WAITER_BYTES } from './applied-index.ts';
import { ALWAYS_IN_CONTACT, type Contact } from './group-contact.ts';

/** The maximum number of requests that wait for locks on one node. */
export const PARKED_LOCKS_MAX = 10_000;
/** How long a place is kept between two requests of its owner. */
export const LINGER_MS: Milliseconds = 1000;

/** `late` also means that the caller disconnected. */
export type LockWake = 'changed' | 'late' | 'stopped' | 'cut-off';

/** What this node knows about one waiter. It is shared by the requests for that place. */
export interface Attendance {
  /** The token of the newest join that this node proposed, or 0. */
  confirmed: number;
}

interface Attended extends Attendance {
  requests: number;
  cancelLinger: () => void;
}

type Sleeper = (wake: LockWake) => void;

export class ParkedLocks {
  readonly #group: Group;
  readonly #clock: Clock;
  readonly #contact: Contact;
  /** Both maps are keyed like the table of waiters. A lingering place has a row there, so both are bounded. */
  readonly #places = new Map<string, Attended>();
  readonly #sleepers = new Map<string, Set<Sleeper>>();
  #size = 0;
  #subscriptions: readonly (() => void)[] = [];
  #isStopped = false;

  constructor(group: Group, clock: Clock, contact = ALWAYS_IN_CONTACT) {
    this.#group = group;
    this.#clock = clock;
    this.#contact = contact;
  }

  get isCrowded(): boolean {
    return this.#size >= PARKED_LOCKS_MAX || this.#group.memory.clients.isFull;
  }

  /**
   * Runs one request for a place.
   * @param onGone called if no further request for the place follows within `LINGER_MS`
   */
  async attend<Result>(
    waiter: LockWaiter,
    request: (attendance: Attendance) => Promise<Result>,
    onGone: (attendance: Attendance) => void,
  ): Promise<Result> {
    const key = waiterKey(waiter);
    const place = this.#places.get(key) ?? {
      confirmed: 0,
      requests: 0,
      cancelLinger: () => undefined,
    };
    this.#places.set(key, place);
    place.cancelLinger();
    place.requests += 1;
    try {
      return await request(place);
    } finally {
      place.requests -= 1;
      if (place.requests === 0) this.#linger(key, place, onGone);
    }
  }

  /** Resolves when the row of a waiter changes. The waiter may belong to another node. */
  async sleep(waiter: LockWaiter, within: Milliseconds, signal: AbortSignal): Promise<LockWake> {
    const obstacle = this.#obstacle();
    if (obstacle !== undefined) return obstacle;
    return within <= 0 || signal.aborted ? 'late' : this.#sleep(waiterKey(waiter), within, signal);
  }

  /** Ends all current and future waits. The places stay, because their owners go on at another node. */
  stop(): void {
    this.#isStopped = true;
    for (const place of this.#places.values()) place.cancelLinger();
    this.#wakeAll('stopped');
  }

  #obstacle(): LockWake | undefined {
    if (this.#isStopped) return 'stopped';
    return this.#contact.isCutOff() ? 'cut-off' : undefined;
  }

  #sleep(key: string, within: Milliseconds, signal: AbortSignal): Promise<LockWake> {
    return new Promise((resolve) => {
      const late = (): void => settle('late');
      const cancel = this.#clock.after(within, late);
      const settle = (wake: LockWake): void => {
        cancel();
        signal.removeEventListener('abort', late);
        this.#removeSleeper(key, settle);
        resolve(wake);
      };
      signal.addEventListener('abort', late);
      this.#addSleeper(key, settle);
    });
  }

  #linger(key: string, place: Attended, onGone: (attendance: Attendance) => void): void {
    const isInLine = this.#group.machine.tables.of(LOCK_WAITERS).has(key);
    if (this.#isStopped || !isInLine) return void this.#places.delete(key);
    place.cancelLinger = this.#clock.after(LINGER_MS, () => {
      this.#places.delete(key);
      onGone(place);
    });
  }

  #addSleeper(key: string, sleeper: Sleeper): void {
    if (this.#size === 0) this.#subscribe();
    this.#size += 1;
    this.#group.memory.clients.take(WAITER_BYTES);
    this.#sleepers.set(key, (this.#sleepers.get(key) ?? new Set()).add(sleeper));
  }

  #removeSleeper(key: string, sleeper: Sleeper): void {
    const sleepers = this.#sleepers.get(key) as Set<Sleeper>;
    sleepers.delete(sleeper);
    if (sleepers.size === 0) this.#sleepers.delete(key);
    this.#group.memory.clients.release(WAITER_BYTES);
    this.#size -= 1;
    if (this.#size === 0) for (const unsubscribe of this.#subscriptions) unsubscribe();
  }

  #subscribe(): void {
    this.#subscriptions = [
      // A snapshot can change any row.
      this.#group.onApplied(
        (applied) => this.#wakeChanged(applied),
        () => this.#wakeAll('changed'),
      ),
      this.#contact.onCutOff(() => this.#wakeAll('cut-off')),
    ];
  }

  #wakeChanged({ changes }: AppliedEntry): void {
    for (const { table, key } of changes)
      if (Object.is(table.definition, LOCK_WAITERS)) this.#wake(key, 'changed');
  }

  #wakeAll(wake: LockWake): void {
    for (const key of this.#sleepers.keys()) this.#wake(key, wake);
  }

  #wake(key: string, wake: LockWake): void {
    for (const sleeper of this.#sleepers.get(key) ?? []) sleeper(wake);
  }
}
