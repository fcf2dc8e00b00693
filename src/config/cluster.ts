/**
 * Builds the cluster configuration of a node from its settings, and rejects inconsistent combinations.
 *
 * A node runs in cluster mode if PEERS, JOIN or RAFT_PORT is set, or the mode is etcd. Otherwise it runs standalone.
 * If any cluster address is not a loopback address, nodes must authenticate with the cluster secret or a certificate.
 */
import type { Milliseconds } from '../base/time.ts';
import {
  formatEndpoint,
  isLoopback,
  parseAddress,
  type Target,
} from '../protocols/transport/address.ts';
import { SETTINGS, type SettingValues } from './settings.ts';
import type { SettingError } from './setting.ts';
import { type ConfiguredPeer, hasScheme, RAFT_PORT } from './values.ts';

export interface ClusterConfig {
  readonly host: string;
  /** The Raft port, or 0 to let the operating system choose. */
  readonly port: number;
  readonly advertiseHost: string;
  /** This node's own addresses in PEERS. If empty, the node advertises `advertiseHost` and its port. */
  readonly advertised: readonly string[];
  /** The shared secret. Without a secret or certificates, the cluster is limited to loopback. */
  readonly secret: string | undefined;
  /** The previous secret, which is still accepted during a secret rotation. */
  readonly formerSecret: string | undefined;
  readonly tls: TlsFiles | undefined;
  /** The nodes in PEERS, excluding this node. */
  readonly peers: readonly ConfiguredPeer[];
  /** The websocket addresses of the nodes that PEERS names without an id. */
  readonly seeds: readonly string[];
  /** Whether the public addresses of a peer are dialled before its private ones. */
  readonly preferPublic: boolean;
  /** The initial voters of a new cluster. Unless `saysVoters` is true, the seeds vote as well. */
  readonly voters: readonly string[];
  /** True if P2P_VOTERS is set, or PEERS with all ids. A node with only RAFT_PORT or JOIN has no explicit voters. */
  readonly saysVoters: boolean;
  readonly join: readonly string[];
  /** Timer resolution. Raft timers fire at the next multiple of this value. */
  readonly tickMs: Milliseconds;
  readonly heartbeatMs: Milliseconds;
  /** The minimum election timeout. The maximum is twice this value. */
  readonly electionMs: Milliseconds;
  /** Whether a damaged store may be set aside and copied again from the other nodes, if there are any. */
  readonly repairsFromPeers: boolean;
}

/** Paths of the PEM files for mutual TLS between nodes. */
export interface TlsFiles {
  readonly key: string;
  readonly cert: string;
  readonly ca: string;
}

/** Wildcard addresses. A node can listen on them, but other nodes cannot connect to them. */
const WILDCARDS = ['0.0.0.0', '::'];

/** Returns the cluster configuration, or undefined for a standalone node. */
export function clusterOf(values: SettingValues): ClusterConfig | undefined {
  return isOfCluster(values) ? Object.freeze(membership(values)) : undefined;
}

function isOfCluster({ PEERS, JOIN, RAFT_PORT: port, CONSENSUS_MODE }: SettingValues): boolean {
  return CONSENSUS_MODE === 'etcd' || [PEERS, JOIN, port].some((said) => said !== undefined);
}

function membership(values: SettingValues): ClusterConfig {
  const { JOIN: join = [] } = values;
  return {
    ...ownAddressOf(values),
    secret: values.CLUSTER_SECRET,
    formerSecret: values.CLUSTER_FORMER_SECRET,
    tls: tlsIn(values),
    peers: othersIn(values),
    seeds: seedsIn(values),
    preferPublic: values.PREFER_PUBLIC,
    voters: values.P2P_VOTERS ?? nodeIdsIn(values),
    saysVoters: saysVoters(values),
    join,
    tickMs: values.RAFT_TICK,
    heartbeatMs: values.RAFT_HEARTBEAT,
    electionMs: values.RAFT_ELECTION,
    repairsFromPeers: values.REPAIR_FROM_PEERS,
  };
}

