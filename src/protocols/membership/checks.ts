/**
 * Runs the periodic membership checks. Each check registers its request topic, if it has one, with the router when it
 * is created. It then runs once per second and contacts other nodes only if its condition holds.
 *
 * | check | purpose | condition |
 * |---|---|---|
 * | `removal-check.ts` | detect that this node was removed | no recent contact with a leader |
 * | `leader-reason.ts` | fetch the reason for the last election | there is a new leader |
 * | `address-update.ts` | store this node's new address | the log holds a different address |
 * | `second-cluster.ts` | stop a node that founded a second cluster | a foreign store runs at a member's address |
 * | `clock-skew-handover.ts` | transfer leadership | this node is leader and its clock is skewed |
 * | `raft/leader-preference.ts` | transfer leadership to the highest voter | the consensus mode is `bully` |
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { Loop } from '../../base/loop.ts';

const CHECK_INTERVAL_MS: Milliseconds = 1_000;

export interface Check {
  check(): Promise<void>;
}

/**
 * Creates one loop for all checks. The checks run concurrently, so waiting for a dead node does not block the others.
 */
export function createCheckLoop(checks: readonly Check[], clock: Clock): Loop {
  // The loop name appears in the `/status` response.
  return new Loop({
    name: 'standing',
    clock,
    interval: CHECK_INTERVAL_MS,
    run: () => runChecks(checks),
  });
}

/**
 * Runs all checks concurrently.
 * @throws the first error, after all checks have finished
 */
async function runChecks(checks: readonly Check[]): Promise<void> {
  const results = await Promise.allSettled(checks.map((check) => check.check()));
  const failed = results.find((result) => result.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}
