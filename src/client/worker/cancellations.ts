/** Follows the log for a worker and stops cancelled items immediately, without waiting for the next lease extension. */
import { LruMap } from '../../base/lru-map.ts';
import { sleepUnlessAborted } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Lease } from './lease.ts';
import type { SubscribeOptions } from '../events/subscription.ts';
import type { LogEntry } from '../calls/types.ts';

const RESUBSCRIBE_MS: Milliseconds = 2_000;
/** The number of early cancellations to keep. The worker finds evicted ones at the next audit. */
const EARLY_MAX = 1000;

export type Subscribe = (options: SubscribeOptions) => AsyncGenerator<LogEntry, never>;

interface CancelRequested {
  readonly type: string;
  readonly work_id: string;
  readonly reason: string;
}

/** A cancellation of an item that the worker did not hold. */
interface EarlyCancellation {
  /** The index of the entry that cancelled the item. */
  readonly index: number;
  readonly reason: string;
}

export class Cancellations {
  readonly #held = new Map<string, Lease>();
  /** Early cancellations by work id. A claim in flight may already have been granted the item. */
  readonly #early = new LruMap<EarlyCancellation>(EARLY_MAX);

  get leases(): Iterable<Lease> {
    return this.#held.values();
  }

  /** Tracks a lease. Stops it at once if its item was cancelled before the claim's response was read. */
  watch(lease: Lease, grantedIn: number): void {
    const early = this.#early.get(lease.item.work_id);
    this.#held.get(lease.item.work_id)?.lose('it was granted again, to this worker');
    this.#held.set(lease.item.work_id, lease);
    // A cancellation from before the grant is obsolete, because the item has been requeued since.
    if (early !== undefined && early.index > grantedIn) lease.stop('cancelled', early.reason);
  }

  unwatch(lease: Lease): void {
    const { work_id } = lease.item;
    // The worker may have lost this lease and claimed the item again.
    if (this.#held.get(work_id) === lease) this.#held.delete(work_id);
  }

  /** Follows cancellations until the signal is aborted. Never rejects. */
  async follow(subscribe: Subscribe, clock: Clock, signal: AbortSignal): Promise<void> {
    do {
      // A new subscription starts at the head of the log. `lease-audit.ts` finds the cancellations in the gap.
      await this.#read(subscribe({ types: ['cancel_work'], signal })).catch(() => undefined);
    } while (await sleepUnlessAborted(clock, RESUBSCRIBE_MS, signal));
  }

  async #read(entries: AsyncIterable<LogEntry>): Promise<void> {
    for await (const entry of entries) this.#stopCancelled(entry);
  }

  #stopCancelled({ index, facts }: LogEntry): void {
    const requested = (facts as readonly object[] as readonly CancelRequested[]).filter(
      ({ type }) => type === 'work_cancel_requested',
    );
    for (const { work_id, reason } of requested) {
      const lease = this.#held.get(work_id);
      if (lease === undefined) this.#early.set(work_id, { index, reason });
      else lease.stop('cancelled', reason);
    }
  }
}
