/** Settings for membership and failure detection. */
import type { Milliseconds } from '../base/time.ts';
import { ADDRESSES_MAX } from '../protocols/swim/core/messages.ts';
import type { SwimTiming } from '../protocols/swim/core/swim.ts';
import { parseAddress } from '../protocols/transport/address.ts';
import { setting, type ValuesOf } from './setting.ts';
import {
  count,
  duration,
  flag,
  host,
  parseHost,
  list,
  parsePercent,
  reader,
  shortDuration,
} from './values.ts';
import { parseNodeUrl } from './locations.ts';

/** The default port for gossip. */
export const SWIM_PORT = 7947;
export const MEMBERSHIP_MODES = ['http', 'swim', 'hybrid'] as const;
export type MembershipMode = (typeof MEMBERSHIP_MODES)[number];

const mode = reader(`one of ${MEMBERSHIP_MODES.join(', ')}`, (text) =>
  MEMBERSHIP_MODES.find((each) => each === text.toLowerCase()),
);

const places = list(
  `up to ${ADDRESSES_MAX} hosts like 10.0.0.1, or 10.0.0.1:17947 for a mapped port, between commas`,
  (part) => (parseAddress(part)?.kind === 'tcp' ? part : parseHost(part)),
  { most: ADDRESSES_MAX },
);

const urls = list(
  'nodes like http://10.0.0.1:8770 or localhost:8771, between commas',
  (part) => parseNodeUrl(part)?.origin,
);

/** Parses a fraction such as 0.8, or a percentage such as 80 as in the Python systems that Quorate replaces. */
const share = reader('a share like 0.8, or percent like 80', (text) => {
  const number = Number(text);
  const percent = text.endsWith('%') ? parsePercent(text) : percentOf(number);
  return percent > 0 && percent <= 100 ? percent : undefined;
});

function percentOf(number: number): number {
  return number <= 1 ? number * 100 : number;
}

export const MEMBERSHIP_SETTINGS = {
  P2P_HEARTBEAT_INTERVAL: setting({
    comment: 'How often nodes, agents and workers report; agents and workers get it from the nodes',
    example: '5s',
    fallback: '5s',
    schema: duration(100, 300),
    source: ['P2P_HEARTBEAT_INTERVAL', 'HEARTBEAT_INTERVAL'],
  }),
  PEER_TIMEOUT: setting({
    comment: 'Silence after which a machine counts as dead; at least two heartbeats',
    example: '15s',
    fallback: '15s',
    schema: duration(200, 900),
    source: ['P2P_PEER_TIMEOUT', 'PEER_TIMEOUT'],
  }),
  LOAD_MAX_FOR_NEW_JOBS: setting({
    comment: 'Load above which a machine is overloaded, as a share or in percent',
    example: '0.8',
    fallback: '0.8',
    schema: share,
    source: ['P2P_LOAD_MAX_FOR_NEW_JOBS', 'LOAD_MAX_FOR_NEW_JOBS'],
  }),
  MEMBERSHIP_MODE: setting({
    comment: 'How dead machines are found: http (heartbeats), swim (gossip) or hybrid (both)',
    example: 'hybrid',
    fallback: 'http',
    schema: mode,
    source: ['MEMBERSHIP_MODE'],
  }),
  SWIM_ENABLED: setting({
    comment: 'If off, the mode is http whatever MEMBERSHIP_MODE says',
    example: 'off',
    fallback: 'on',
    schema: flag,
    source: ['SWIM_ENABLED'],
  }),
  SWIM_PORT: setting({
    comment: `UDP and TCP port for gossip; default: ${SWIM_PORT}, or a free port if that is taken`,
    example: String(SWIM_PORT),
    fallback: undefined,
    schema: count(0, 65_535).optional(),
    source: ['SWIM_PORT', 'SWIM_BIND_PORT'],
  }),
  SWIM_HOST: setting({
    comment: 'Listen address for gossip; default: RAFT_HOST in a cluster, otherwise HOST',
    example: '0.0.0.0',
    fallback: undefined,
    schema: host.optional(),
  }),
  SWIM_ADDRESSES: setting({
    comment:
      'Up to four addresses at which gossip reaches this node, best first; default: SWIM_HOST, or the hosts by which other nodes know it',
    example: '100.64.0.1,10.0.0.1',
    fallback: undefined,
    schema: places.optional(),
  }),
  PREFER_PUBLIC: setting({
    comment: 'Whether public addresses are tried before private ones, between nodes and in gossip',
    example: 'on',
    fallback: 'off',
    schema: flag,
    source: ['PREFER_PUBLIC'],
  }),
  RELAY_PEERS: setting({
    comment: 'Nodes that relay gossip to this one, if it can only dial out',
    example: 'http://10.0.0.1:8770,http://10.0.0.2:8770',
    fallback: undefined,
    schema: urls.optional(),
    source: ['RELAY_PEERS'],
  }),
  SWIM_GOSSIP_INTERVAL: setting({
    comment:
      'How often each member of gossip probes another one; a probe fails after two intervals',
    example: '400ms',
    fallback: '400ms',
    schema: shortDuration(50),
    source: ['SWIM_GOSSIP_INTERVAL', 'SWIM_PING_INTERVAL'],
  }),
  SWIM_SUSPICION_TIMEOUT: setting({
    comment:
      'Time for a suspected member to answer, in a fleet of ten; twice that with 100 members; at least three intervals',
    example: '1500ms',
    fallback: '1500ms',
    schema: duration(100, 120),
    source: ['SWIM_SUSPICION_TIMEOUT'],
  }),
};

export interface SwimConfig {
  readonly mode: MembershipMode;
  readonly host: string | undefined;
  readonly port: number | undefined;
  readonly addresses: readonly string[];
  readonly preferPublic: boolean;
  readonly relayPeers: readonly string[];
  readonly timing: SwimTiming;
}

export interface MembershipConfig {
  readonly heartbeatMs: Milliseconds;
  readonly peerTimeoutMs: Milliseconds;
  /** The load, in percent, above which a node gets no new jobs. */
  readonly loadMax: number;
  readonly swim: SwimConfig;
}

/**
 * Builds the membership configuration. Raises the peer timeout to at least two heartbeats, so that one lost heartbeat
 * does not mark a node dead. Migrated fleets often set an interval without a matching timeout.
 */
export function membershipOf(values: ValuesOf<typeof MEMBERSHIP_SETTINGS>): MembershipConfig {
  const heartbeatMs = values.P2P_HEARTBEAT_INTERVAL;
  return Object.freeze({
    heartbeatMs,
    peerTimeoutMs: Math.max(values.PEER_TIMEOUT, 2 * heartbeatMs),
    loadMax: values.LOAD_MAX_FOR_NEW_JOBS,
    swim: swimOf(values),
  });
}

function swimOf(values: ValuesOf<typeof MEMBERSHIP_SETTINGS>): SwimConfig {
  const interval_ms = values.SWIM_GOSSIP_INTERVAL;
  return Object.freeze({
    mode: values.SWIM_ENABLED ? values.MEMBERSHIP_MODE : 'http',
    host: values.SWIM_HOST,
    port: values.SWIM_PORT,
    addresses: values.SWIM_ADDRESSES ?? [],
    preferPublic: values.PREFER_PUBLIC,
    relayPeers: values.RELAY_PEERS ?? [],
    timing: { interval_ms, suspicion_ms: Math.max(values.SWIM_SUSPICION_TIMEOUT, 3 * interval_ms) },
  });
}
