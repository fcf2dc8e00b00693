/** Implements `quorate raft …` and `quorate voters …`, which show and control replication. */
import { z } from 'zod';
import { EXIT } from '../terminal/exit.ts';
import type { ConnectionFlags } from '../terminal/declare.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import { formatColumns, formatNumber, formatTime } from '../terminal/layout.ts';
import { parseResponse } from '../terminal/node-address.ts';
import type { Report } from '../terminal/report.ts';
import { withNode, type Service } from '../terminal/connection.ts';
import { describeTrimmed, SNAPSHOT_TAKEN } from '../terminal/erased-history.ts';

const MEMBER = z.object({ id: z.string(), store: z.string(), addresses: z.array(z.string()) });

/** A leader's view of a follower. */
export const PEER = z.object({
  id: z.string(),
  state: z.string(),
  match: z.number(),
  /** The lag in entries. It is unknown for a peer that does not respond. */
  lag: z.number().nullish(),
  last_contact_ms: z.number(),
  recent_active: z.boolean(),
});
export type Peer = z.output<typeof PEER>;

/** The state of a node's log history, and the number of entries missing from its start. */
export const HISTORY = z.object({ state: z.string(), missing: z.number() });

/** The index of the entry that removed the node from the cluster, if it was removed. */
export const REMOVED = z
  .object({ index: z.number() })
  .nullish()
  .transform((removed) => removed ?? undefined);

/** The offset of the node's clock from the voters' clocks. */
const CLOCK = z.object({ offset_ms: z.number(), is_off: z.boolean(), heard: z.number() });

const UNKNOWN_CLOCK: z.output<typeof CLOCK> = { offset_ms: 0, is_off: false, heard: 0 };

const LINK = z.object({ node_id: z.string(), state: z.string(), address: z.string().optional() });

/** The status fields that all groups have. */
const GROUP = z.object({
  node_id: z.string(),
  role: z.string(),
  term: z.number(),
  leader_id: z.string().nullable(),
  commit_index: z.number(),
  applied_index: z.number(),
  last_index: z.number(),
  role_since: z.number().nullable(),
  history: HISTORY,
  last_election: z
    .object({ why: z.string(), term: z.number(), at: z.number(), node_id: z.string().optional() })
    .nullable(),
  voters: z.array(MEMBER),
  outgoing: z.array(MEMBER),
  learners: z.array(MEMBER),
  /** Replication progress of the peers. Empty on a follower. */
  peers: z
    .array(PEER)
    .nullable()
    .transform((peers) => peers ?? []),
  ticks: z.object({ wakes: z.number(), late: z.number(), max_late_ms: z.number() }).nullable(),
});
type GroupStatus = z.output<typeof GROUP>;

/** The status of a group requested by name. */
const NAMED_GROUP = GROUP.extend({ group: z.string(), incarnation: z.number() });

/** The status of `main`, plus node-level fields. */
const RAFT = GROUP.extend({
  removed: REMOVED,
  consensus_mode: z.string(),
  cluster_health: z.string(),
  links: z.array(LINK),
  clock: CLOCK.nullish().transform((clock) => clock ?? UNKNOWN_CLOCK),
});
type Raft = z.output<typeof RAFT>;

export interface StatusOptions extends ConnectionFlags {
  /** The group to show. If undefined, shows `main` and the node's status in the cluster. */
  readonly group?: string;
}

export function raftStatus(invocation: Invocation, options: StatusOptions): Promise<Report> {
  const { group } = options;
  return withNode(invocation, options, (service) =>
    group === undefined ? statusOfNode(service) : statusOfGroup(service, group),
  );
}

async function statusOfNode({ client, call, screen }: Service): Promise<Report> {
  const data = await client.cluster.raft(call);
  const raft = parseResponse(RAFT, data);
  const isWell = raft.leader_id !== null && raft.removed === undefined;
  const exit = isWell ? EXIT.fine : EXIT.finding;
  return { exit, data, lines: [...factsOf(screen, raft), '', ...membersOf(screen, raft)] };
}

