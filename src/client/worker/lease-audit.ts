/**
 * Finds the items that a worker has lost, or that were cancelled, without waiting for the next lease extension.
 *
 * An extension may be twenty minutes away, and the subscription misses whatever happens while the link is down. So a
 * worker with running items lists the items of its machine every few seconds. That is one local read, which writes no
 * entry. A local read may be stale, so each difference is confirmed by a linearizable read. A read that times out also
 * replaces a connection that hangs.
 */
import { sleepUnlessAborted } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { isCurrentClaim, isItemOf, readItem } from './claim-identity.ts';
import type { Lease } from './lease.ts';
import type { ReadOptions } from '../calls/calls.ts';
import { isTransientError } from '../connection/retry-policy.ts';
import type { WorkItem } from '../calls/types.ts';
import type { WorkCalls } from '../calls/work-calls.ts';

const AUDIT_MS: Milliseconds = 3_000;
const RETRY_MS: Milliseconds = 1_000;
const READ_MS: Milliseconds = 5_000;
/** Younger leases are skipped, so that short jobs cause no reads. */
const AGE_MS_MIN: Milliseconds = 1_000;
const PAGE_SIZE = 1000;

interface LeaseAuditParts {
  readonly calls: Pick<WorkCalls, 'each' | 'get'>;
  readonly clock: Clock;
  readonly holder: string;
  readonly leases: () => Iterable<Lease>;
}

/** Audits the leases until the signal is aborted. Never rejects. */
export async function auditLeases(parts: LeaseAuditParts, signal: AbortSignal): Promise<void> {
  const options = { signal, retry: false, timeoutMs: READ_MS };
  let delay = AUDIT_MS;
  while (await sleepUnlessAborted(parts.clock, delay, signal))
    delay = await audit(parts, options).then(
      () => AUDIT_MS,
      (error: unknown) => (isTransientError(error) ? RETRY_MS : AUDIT_MS),
    );
}

async function audit(parts: LeaseAuditParts, options: ReadOptions): Promise<void> {
  const leases = [...parts.leases()].filter((lease) => lease.isRunning && lease.age >= AGE_MS_MIN);
  if (leases.length === 0) return;
  const held = await listHeld(parts, options);
  const doubtful = leases.filter((lease) => !isUndisturbed(lease, held.get(lease.item.work_id)));
  await Promise.all(
    doubtful.map(async (lease) => judge(lease, await readItem(parts.calls, lease.item, options))),
  );
}

async function listHeld(
  { calls, holder }: LeaseAuditParts,
  options: ReadOptions,
): Promise<ReadonlyMap<string, WorkItem>> {
  const held = new Map<string, WorkItem>();
  const listing = { ...options, consistency: 'local', limit: PAGE_SIZE } as const;
  for await (const item of calls.each({ holder }, listing)) held.set(item.work_id, item);
  return held;
}

function isUndisturbed(lease: Lease, item: WorkItem | undefined): boolean {
  return item !== undefined && isCurrentClaim(lease.item, item) && item.directive !== 'cancel';
}

function judge(lease: Lease, item: WorkItem | undefined): void {
  // The response to an extension states why the item cannot be read.
  if (item === undefined) lease.extendNow();
  else if (!isCurrentClaim(lease.item, item)) lease.lose(describeLoss(lease, item));
  else stopIfCancelled(lease, item);
}

function stopIfCancelled(lease: Lease, { directive, error }: WorkItem): void {
  if (directive === 'cancel') lease.stop('cancelled', error ?? 'the item was cancelled');
}

function describeLoss(lease: Lease, item: WorkItem): string {
  if (!isItemOf(lease.item, item)) return 'the service now has another item with this id';
  if (item.expires_in !== null) return `it was granted again, to ${String(item.claimed_by)}`;
  return `the claim has ended, and the item is ${item.status}`;
}