function saysVoters(values: SettingValues): boolean {
  return values.P2P_VOTERS !== undefined || (values.PEERS !== undefined && !hasSeeds(values));
}

function hasSeeds({ PEERS = [] }: SettingValues): boolean {
  return PEERS.some(({ id }) => id === undefined);
}

/** A seed without a scheme is assumed to serve HTTPS if this node does. */
function seedsIn(values: SettingValues): readonly string[] {
  const { PEERS = [] } = values;
  const seeds = PEERS.filter(({ id }) => id === undefined).flatMap(({ addresses, text }) =>
    hasScheme(text) ? addresses : [`${schemeOf(values)}://${text}`],
  );
  const isOwn = (seed: string): boolean =>
    [seed, seed.replace('//localhost:', '//127.0.0.1:')].includes(httpAddressOf(values));
  return [...new Set(seeds)].filter((seed) => !isOwn(seed));
}

function schemeOf({ HTTP_TLS_CERT, HTTP_TLS }: SettingValues): string {
  return HTTP_TLS_CERT === undefined || HTTP_TLS === 'off' ? 'ws' : 'wss';
}

function httpAddressOf(values: SettingValues): string {
  const { HOST, ADVERTISE_HOST = HOST, P2P_PORT } = values;
  return `${schemeOf(values)}://${formatEndpoint(ADVERTISE_HOST, P2P_PORT)}`;
}

/** Reports whether the other nodes reach this one through its HTTP port, as a hosts file or a list of seeds implies. */
function isOverHttp(values: SettingValues): boolean {
  const isImplied = values.HOSTS !== undefined || hasSeeds(values);
  return isImplied && values.P2P_PORT !== 0 && listedIn(values).every(hasScheme);
}

function tlsIn(values: SettingValues): TlsFiles | undefined {
  const { CLUSTER_TLS_KEY: key, CLUSTER_TLS_CERT: cert, CLUSTER_TLS_CA: ca } = values;
  if (key === undefined || cert === undefined || ca === undefined) return undefined;
  return { key, cert, ca };
}

type OwnAddress = Pick<ClusterConfig, 'host' | 'port' | 'advertiseHost' | 'advertised'>;

function ownAddressOf(values: SettingValues): OwnAddress {
  const {
    RAFT_HOST: host,
    RAFT_PORT: port = RAFT_PORT,
    ADVERTISE_HOST: advertiseHost = host,
  } = values;
  return { host, port, advertiseHost, advertised: advertisedIn(values) };
}

/** Returns this node's own addresses in PEERS, unless ADVERTISE_HOST overrides them. */
function advertisedIn(values: SettingValues): readonly string[] {
  if (isListed(values)) return listedIn(values);
  return isOverHttp(values) ? [...new Set([httpAddressOf(values), ...listedIn(values)])] : [];
}

function isListed(values: SettingValues): boolean {
  return values.ADVERTISE_HOST === undefined && listedIn(values).length > 0;
}

function listedIn({ PEERS = [], NODE_ID }: SettingValues): readonly string[] {
  return PEERS.filter(({ id }) => id === NODE_ID).flatMap(({ addresses }) => addresses);
}

/** Returns the nodes of PEERS that have an id, without this node, so that all nodes can share one list. */
function othersIn({ PEERS: peers = [], NODE_ID }: SettingValues): readonly ConfiguredPeer[] {
  return peers.flatMap(({ id, addresses }) =>
    id === undefined || id === NODE_ID ? [] : [{ id, addresses }],
  );
}

function nodeIdsIn(values: SettingValues): readonly string[] {
  return [values.NODE_ID, ...othersIn(values).map(({ id }) => id)];
}

/** Returns the configured node ids and addresses through which a cluster member can be reached. */
export function contactsOf({
  peers,
  seeds,
  join,
}: ClusterConfig): readonly ({ readonly nodeId: string } | { readonly address: string })[] {
  return [
    ...peers.map(({ id }) => ({ nodeId: id })),
    ...[...seeds, ...join].map((address) => ({ address })),
  ];
}

