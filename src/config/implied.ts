/**
 * Derives the settings that follow from hosts files, and from peers that are named by their HTTP address alone. A
 * setting that the operator gave is never replaced. The exception is PEERS, to which the voters of the files are added.
 *
 * Such nodes reach each other through the HTTP port, which is the only port that those lists name. A host with a
 * `raft_port` is reached at that port instead.
 */
import { isIP, isIPv6 } from 'node:net';
import { VOTERS_MAX } from '../protocols/engine.ts';
import { formatEndpoint, isLoopback, parseAddress } from '../protocols/transport/address.ts';
import type { Host, HostsFile } from './hosts-file.ts';
import { type SettingName, SETTINGS, type SettingValues } from './settings.ts';
import type { SettingError } from './setting.ts';
import { findRaw, peek, type SettingSource, sourceOf } from './sources.ts';
import { HTTP_PORT } from './values.ts';

type Sources = readonly SettingSource[];
type Texts = Partial<Record<SettingName, string | undefined>>;

/** Returns the listen settings of a node whose PEERS include an address without an id. */
export function impliedByPeers(given: Sources): SettingSource {
  const seeds = (peek('PEERS', given) ?? []).filter(({ id }) => id === undefined);
  const hosts = seeds.flatMap(({ addresses }) => addresses.flatMap(hostOf));
  if (hosts.length === 0) return sourceOf('PEERS', {});
  const host = hosts.every(isLoopback) ? undefined : wildcardFor(hosts);
  return sourceOf('PEERS', unlessGiven(listenOverHttp(host, given), given));
}

function hostOf(address: string): readonly string[] {
  return [parseAddress(address)?.host].filter((host) => host !== undefined);
}

export function impliedByHosts(files: readonly HostsFile[], given: Sources): SettingSource {
  const path = files.map((file) => file.path).join(', ');
  const misread = files.flatMap(({ faults }) => faults);
  if (misread.length > 0) return { said: new Map(), faults: misread };
  const hosts = merge(files);
  const voters = peek('P2P_VOTERS', given) ?? votersIn(files, hosts);
  const self = ownEntry(hosts, String(peek('NODE_ID', given)));
  // The other machines are agents or learners, which dial the voters.
  const peers = hosts.filter((host) => host === self || voters.includes(host.name));
  const faults = check({ path, peers, voters, given });
  if (faults.length > 0) return { said: new Map(), faults };
  const own = { P2P_VOTERS: voters.join(','), ...ownSettings(self, peers, given) };
  return sourceOf(path, { ...unlessGiven(own, given), PEERS: peersText(peers, given) });
}

/** A node that the files do not list has an entry without addresses. */
function ownEntry(hosts: readonly Host[], name: string): Host {
  return hosts.find((host) => host.name === name) ?? { name };
}

/** Joins the entries of one name. For each field, the first file that has it wins. */
function merge(files: readonly HostsFile[]): readonly Host[] {
  const byName = new Map<string, Host>();
  for (const host of files.flatMap(({ hosts }) => hosts))
    byName.set(host.name, { ...host, ...byName.get(host.name) });
  return [...byName.values()];
}

/** Returns the listed voters, or else the flagged hosts, or else all hosts that do not decline to vote. */
function votersIn(files: readonly HostsFile[], hosts: readonly Host[]): readonly string[] {
  const active = hosts.filter(({ isRetired }) => isRetired !== true);
  const hasFlags = hosts.some(({ isVoter }) => isVoter === true);
  const flagged = active.filter(({ isVoter = !hasFlags }) => isVoter).map(({ name }) => name);
  return files.find(({ voters }) => voters !== undefined)?.voters ?? flagged;
}

interface Selection {
  readonly path: string;
  readonly peers: readonly Host[];
  readonly voters: readonly string[];
  readonly given: Sources;
}

function check({ path, peers, voters, given }: Selection): readonly SettingError[] {
  const problems = [
    ...checkVoterCount(voters),
    ...checkVotersListed(voters, peers, given),
    ...checkSharedAddresses(peers),
  ];
  return problems.map((problem) => ({ name: path, problem, example: '' }));
}

function checkVoterCount({ length }: readonly string[]): readonly string[] {
  if (length > 0 && length <= VOTERS_MAX) return [];
  return [
    `would have ${length} voters, but a cluster has 1 to ${VOTERS_MAX}; mark them with "p2p_voter: true", or name them in P2P_VOTERS`,
  ];
}