async function statusOfGroup({ client, call, screen }: Service, name: string): Promise<Report> {
  const data = await client.cluster.raftOf(name, call);
  const state = parseResponse(NAMED_GROUP, data);
  const exit = state.leader_id === null ? EXIT.finding : EXIT.fine;
  const { node_id: id, role, role_since, term } = state;
  const facts = factLines(screen, [
    ['group', `${screen.paint('bold', state.group)}${formatOrigin(state)}`],
    ['node', `${id}, ${role} since ${formatTime(role_since)}`],
    ['leader', `${formatLeader(screen, state)}, term ${term}`],
    ...commonFacts(state),
  ]);
  return { exit, data, lines: [...facts, '', ...membersOf(screen, state)] };
}

/** Formats the entry that created the group. Returns '' for `main`, which no entry creates. */
function formatOrigin({ incarnation }: z.output<typeof NAMED_GROUP>): string {
  return incarnation === 0 ? '' : `, created by entry ${formatNumber(incarnation)} of main`;
}

type Fact = readonly [label: string, text: string];

function factsOf(screen: Screen, raft: Raft): readonly string[] {
  const { term, consensus_mode: engine } = raft;
  return factLines(screen, [
    ['node', `${screen.paint('bold', raft.node_id)}, ${formatRole(screen, raft)}`],
    ['leader', `${formatLeader(screen, raft)}, term ${term} (${engine})`],
    ['cluster', raft.cluster_health],
    ...commonFacts(raft),
    ['clock', formatClock(screen, raft.clock)],
  ]);
}

function factLines(screen: Screen, facts: readonly Fact[]): readonly string[] {
  return formatColumns(facts.map(([label, text]) => [screen.paint('dim', label), text]));
}

function commonFacts(state: GroupStatus): readonly Fact[] {
  const { commit_index: commit, applied_index: applied, last_index: last } = state;
  return [
    [
      'log',
      `committed ${formatNumber(commit)}, applied ${formatNumber(applied)}, last ${formatNumber(last)}`,
    ],
    ['history', formatHistory(state.history)],
    ['last election', formatElection(state.last_election)],
    ['timer', formatTimer(state.ticks)],
  ];
}

function formatRole(screen: Screen, { role, role_since, removed }: Raft): string {
  if (removed === undefined) return `${role} since ${formatTime(role_since)}`;
  return screen.paint('red', formatRemoval(removed));
}

/** Formats the notice for a removed node, including what the operator should do. */
export function formatRemoval({ index }: { readonly index: number }): string {
  return `removed from the members by entry ${formatNumber(index)}: stop it, or empty its data directory and start it with --join`;
}

const HISTORY_WORDS: Readonly<Record<string, string>> = {
  copying: 'are being copied from other nodes',
  waiting: 'will be copied from other nodes, which do not answer',
  missing: 'are missing, and no member has them',
  trimmed: 'were trimmed',
};

/** Formats the `history` field of `/status`. */
export function formatHistory({ state, missing }: z.output<typeof HISTORY>): string {
  const words = HISTORY_WORDS[state];
  return words === undefined ? state : `entries 1 to ${formatNumber(missing)} ${words}`;
}

function formatLeader(screen: Screen, { leader_id: leader }: GroupStatus): string {
  return leader === null ? screen.paint('red', 'none') : screen.paint('green', leader);
}

function formatElection(election: GroupStatus['last_election']): string {
  if (election === null) return 'none since the start';
  const { node_id: id = 'it', term, at, why } = election;
  return `${id} asked for term ${term} at ${formatTime(at)}: ${why}`;
}

function formatTimer(ticks: GroupStatus['ticks']): string {
  if (ticks === null) return 'none';
  const { wakes, late, max_late_ms: most } = ticks;
  return `${formatNumber(wakes)} wake-ups, ${formatNumber(late)} of them late, ${most} ms at most`;
}

function formatClock(screen: Screen, clock: Raft['clock']): string {
  const { offset_ms: offset, is_off, heard } = clock;
  if (heard === 0) return 'not compared, because no other voter answers';
  const way = offset < 0 ? 'behind' : 'ahead of';
  const words = `${formatNumber(Math.abs(offset))} ms ${way} the median of the voters`;
  return is_off
    ? screen.paint('red', `${words}: correct this clock; until then, other nodes lead`)
    : words;
}

/** A group status with optional links. Links belong to the node, so the status of a named group has none. */
type StatusWithLinks = GroupStatus & Partial<Pick<Raft, 'links'>>;