/** Returns an error for each inconsistent combination of cluster settings. */
export function checkClusterSettings(values: SettingValues): readonly SettingError[] {
  return isOfCluster(values)
    ? CHECKS.flatMap((find) => find(values))
    : checkStandaloneVoters(values);
}

/** Rejects other voters on a standalone node, because each voter would found and lead its own cluster. */
function checkStandaloneVoters({
  NODE_ID,
  P2P_VOTERS: voters = [],
}: SettingValues): readonly SettingError[] {
  const others = voters.filter((voter) => voter !== NODE_ID);
  if (others.length === 0) return [];
  const problem = `names ${others.join(', ')}, but not their addresses, so each node would lead a cluster of its own; add the addresses to PEERS, or name a hosts file with --hosts`;
  const peers = others.map((voter) => `${voter}@ADDRESS-OF-${voter}`).join(',');
  return [{ name: 'P2P_VOTERS', problem, example: `QUORATE_PEERS=${peers}` }];
}

const CHECKS: readonly ((values: SettingValues) => readonly SettingError[])[] = [
  checkTlsComplete,
  checkPeerAuthentication,
  checkWebsocketSecret,
  checkAdvertiseHost,
  checkDuplicatePeers,
  checkVotersKnown,
  checkTick,
  checkElectionTimeout,
];

const TLS_NAMES = ['CLUSTER_TLS_KEY', 'CLUSTER_TLS_CERT', 'CLUSTER_TLS_CA'] as const;

function checkTlsComplete(values: SettingValues): readonly SettingError[] {
  const missing = TLS_NAMES.filter((name) => values[name] === undefined);
  if (missing.length === TLS_NAMES.length) return [];
  return missing.map((name) => ({
    name,
    problem:
      'is not set; TLS between nodes needs a key, a certificate and the certificate of the authority',
    example: `QUORATE_${name}=${SETTINGS[name].example}`,
  }));
}

function checkPeerAuthentication(values: SettingValues): readonly SettingError[] {
  const beyond = hostsIn(values).find(({ host }) => !isLoopback(host));
  if (hasPeerCredentials(values) || beyond === undefined) return [];
  return [
    secretNeeded(
      `${beyond.name} ${beyond.host} is not a loopback address, and nodes on other machines must prove that they belong to the cluster`,
    ),
  ];
}

function hasPeerCredentials({ CLUSTER_SECRET, CLUSTER_TLS_KEY }: SettingValues): boolean {
  return CLUSTER_SECRET !== undefined || CLUSTER_TLS_KEY !== undefined;
}

/**
 * Requires a secret for websocket peers. Their TLS ends at the HTTP server or proxy, so no peer certificate is
 * available.
 */
function checkWebsocketSecret(values: SettingValues): readonly SettingError[] {
  const websocket = hostsIn(values).find(({ kind }) => kind === 'websocket');
  const needsProof = values.CLUSTER_TLS_KEY !== undefined && values.CLUSTER_SECRET === undefined;
  if (!needsProof || websocket === undefined) return [];
  return [
    secretNeeded('nodes that connect by websocket show no certificate, so they need a secret'),
  ];
}

function secretNeeded(why: string): SettingError {
  const example = 'QUORATE_CLUSTER_SECRET=a-long-random-text';
  return { name: 'CLUSTER_SECRET', problem: `is not set, but it is needed: ${why}`, example };
}

interface NamedHost {
  /** The source of the host, as shown in error messages. */
  readonly name: string;
  readonly kind: Target['kind'];
  readonly host: string;
}

function hostsIn(values: SettingValues): readonly NamedHost[] {
  return [{ name: 'RAFT_HOST', kind: 'tcp', host: values.RAFT_HOST }, ...peerHostsIn(values)];
}

function peerHostsIn({ PEERS = [], JOIN = [] }: SettingValues): readonly NamedHost[] {
  const peers = PEERS.flatMap(({ addresses }) => addresses);
  return [
    ...targetsOf(peers).map(({ kind, host }) => ({ name: 'a peer at', kind, host })),
    ...targetsOf(JOIN).map(({ kind, host }) => ({ name: 'JOIN', kind, host })),
  ];
}

