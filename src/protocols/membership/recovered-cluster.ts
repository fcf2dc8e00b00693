/**
 * The id of a cluster that `quorate recover` made of a survivor's directory.
 *
 * ```
 *  recovered-[16 hex digits: SHA-256 of the id of the original cluster]-[time of the recovery, in ms]
 * ```
 *
 * The id names the cluster that it replaces, so every present and future member can tell a returning member of that
 * cluster to stop (`second-cluster.ts`). A cluster that is recovered again keeps the hash and gets a later time.
 */
import { createHash } from 'node:crypto';
import type { Milliseconds } from '../../base/time.ts';

const RECOVERED = /^recovered-([0-9a-f]{16})-(\d{1,15})$/;

interface Ancestry {
  readonly origin: string;
  /** The time of the recovery, or 0 for the original cluster. */
  readonly at: Milliseconds;
}

function ancestryOf(clusterId: string): Ancestry {
  const [, origin, at] = RECOVERED.exec(clusterId) ?? [];
  if (origin !== undefined) return { origin, at: Number(at) };
  return { origin: createHash('sha256').update(clusterId).digest('hex').slice(0, 16), at: 0 };
}

/** Returns the id of the cluster that replaces the cluster `former`. */
export function recoveredClusterId(former: string, now: Milliseconds): string {
  const { origin, at } = ancestryOf(former);
  return `recovered-${origin}-${Math.max(at + 1, Math.round(now))}`;
}

/** Reports whether the cluster `newer` was recovered from `older`, or from the same cluster at a later time. */
export function supersedes(newer: string, older: string): boolean {
  const [one, other] = [ancestryOf(newer), ancestryOf(older)];
  return one.origin === other.origin && one.at > other.at;
}
