/**
 * The services of membership have one shape. Each registers the topic it answers at the router when it is created, and
 * looks once a second whether there is something to ask the others.
 *
 * | service | question | it looks whether |
 * |---|---|---|
 * | `removal-check.ts` | am I still a member? | no leader has been heard for a while |
 * | `leader-reason.ts` | why do you lead? | a leader is new |
 * | `address-update.ts` | write down my new address | the log holds another one |
 * | `second-cluster.ts` | did you begin a second cluster? | a foreign store runs at the address of a member |
 * | `clock-skew-handover.ts` | | this node leads with a wrong clock |
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { Loop } from '../../base/loop.ts';

const LOOK_MS: Milliseconds = 1_000;

export interface Check {
  look(): Promise<void>;
}

/** One loop for all checks. They run side by side, so one that waits for a dead node delays no other. */
export function loopOf(checks: readonly Check[], clock: Clock): Loop {
  // The name is part of what `/status` shows.
  return new Loop({ name: 'standing', clock, interval: LOOK_MS, run: () => lookAll(checks) });
}

/** @throws the first error, after all have finished */
async function lookAll(checks: readonly Check[]): Promise<void> {
  const results = await Promise.allSettled(checks.map((check) => check.look()));
  const failed = results.find((result) => result.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}
