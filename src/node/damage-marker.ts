/**
 * Writes a damage marker when a node stops on a fatal error and can be repaired from its peers. The next start reads
 * the marker.
 *
 * ```
 *  a read returned corrupt data       ─▶ marked: the next start scans the store, and moves it aside if it is damaged
 *  outcomes differ from the majority  ─▶ marked as certain: the data is intact, so a scan would find nothing
 * ```
 */
import { type PeerSettings, canRepairFromPeers } from './engines/known-peers.ts';
import { isDamage } from '../log/format/log-error.ts';
import { type Damage, markDamaged } from '../log/recovery/quarantine.ts';
import { DivergenceError } from '../protocols/group/digest-check.ts';
import { realClock } from '../base/real-clock.ts';

export async function markDamage(fault: Error, place: PeerSettings): Promise<void> {
  const mark = markOf(fault);
  if (mark === undefined || !(await canRepairFromPeers(place))) return;
  await markDamaged(place.dataDir, { found_at: realClock.now(), reason: fault.message, ...mark });
}

/** Returns the marker fields for an error, or undefined if the store is still usable after a restart. */
function markOf(fault: Error): Pick<Damage, 'certain'> | undefined {
  if (fault instanceof DivergenceError) return { certain: true };
  return isDamage(fault) ? {} : undefined;
}
