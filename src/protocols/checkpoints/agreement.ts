/**
 * Finds the entries that may enter the tree. A signature cannot be withdrawn, so an entry must be committed and synced
 * on this node, and a majority of the voters must have decided it as this node did.
 */
import { sleep } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Log } from '../../log/log.ts';
import { sealOf } from '../../projections/groups/seal.ts';
import type { Group } from '../group/group.ts';
import { TreeBehindError } from './unavailable.ts';

/** The pauses before each attempt. Followers apply an entry a heartbeat later than the leader. */
const PAUSES_MS: readonly Milliseconds[] = [0, 20, 50, 100, 200, 400, 800];

export interface AgreementOptions {
  readonly log: Log;
  readonly clock: Clock;
  readonly isStopped: () => boolean;
}

/** Returns the last applied index. Entries after a seal do not count, because the sealed log does not keep them. */
export function lastProvable({ id, machine }: Group): number {
  const seal = id.incarnation === 0 ? undefined : sealOf(machine.tables);
  return seal === undefined ? machine.position.index : seal.sealed_index;
}

/**
 * Waits until the entries up to an applied index may enter the tree.
 * @throws TreeBehindError
 */
export async function awaitAgreement(
  group: Group,
  index: number,
  options: AgreementOptions,
): Promise<void> {
  for (const pause of PAUSES_MS) {
    await sleep(options.clock, pause);
    if (options.isStopped()) break;
    if (await isAgreed(group, index, options.log)) return;
  }
  throw new TreeBehindError(
    `no majority of the voters has confirmed the outcomes up to entry ${index}`,
  );
}

async function isAgreed(group: Group, index: number, log: Log): Promise<boolean> {
  if (log.bounds(group.id).last < index) await log.flush();
  if (log.bounds(group.id).last < index) return false;
  // The digest of a sealed log was compared with the one in `main` when the log was opened.
  if (group.isReadOnly) return true;
  return group.digestCheck.isSharedByMajority(index).catch((error: unknown) => {
    // An installed snapshot has replaced the outcomes.
    if (index < log.bounds(group.id).first) return false;
    throw error;
  });
}
