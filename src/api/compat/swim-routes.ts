/** Legacy routes for gossip. They return one node's view, whereas `/v1/nodes` returns the committed state. */
import { z } from 'zod';
import { MEMBERSHIP_MODES, SWIM_PORT } from '../../config/membership.ts';
import type { NodeState } from '../../projections/nodes/node-table.ts';
import { PROBE_INTERVALS } from '../../protocols/swim/core/swim.ts';
import { COUNT } from '../../projections/state-machine/fields.ts';
import { ok } from '../endpoint/endpoint.ts';
import type { ServedNode, ServedSwim } from '../state/served-node.ts';
import { SECONDS } from './responses.ts';
import { seconds, legacyRoute, type LegacyRoute } from './legacy-route.ts';
import { memberCounts, type ObservedNode, observedNodes } from '../admin/swim-raft.ts';
import { CLUSTER } from '../responses/fields.ts';

const ALIVE = COUNT.describe('Nodes that are alive.');
const SUSPECTED = COUNT.describe('Nodes that may be dead.');
const FAILED = COUNT.describe('Nodes that are dead.');

const COMMON_FIELDS = z.object({
  node_id: CLUSTER.node_id,
  swim_started: z.boolean().describe('This node gossips. If not, the answer comes from the log.'),
  message: z.string().optional().describe('Why this node does not gossip.'),
  timestamp: SECONDS.describe('The time of the answer, in seconds since 1970.'),
});

const LegacySwimStatus = COMMON_FIELDS.extend({
  swim_enabled: z.boolean().describe('The mode is `swim` or `hybrid`.'),
  swim_available: z.boolean().describe('This build has SWIM.'),
  membership_mode: z.enum(MEMBERSHIP_MODES).describe('How nodes are watched.'),
  swim: z
    .object({
      members: COUNT.describe('Nodes that are alive, suspected or dead.'),
      alive: ALIVE,
      suspected: SUSPECTED,
      failed: FAILED,
    })
    .describe('The nodes by state.'),
  config: z
    .object({
      bind_port: COUNT.describe('The UDP and TCP port of gossip.'),
      failure_timeout: SECONDS.describe('Seconds after which a probe fails.'),
      suspicion_timeout: SECONDS.describe('The least seconds to refute a suspicion.'),
      ping_interval: SECONDS.describe('Seconds between probes.'),
    })
    .describe('The settings in force.'),
  dropped_packets: z
    .record(z.string(), COUNT)
    .describe('Packets that this node has dropped, by reason.'),
});

/** Maps node states to their legacy names. */
const LEGACY_STATES = {
  alive: 'alive',
  suspect: 'suspected',
  dead: 'failed',
  left: 'left',
} as const satisfies Readonly<Record<NodeState, string>>;

const MEMBER = z.object({
  id: z.string().describe('The name of the node.'),
  state: z.enum(Object.values(LEGACY_STATES)).describe('Its state.'),
  address: z.string().describe('Its best address; empty: it has none.'),
  addresses: z.array(z.string()).readonly().describe('All its addresses, best first.'),
  via: z.string().nullable().describe('The node that relays for it; null: none.'),
  incarnation: COUNT.describe('Rises when the node refutes what was said of it.'),
  since: SECONDS.describe('When its state or incarnation changed, in seconds since 1970.'),
});

const LegacySwimMembers = COMMON_FIELDS.extend({
  members: z.array(MEMBER).describe('The nodes of the fleet, by name.'),
  alive_count: ALIVE,
  suspected_count: SUSPECTED,
  failed_count: FAILED,
});

function commonFieldsOf({ nodeId, swim, clock }: ServedNode): z.output<typeof COMMON_FIELDS> {
  const swim_started = swim.gossip !== undefined;
  const message =
    swim.config.mode === 'http'
      ? 'gossip is off: MEMBERSHIP_MODE is http, or SWIM_ENABLED is false'
      : swim.trouble;
  return { node_id: nodeId, swim_started, message, timestamp: seconds(clock.now()) };
}

function statusOf(node: ServedNode): z.output<typeof LegacySwimStatus> {
  const {
    alive_count: alive,
    suspected_count: suspected,
    failed_count: failed,
  } = memberCounts(observedNodes(node));
  const { config, gossip } = node.swim;
  return {
    ...commonFieldsOf(node),
    swim_enabled: config.mode !== 'http',
    swim_available: true,
    membership_mode: config.mode,
    swim: { members: alive + suspected + failed, alive, suspected, failed },
    config: settingsOf(node.swim),
    dropped_packets: { ...gossip?.dropped },
  };
}

function settingsOf({ port, config }: ServedSwim): z.output<typeof LegacySwimStatus>['config'] {
  const { interval_ms, suspicion_ms } = config.timing;
  return {
    bind_port: port ?? config.port ?? SWIM_PORT,
    failure_timeout: seconds(PROBE_INTERVALS * interval_ms),
    suspicion_timeout: seconds(suspicion_ms),
    ping_interval: seconds(interval_ms),
  };
}

function memberOf({
  node_id,
  addresses,
  via,
  state,
  incarnation,
  state_since,
}: ObservedNode): z.output<typeof MEMBER> {
  const [address = ''] = addresses;
  return {
    id: node_id,
    state: LEGACY_STATES[state],
    address,
    addresses,
    via: via ?? null,
    incarnation,
    since: seconds(state_since),
  };
}

export const SWIM_ROUTES: readonly LegacyRoute[] = [
  legacyRoute({
    method: 'GET',
    path: '/swim/status',
    operation: 'getSwimStatus',
    summary: 'Show the state and the settings of gossip on this node.',
    role: 'reader',
    response: LegacySwimStatus,
    reply: ({ serving: { node } }) => ok(statusOf(node)),
  }),
  legacyRoute({
    method: 'GET',
    path: '/swim/members',
    operation: 'getSwimMembers',
    summary: 'List the nodes of the fleet as this node sees them.',
    role: 'reader',
    response: LegacySwimMembers,
    reply: ({ serving: { node } }) => {
      const seen = observedNodes(node);
      const members = seen.map(memberOf).sort((one, other) => (one.id < other.id ? -1 : 1));
      return ok({ ...commonFieldsOf(node), members, ...memberCounts(seen) });
    },
  }),
];
