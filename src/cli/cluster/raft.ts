/** `quorate raft …` and `quorate voters …`: the state of replication, and the commands that control it. */
import { z } from 'zod';
import { EXIT } from '../terminal/exit.ts';
import type { Asking } from '../terminal/declare.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import { columns, grouped, moment } from '../terminal/layout.ts';
import { understood } from '../terminal/node-address.ts';
import type { Report } from '../terminal/report.ts';
import { askNode, type Service } from '../terminal/connection.ts';

const MEMBER = z.object({ id: z.string(), store: z.string(), addresses: z.array(z.string()) });

/** A leader's view of a follower. */
export const PEER = z.object({
  id: z.string(),
  state: z.string(),
  match: z.number(),
  /** Of one that does not answer nobody knows it. */
  lag: z.number().nullish(),
  last_contact_ms: z.number(),
  recent_active: z.boolean(),
});
export type Peer = z.output<typeof PEER>;

/** How much of the log a node holds. */
export const HISTORY = z.object({ state: z.string(), missing: z.number() });

/** Of a node that was taken out of the members: by which entry. */
export const REMOVED = z
  .object({ index: z.number() })
  .nullish()
  .transform((removed) => removed ?? undefined);

/** The node's own clock beside those of the voters. */
const CLOCK = z.object({ offset_ms: z.number(), is_off: z.boolean(), heard: z.number() });

const UNHEARD: z.output<typeof CLOCK> = { offset_ms: 0, is_off: false, heard: 0 };

const LINK = z.object({ node_id: z.string(), state: z.string(), address: z.string().optional() });

/** What is said of any group. */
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
  /** Of a follower, nothing. */
  peers: z
    .array(PEER)
    .nullable()
    .transform((peers) => peers ?? []),
  ticks: z.object({ wakes: z.number(), late: z.number(), max_late_ms: z.number() }).nullable(),
});
type GroupStatus = z.output<typeof GROUP>;

/** Of a group that was asked for by its name. */
const NAMED_GROUP = GROUP.extend({ group: z.string(), incarnation: z.number() });

/** Of `main`, and of the node itself. */
const RAFT = GROUP.extend({
  removed: REMOVED,
  consensus_mode: z.string(),
  cluster_health: z.string(),
  links: z.array(LINK),
  clock: CLOCK.nullish().transform((clock) => clock ?? UNHEARD),
});
type Raft = z.output<typeof RAFT>;

export interface StatusOptions extends Asking {
  /** Undefined: `main`, and how the node stands among the others. */
  readonly group?: string;
}

export function raftStatus(invocation: Invocation, options: StatusOptions): Promise<Report> {
  const { group } = options;
  return askNode(invocation, options, (service) =>
    group === undefined ? statusOfNode(service) : statusOfGroup(service, group),
  );
}

async function statusOfNode({ client, call, screen }: Service): Promise<Report> {
  const data = await client.cluster.raft(call);
  const raft = understood(RAFT, data);
  const isWell = raft.leader_id !== null && raft.removed === undefined;
  const exit = isWell ? EXIT.fine : EXIT.finding;
  return { exit, data, lines: [...factsOf(screen, raft), '', ...membersOf(screen, raft)] };
}

async function statusOfGroup({ client, call, screen }: Service, name: string): Promise<Report> {
  const data = await client.cluster.raftOf(name, call);
  const state = understood(NAMED_GROUP, data);
  const exit = state.leader_id === null ? EXIT.finding : EXIT.fine;
  const { node_id: id, role, role_since, term } = state;
  const facts = factLines(screen, [
    ['group', `${screen.paint('bold', state.group)}${originWords(state)}`],
    ['node', `${id}, ${role} since ${moment(role_since)}`],
    ['leader', `${leaderWords(screen, state)}, term ${term}`],
    ...commonFacts(state),
  ]);
  return { exit, data, lines: [...facts, '', ...membersOf(screen, state)] };
}

/** `main` is there from the beginning. */
function originWords({ incarnation }: z.output<typeof NAMED_GROUP>): string {
  return incarnation === 0 ? '' : `, created by entry ${grouped(incarnation)} of main`;
}

type Fact = readonly [label: string, text: string];

function factsOf(screen: Screen, raft: Raft): readonly string[] {
  const { term, consensus_mode: engine } = raft;
  return factLines(screen, [
    ['node', `${screen.paint('bold', raft.node_id)}, ${roleWords(screen, raft)}`],
    ['leader', `${leaderWords(screen, raft)}, term ${term} (${engine})`],
    ['cluster', raft.cluster_health],
    ...commonFacts(raft),
    ['clock', clockWords(screen, raft.clock)],
  ]);
}

function factLines(screen: Screen, facts: readonly Fact[]): readonly string[] {
  return columns(facts.map(([label, text]) => [screen.paint('dim', label), text]));
}

function commonFacts(state: GroupStatus): readonly Fact[] {
  const { commit_index: commit, applied_index: applied, last_index: last } = state;
  return [
    ['log', `committed ${grouped(commit)}, applied ${grouped(applied)}, last ${grouped(last)}`],
    ['history', historyWords(state.history)],
    ['last election', electionWords(state.last_election)],
    ['timer', timerWords(state.ticks)],
  ];
}

function roleWords(screen: Screen, { role, role_since, removed }: Raft): string {
  if (removed === undefined) return `${role} since ${moment(role_since)}`;
  return screen.paint('red', removalWords(removed));
}