/** Formats the member table. Replication progress is available only if the queried node is the leader. */
function membersOf(screen: Screen, state: StatusWithLinks): readonly string[] {
  const link = state.links === undefined ? [] : ['LINK'];
  const titles = ['MEMBER', 'PART', 'ADDRESS', ...link, 'MATCH', 'LAG', 'HEARD'];
  const head = titles.map((title) => screen.paint('dim', title));
  const parts = [
    ...state.voters.map((member) => ({ ...member, part: 'voter' })),
    ...state.outgoing.map((member) => ({ ...member, part: 'leaving' })),
    ...state.learners.map((member) => ({ ...member, part: 'learner' })),
  ];
  const rows = parts.map(({ id, part, addresses }) => [
    id,
    part,
    addresses.join(' '),
    ...formatLink(state, id),
    ...formatProgress(state, id),
  ]);
  const ways = titles.map((title) => (NUMBERS.has(title) ? 'right' : 'left'));
  return formatColumns([head, ...rows], ways);
}

const NUMBERS = new Set(['MATCH', 'LAG', 'HEARD']);

function formatLink({ links, node_id }: StatusWithLinks, id: string): readonly string[] {
  if (links === undefined) return [];
  if (id === node_id) return ['itself'];
  return [links.filter((link) => link.node_id === id).map(({ state }) => state)[0] ?? 'none'];
}

function formatProgress(state: GroupStatus, id: string): readonly string[] {
  const { peers, last_index, role, node_id } = state;
  if (role === 'leader' && id === node_id) return [formatNumber(last_index), '0', '-'];
  const known = peers.filter((peer) => peer.id === id).map(formatPeer);
  return known[0] ?? ['-', '-', '-'];
}

export function formatPeer({ match, lag, last_contact_ms: silence }: Peer): readonly string[] {
  return [
    formatNumber(match),
    typeof lag === 'number' ? formatNumber(lag) : '-',
    `${formatNumber(silence)} ms ago`,
  ];
}

/** The response to a leadership transfer or a membership change. */
const LEADERSHIP = z.object({
  leader_id: z.string().optional(),
  voters: z.array(z.string()),
  learners: z.array(z.string()),
});

export interface TransferOptions extends ConnectionFlags {
  /** The new leader. Default: the most up-to-date voter. */
  readonly to?: string;
}

export function raftTransfer(
  invocation: Invocation,
  { to, ...asking }: TransferOptions,
): Promise<Report> {
  return withNode(invocation, asking, async ({ client, call }) => {
    const data = await client.cluster.transfer(to, call);
    const { leader_id: leader } = parseResponse(LEADERSHIP, data);
    const next = leader === undefined ? 'the new leader is not known yet' : `${leader} leads`;
    return { exit: EXIT.fine, data, lines: [`leadership was handed over; ${next}`] };
  });
}

export function raftSnapshot(invocation: Invocation, asking: ConnectionFlags): Promise<Report> {
  return withNode(invocation, asking, async ({ client, call }) => {
    const data = await client.cluster.snapshot(call);
    const { index, erased } = parseResponse(SNAPSHOT_TAKEN, data);
    return {
      exit: EXIT.fine,
      data,
      lines: [`a snapshot of entry ${formatNumber(index)} was taken`, ...describeTrimmed(erased)],
    };
  });
}

export function showVoters(invocation: Invocation, asking: ConnectionFlags): Promise<Report> {
  return withNode(invocation, asking, async ({ client, call, screen }) => {
    const raft = parseResponse(RAFT, await client.cluster.raft(call));
    const { voters, outgoing, learners } = raft;
    const data = { voters, outgoing, learners };
    return { exit: EXIT.fine, data, lines: membersOf(screen, raft) };
  });
}

export interface VotersOptions extends ConnectionFlags {
  readonly voters: readonly string[];
  /** The new learners. Default: the current learners, except those that become voters. */
  readonly learners?: readonly string[];
}

export function setVoters(
  invocation: Invocation,
  { voters, learners, ...asking }: VotersOptions,
): Promise<Report> {
  const members = { voters, ...(learners && { learners }) };
  return withNode(invocation, asking, async ({ client, call }) => {
    const data = await client.cluster.setVoters(members, call);
    const state = parseResponse(LEADERSHIP, data);
    const lines = formatColumns([
      ['voters', state.voters.join(', ')],
      ['learners', state.learners.join(', ') || 'none'],
    ]);
    return { exit: EXIT.fine, data, lines };
  });
}