/** PEERS may supply the voters that the files lack, and is checked with the other settings. */
function checkVotersListed(
  voters: readonly string[],
  peers: readonly Host[],
  given: Sources,
): readonly string[] {
  if (isGiven('PEERS', given)) return [];
  return voters
    .filter((voter) => !peers.some((host) => host.name === voter && hostsOf(host).length > 0))
    .map((voter) => `has no address for the voter ${voter}; list it with its name and host`);
}

function checkSharedAddresses(peers: readonly Host[]): readonly string[] {
  const places = peers.flatMap((host) =>
    placesOf(host, 'ws')
      .slice(0, 1)
      .map((place) => ({ place, name: host.name })),
  );
  return places.flatMap(({ place, name }, at) =>
    places
      .slice(0, at)
      .filter((earlier) => earlier.place === place)
      .map((earlier) => `gives ${earlier.name} and ${name} the same host and port`),
  );
}

function hostsOf({ host, fallbackHost }: Host): readonly string[] {
  return [...new Set([host, fallbackHost])].filter((each) => each !== undefined);
}

/** Formats the addresses of a host as PEERS takes them. */
function placesOf(entry: Host, scheme: string): readonly string[] {
  const { port = HTTP_PORT, raftPort } = entry;
  return hostsOf(entry)
    .map((host) => formatEndpoint(host, port))
    .map((place) => (raftPort === undefined ? `${scheme}://${place}` : `${place}:${raftPort}`));
}

/** Returns PEERS with the hosts that it does not name. Returns undefined if PEERS is invalid, so that it is reported. */
function peersText(peers: readonly Host[], given: Sources): string | undefined {
  const named = isGiven('PEERS', given) ? peek('PEERS', given) : [];
  if (named === undefined) return undefined;
  const added = peers
    .filter((host) => hostsOf(host).length > 0 && named.every(({ id }) => id !== host.name))
    .map((host) => `${host.name}@${orderedPlacesOf(host, given).join('|')}`);
  return [...added, ...named.map(({ text }) => text)].join(',');
}

/** The fallback is the public address of a host, so PREFER_PUBLIC puts it first. */
function orderedPlacesOf(host: Host, given: Sources): readonly string[] {
  const hasTls = isGiven('HTTP_TLS_CERT', given) && !isGiven('HTTP_TLS', given);
  const places = placesOf(host, hasTls ? 'wss' : 'ws');
  return peek('PREFER_PUBLIC', given) === true ? places.toReversed() : places;
}

function ownSettings(self: Host, peers: readonly Host[], given: Sources): Texts {
  const own = hostsOf(self);
  const host = listenHostFor(own, peers.flatMap(hostsOf));
  const names = own.filter((each) => isIP(each) === 0 && !isLoopback(each));
  const listen =
    self.raftPort === undefined
      ? listenOverHttp(host, given)
      : { HOST: own.find(isLoopback), RAFT_HOST: host, RAFT_PORT: String(self.raftPort) };
  return { ...listen, P2P_PORT: self.port?.toString(), HTTP_NAMES: names.join(',') || undefined };
}

/** A public address is often translated by a router and belongs to no interface, so a node listens on all of them. */
function listenHostFor(own: readonly string[], all: readonly string[]): string | undefined {
  if (!all.every(isLoopback)) return wildcardFor(all);
  return own.map((host) => (host === 'localhost' ? '127.0.0.1' : host))[0];
}

function wildcardFor(hosts: readonly string[]): string {
  return hosts.some((host) => isIPv6(host)) ? '::' : '0.0.0.0';
}

/** Gossip listens on RAFT_HOST, so that follows HOST. Nobody dials the Raft port, so any free one will do. */
function listenOverHttp(host: SettingValues['HOST'] | undefined, given: Sources): Texts {
  const listening = isGiven('HOST', given) ? peek('HOST', given) : host;
  return { HOST: host, RAFT_HOST: listening ?? SETTINGS.HOST.fallback, RAFT_PORT: '0' };
}

function isGiven(name: SettingName, given: Sources): boolean {
  return findRaw(name, given)?.kind !== 'default';
}

function unlessGiven(texts: Texts, given: Sources): Texts {
  const entries = Object.entries(texts) as [SettingName, string | undefined][];
  return Object.fromEntries(entries.filter(([name]) => !isGiven(name, given)));
}