function targetsOf(addresses: readonly string[]): readonly Target[] {
  return addresses.flatMap((address) => parseAddress(address) ?? []);
}

/**
 * Checks that other nodes can reach the advertised host. An address from PEERS is not checked, because a loopback
 * address there may be a tunnel endpoint.
 */
function checkAdvertiseHost(values: SettingValues): readonly SettingError[] {
  const { RAFT_HOST, ADVERTISE_HOST: host = RAFT_HOST } = values;
  if (isListed(values) || !isUnreachableHost(host, values)) return [];
  const problem = `must be an address at which other nodes reach this one; ${host} is not${unlistedHint(values)}`;
  const example = 'QUORATE_ADVERTISE_HOST=10.0.0.1 QUORATE_RAFT_HOST=0.0.0.0';
  return [{ name: 'ADVERTISE_HOST', problem, example }];
}

function unlistedHint({ HOSTS, NODE_ID, ADVERTISE_HOST }: SettingValues): string {
  if (HOSTS === undefined || ADVERTISE_HOST !== undefined) return '';
  return `, and ${HOSTS.join(', ')} has no address for the NODE_ID ${NODE_ID}`;
}

/** Reports whether `host` is a wildcard, or a loopback address in a cluster that spans several machines. */
function isUnreachableHost(host: string, values: SettingValues): boolean {
  const isAmongMachines = peerHostsIn(values).some((place) => !isLoopback(place.host));
  return WILDCARDS.includes(host) || (isAmongMachines && isLoopback(host));
}

function checkDuplicatePeers({ PEERS = [] }: SettingValues): readonly SettingError[] {
  const ids = PEERS.flatMap(({ id }) => id ?? []);
  const twice = ids.find((id, place) => ids.indexOf(id) < place);
  if (twice === undefined) return [];
  const problem = `names ${twice} more than once; every node has an id of its own`;
  return [{ name: 'PEERS', problem, example: 'QUORATE_PEERS=node-2@10.0.0.2,node-3@10.0.0.3' }];
}

/** Requires an address for every voter, unless a seed may supply it. Otherwise the nodes could found different clusters. */
function checkVotersKnown(values: SettingValues): readonly SettingError[] {
  if (hasSeeds(values)) return [];
  const known = nodeIdsIn(values);
  const { P2P_VOTERS: voters = [] } = values;
  return voters
    .filter((voter) => !known.includes(voter))
    .map((voter) => ({
      name: 'P2P_VOTERS',
      problem: `names ${voter}, which is neither this node nor one of PEERS`,
      example: `QUORATE_PEERS=${voter}@10.0.0.2`,
    }));
}

/** Rejects a tick longer than the heartbeat interval, because heartbeats are sent only on a tick. */
function checkTick({
  RAFT_TICK: tick,
  RAFT_HEARTBEAT: heartbeat,
}: SettingValues): readonly SettingError[] {
  if (tick <= heartbeat) return [];
  const problem = `is ${tick}ms, which is more than RAFT_HEARTBEAT, ${heartbeat}ms; the node sends heartbeats only at a tick`;
  return [{ name: 'RAFT_TICK', problem, example: 'QUORATE_RAFT_TICK=10ms' }];
}

/** The minimum election timeout, in heartbeats. One lost and one late heartbeat must not cause an election. */
const HEARTBEATS_MIN = 3;

function checkElectionTimeout(values: SettingValues): readonly SettingError[] {
  const { RAFT_ELECTION: election, RAFT_HEARTBEAT: heartbeat } = values;
  const least = heartbeat * HEARTBEATS_MIN;
  if (election >= least) return [];
  const problem = `is ${election}ms, which is less than ${HEARTBEATS_MIN} times RAFT_HEARTBEAT, ${heartbeat}ms; one late heartbeat would cause an election`;
  return [{ name: 'RAFT_ELECTION', problem, example: `QUORATE_RAFT_ELECTION=${least}ms` }];
}
