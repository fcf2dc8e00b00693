/**
 * Compares the voters in a node's settings with the voters in the log. The settings are used only to found a cluster,
 * and afterwards the log determines the voters. An outdated list misleads operators, and would found a different
 * cluster if the disks were wiped.
 */
import { createHash } from 'node:crypto';

const HASH_DIGITS = 16;

export interface VoterConfig {
  /** The voter ids from the settings, sorted. */
  readonly said: readonly string[];
  /** The voter ids of the newest committed configuration, sorted. */
  readonly committed: readonly string[];
  /** Hashes of the two lists, for quick comparison across nodes. */
  readonly said_hash: string;
  readonly committed_hash: string;
  readonly matches: boolean;
}

export function compareVoters(
  saidInAnyOrder: readonly string[],
  committedInAnyOrder: readonly string[],
): VoterConfig {
  const said = [...saidInAnyOrder].sort();
  const committed = [...committedInAnyOrder].sort();
  const [said_hash, committed_hash] = [hashOf(said), hashOf(committed)];
  return { said, committed, said_hash, committed_hash, matches: said_hash === committed_hash };
}

function hashOf(ids: readonly string[]): string {
  return createHash('sha256').update(ids.join('\n')).digest('hex').slice(0, HASH_DIGITS);
}