/** Whoever reads this can do something about it. */
export function removalWords({ index }: { readonly index: number }): string {
  return `removed from the members by entry ${grouped(index)}: stop it, or empty its data directory and start it with --join`;
}

const HISTORY_WORDS: Readonly<Record<string, string>> = {
  copying: 'are being copied from other nodes',
  waiting: 'will be copied from other nodes, which do not answer',
  missing: 'are missing, and no member has them',
  trimmed: 'were trimmed',
};

/** @param history as `/status` shows it */
export function historyWords({ state, missing }: z.output<typeof HISTORY>): string {
  const words = HISTORY_WORDS[state];
  return words === undefined ? state : `entries 1 to ${grouped(missing)} ${words}`;
}

function leaderWords(screen: Screen, { leader_id: leader }: GroupStatus): string {
  return leader === null ? screen.paint('red', 'none') : screen.paint('green', leader);
}

function electionWords(election: GroupStatus['last_election']): string {
  if (election === null) return 'none since the start';
  const { node_id: id = 'it', term, at, why } = election;
  return `${id} asked for term ${term} at ${moment(at)}: ${why}`;
}

function timerWords(ticks: GroupStatus['ticks']): string {
  if (ticks === null) return 'none';
  const { wakes, late, max_late_ms: most } = ticks;
  return `${grouped(wakes)} wake-ups, ${grouped(late)} of them late, ${most} ms at most`;
}

function clockWords(screen: Screen, clock: Raft['clock']): string {
  const { offset_ms: offset, is_off, heard } = clock;
  if (heard === 0) return 'not compared, because no other voter answers';
  const way = offset < 0 ? 'behind' : 'ahead of';
  const words = `${grouped(Math.abs(offset))} ms ${way} the median of the voters`;
  return is_off
    ? screen.paint('red', `${words}: correct this clock; until then, other nodes lead`)
    : words;
}

/** Links are the node's: where only a group was asked for, they are not said. */
type Shown = GroupStatus & Partial<Pick<Raft, 'links'>>;

/** Everybody who takes part; how far they are is known where the leader is asked. */
function membersOf(screen: Screen, state: Shown): readonly string[] {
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
    ...linkWords(state, id),
    ...progressWords(state, id),
  ]);
  const ways = titles.map((title) => (NUMBERS.has(title) ? 'right' : 'left'));
  return columns([head, ...rows], ways);
}

const NUMBERS = new Set(['MATCH', 'LAG', 'HEARD']);

function linkWords({ links, node_id }: Shown, id: string): readonly string[] {
  if (links === undefined) return [];
  if (id === node_id) return ['itself'];
  return [links.filter((link) => link.node_id === id).map(({ state }) => state)[0] ?? 'none'];
}

function progressWords(state: GroupStatus, id: string): readonly string[] {
  const { peers, last_index, role, node_id } = state;
  if (role === 'leader' && id === node_id) return [grouped(last_index), '0', '-'];
  const known = peers.filter((peer) => peer.id === id).map(wordsOfPeer);
  return known[0] ?? ['-', '-', '-'];
}

export function wordsOfPeer({ match, lag, last_contact_ms: silence }: Peer): readonly string[] {
  return [
    grouped(match),
    typeof lag === 'number' ? grouped(lag) : '-',
    `${grouped(silence)} ms ago`,
  ];
}

/** What a change led to. */
const LEADERSHIP = z.object({
  leader_id: z.string().optional(),
  voters: z.array(z.string()),
  learners: z.array(z.string()),
});

export interface TransferOptions extends Asking {
  /** Undefined: the voter that is furthest. */
  readonly to?: string;
}

export function raftTransfer(
  invocation: Invocation,
  { to, ...asking }: TransferOptions,
): Promise<Report> {
  return askNode(invocation, asking, async ({ client, call }) => {
    const data = await client.cluster.transfer(to, call);
    const { leader_id: leader } = understood(LEADERSHIP, data);
    const next = leader === undefined ? 'the new leader is not known yet' : `${leader} leads`;
    return { exit: EXIT.fine, data, lines: [`leadership was handed over; ${next}`] };
  });
}

export function raftSnapshot(invocation: Invocation, asking: Asking): Promise<Report> {
  return askNode(invocation, asking, async ({ client, call }) => {
    const data = await client.cluster.snapshot(call);
    const { index } = understood(z.object({ index: z.number() }), data);
    return { exit: EXIT.fine, data, lines: [`a snapshot of entry ${grouped(index)} was taken`] };
  });
}

export function votersShown(invocation: Invocation, asking: Asking): Promise<Report> {
  return askNode(invocation, asking, async ({ client, call, screen }) => {
    const raft = understood(RAFT, await client.cluster.raft(call));
    const { voters, outgoing, learners } = raft;
    const data = { voters, outgoing, learners };
    return { exit: EXIT.fine, data, lines: membersOf(screen, raft) };
  });
}

export interface VotersOptions extends Asking {
  readonly voters: readonly string[];
  /** Undefined: those who are, except who is to vote. */
  readonly learners?: readonly string[];
}

export function votersSet(
  invocation: Invocation,
  { voters, learners, ...asking }: VotersOptions,
): Promise<Report> {
  const members = { voters, ...(learners && { learners }) };
  return askNode(invocation, asking, async ({ client, call }) => {
    const data = await client.cluster.setVoters(members, call);
    const state = understood(LEADERSHIP, data);
    const lines = columns([
      ['voters', state.voters.join(', ')],
      ['learners', state.learners.join(', ') || 'none'],
    ]);
    return { exit: EXIT.fine, data, lines };
  });
}
