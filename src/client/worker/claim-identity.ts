/**
 * Identifies a claim across clusters. Ids and fencing tokens repeat in another cluster, and in a log that was started
 * anew. The millisecond at which an item was added or claimed tells them apart.
 */
import { QuorateError } from '../connection/errors.ts';
import type { ClaimedWork, WorkItem } from '../calls/types.ts';
import type { ReadOptions } from '../calls/calls.ts';
import type { WorkCalls } from '../calls/work-calls.ts';

export type ClaimIdentity = Pick<ClaimedWork, 'work_id' | 'token' | 'added_at' | 'claimed_at'>;

/** Reports whether `item` is the item that was claimed, whoever holds it now. */
export function isItemOf(claim: ClaimIdentity, item: WorkItem): boolean {
  if (item.added_at !== claim.added_at) return false;
  return item.token !== claim.token || item.claimed_at === claim.claimed_at;
}

/** Reports whether the claim is the current claim of `item`, and has not expired. */
export function isCurrentClaim(claim: ClaimIdentity, item: WorkItem): boolean {
  return isItemOf(claim, item) && item.token === claim.token && item.expires_in !== null;
}

/** Reads the item that has the claim's id. Returns undefined if there is none, or if the access token may not read it. */
export async function readItem(
  calls: Pick<WorkCalls, 'get'>,
  { work_id }: ClaimIdentity,
  options: ReadOptions,
): Promise<WorkItem | undefined> {
  try {
    return await calls.get(work_id, { consistency: 'linearizable', ...options });
  } catch (error) {
    if (error instanceof QuorateError && error.code === 'forbidden') return undefined;
    throw error;
  }
}
