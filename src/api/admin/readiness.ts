/**
 * A node is ready when it accepts every command. Readiness ignores short bursts of backpressure. It also ignores
 * commands that are blocked until an operator finishes an upgrade, because a rolling upgrade waits for each node to be
 * ready.
 */
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import type { Intake } from '../../protocols/membership/leader-intake.ts';
import type { ServedNode } from '../state/served-node.ts';
import { removalOf, describeRemoval } from '../state/node-role.ts';
import { IF_MAJORITY_LOST, IF_ON_ETCD } from '../wire/lost-majority.ts';

export interface ReadinessOptions {
  /** Whether to report the node as ready even if it rejects new work because its disk or memory is full. */
  readonly ignoresSpace?: boolean;
}

type Reason = (node: ServedNode, leader: Intake) => string | undefined;

/** The leader status assumed for a standalone node, which raises its rules version before it starts listening. */
const ALONE: Intake = { rulesDue: 1, isDiskFull: false };

/** Returns why the node is not ready, or undefined if it is. */
export async function checkReadiness(
  node: ServedNode,
  { ignoresSpace }: ReadinessOptions = {},
): Promise<string | undefined> {
  const reason = firstReason(NODE_CHECKS, node, ALONE);
  if (reason !== undefined) return reason;
  const reasons = [...NODE_CHECKS, ...RULES_CHECKS, ...(ignoresSpace === true ? [] : SPACE_CHECKS)];
  return reasonWithLeader(reasons, node);
}

async function reasonWithLeader(
  reasons: readonly Reason[],
  node: ServedNode,
): Promise<string | undefined> {
  const leader = node.peering === undefined ? ALONE : await node.peering.leaderIntake();
  return leader === undefined ? 'its leader does not answer' : firstReason(reasons, node, leader);
}

function firstReason(reasons: readonly Reason[], node: ServedNode, leader: Intake) {
  return reasons.map((reason) => reason(node, leader)).find((reason) => reason !== undefined);
}

function adviceOf({ peering }: ServedNode): string {
  return peering?.backend === undefined ? IF_MAJORITY_LOST : IF_ON_ETCD;
}

/** Checks of the node's own state. Removal is checked before the leader, because a removed node may have no leader. */
const NODE_CHECKS: readonly Reason[] = [
  ({ isStopping }) => (isStopping ? 'it is stopping' : undefined),
  ({ main }) =>
    main.fault === undefined
      ? undefined
      : 'it no longer applies entries; GET /status has the cause',
  (node) => {
    const removal = removalOf(node);
    return removal === null ? undefined : describeRemoval(removal);
  },
  ({ log }) => (log.usage().disk_is_silent ? 'its disk does not answer' : undefined),
  ({ peering }) => peering?.backend?.outage,
  ({ main, peering }) => (main.leader === undefined ? peering?.backend?.lackOfSpace : undefined),
  (node) => (node.main.leader === undefined ? `no leader is known; ${adviceOf(node)}` : undefined),
  ({ main }) => (Number.isFinite(main.status().age_ms) ? undefined : 'its log is not replayed yet'),
];

const RULES_CHECKS: readonly Reason[] = [
  ({ main }, { rulesDue }) =>
    rulesInForce(main.machine.tables) < rulesDue
      ? `rules version ${rulesDue} is not in force here yet; a new cluster gets it when all its members answer`
      : undefined,
];

const SPACE_CHECKS: readonly Reason[] = [
  ({ log }) =>
    log.usage().disk_level === 'reject'
      ? 'its disk is fuller than DISK_REJECT allows; free space, or set LOG_RETENTION'
      : undefined,
  ({ peering }) => peering?.backend?.lackOfSpace,
  (_, { isDiskFull }) =>
    isDiskFull
      ? 'the disk of its leader is fuller than DISK_REJECT allows; free space there, or set LOG_RETENTION'
      : undefined,
  ({ main: { memory } }) =>
    memory.used >= memory.limit || memory.isHeapFull
      ? 'its memory is full; complete or purge work, or start the node with a larger --max-old-space-size'
      : undefined,
];
