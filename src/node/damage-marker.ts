/**
 * What a node that ends of a fault leaves for its next start, where it may learn everything anew from others.
 *
 * ```
 *  the disk gave back something else ─▶ marked: the next start reads everything, and puts it aside if that is so
 *  it decides otherwise than most    ─▶ marked for certain: the bytes are whole, so reading them would show nothing
 * ```
 */
import { type Place, repairsFromOthers } from './engines/known-peers.ts';
import { isDamage } from '../log/format/fault.ts';
import { type Damage, markDamaged } from '../log/recovery/quarantine.ts';
import { Divergence } from '../protocols/group/digest-check.ts';
import { realClock } from '../base/real-clock.ts';

export async function markDamage(fault: Error, place: Place): Promise<void> {
  const mark = markOf(fault);
  if (mark === undefined || !(await repairsFromOthers(place))) return;
  await markDamaged(place.dataDir, { found_at: realClock.now(), reason: fault.message, ...mark });
}

/** Undefined: another life may go on from the same store. */
function markOf(fault: Error): Pick<Damage, 'certain'> | undefined {
  if (fault instanceof Divergence) return { certain: true };
  return isDamage(fault) ? {} : undefined;
}
