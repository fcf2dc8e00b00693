/**
 * HTTP endpoints that read log entries and their outcomes from any retained index. Entries are returned as JSON, or as
 * the stored bytes for independent audits.
 *
 * With `Accept: application/octet-stream`, each entry has this format:
 *
 * ```
 * [4: frame length][frame as stored][4: outcome length][outcome as stored] …
 * ```
 */
import { z } from 'zod';
import { firstOfPage, PAGE_ENTRIES } from '../../log/format/outcome-page.ts';
import type { GroupRow } from '../../projections/groups/group-table.ts';
import { HISTORY_ID } from '../../projections/state-machine/histories.ts';
import type { Group } from '../../protocols/group/group.ts';
import { criteriaOf, wantsWholeEntries } from '../endpoint/entry-query.ts';
import type { ServedNode } from '../state/served-node.ts';
import { Groups, LogEntry, LogPage, LogRange, LogStats } from '../responses/log.ts';
import { CUT_OFF } from '../state/group-contact.ts';
import { findDivergence } from '../wire/history.ts';
import { catchUpToCursor } from '../stream/entries/cursor-wait.ts';
import { problem, type Problem } from '../wire/problem.ts';
import { content, type Endpoint, JSON_TYPE, ok, type Reply } from '../endpoint/endpoint.ts';
import { isSearch, SEARCH, searchRange } from './log-search.ts';
import {
  bytesOf,
  type EntryEncoder,
  type ScanResult,
  pageTexts,
  scan,
  unrepeatedTextIn,
  wholeTextOf,
} from './entry-lists.ts';
import { COUNT, GROUP_NAME, INDEX, LIMIT, MAIN, WAIT } from '../endpoint/fields.ts';
import { OTHER_GROUPS } from './groups.ts';
import { type ReadRequest, longQuery, notFound, query } from '../endpoint/query.ts';

const ITEMS = Buffer.from('{"items":[');
const COMMA = Buffer.from(',');
const OCTETS = 'application/octet-stream';
/** Entries are immutable, but caches must revalidate them. A restore or a recreated group reuses indexes. */
const REVALIDATED = { 'cache-control': 'no-cache' };

/** Returns the ETag of an entry. It includes the group's incarnation or, for `main`, the number of restores. */
function etagOf({ id, machine }: Group, index: number): string {
  const life = id.id === MAIN ? machine.position.epoch : id.incarnation;
  return life === 0 ? `"${index}"` : `"${life}-${index}"`;
}

const GROUP_QUERY = {
  group: GROUP_NAME.optional().describe(
    'The group whose log to read, such as `job/7`; by default, `main`.',
  ),
};

const RANGE = {
  after: INDEX.default(0).describe('Return entries after this index.'),
  history: HISTORY_ID.optional().describe(
    'The history that `after` is of: the header `Quorate-History` of the answer before.',
  ),
  limit: LIMIT.default(100).describe('The most entries to return.'),
  ...SEARCH,
  wait: WAIT,
};
type Range = ReadRequest<{ readonly group?: z.ZodString }, typeof RANGE>;

/** The maximum number of entries that one request reads, unless it is a search. */
const SCANNED_MAX = 10_000;

async function entries(asked: Range): Promise<Reply> {
  const find = isSearch(asked.query) ? search : list;
  return asked.incoming.headers['accept'] === OCTETS
    ? octets(await find(asked, bytesOf))
    : json(asked, await find(asked, textFormOf(asked)));
}

function textFormOf({ group, query: range, incoming }: Range): EntryEncoder {
  return wantsWholeEntries(range, incoming.headers) ? wholeTextOf : unrepeatedTextIn(group);
}

interface Found extends ScanResult {
  /** Whether trimmed entries might have matched. */
  readonly isTrimmed?: boolean;
}

function list({ group, query: range }: Range, form: EntryEncoder): Promise<Found> {
  const { after, limit } = range;
  const last = Math.min(after + SCANNED_MAX, group.history.stored.last);
  return scan(group, { ...criteriaOf(range), first: after + 1, last, limit }, form);
}

async function search(
  { group, query: range, incoming }: Range,
  form: EntryEncoder,
): Promise<Found> {
  const { first, last, end, isTrimmed } = await searchRange(group, range);
  const asked = { ...criteriaOf(range), first, last, limit: range.limit, gone: incoming.gone() };
  const { entries: found, covered } = await scan(group, asked, form);
  // Timestamps never decrease, so a search that has passed `until` has covered the whole log.
  return { entries: found, covered: covered < last ? covered : Math.max(covered, end), isTrimmed };
}

/** Checks the client's cursor, then long-polls until an entry follows `after` or the wait expires. */
async function waitForCursor(asked: Range): Promise<Problem | undefined> {
  const { serving, group, query: range } = asked;
  const { clock } = serving.node;
  const cursor = { index: range.after, history: range.history };
  const obstacle = await catchUpToCursor({ group, clock, applied: serving.applied(group) }, cursor);
  if (obstacle !== undefined) return obstacle;
  const found = findDivergence(group, cursor);
  if (found !== undefined) {
    const { detail, head: index, ...particulars } = found;
    return problem(
      'diverged',
      `${detail}; read the current state, and continue from its Quorate-Index`,
      { index, ...particulars },
    );
  }
  return waitForEntries(asked);
}

async function waitForEntries({
  serving,
  group,
  query: range,
  incoming,
}: Range): Promise<Problem | undefined> {
  const { after, wait } = range;
  if (wait === 0) return undefined;
  const signal = incoming.gone();
  const waited = await serving.applied(group).waitFor({ index: after + 1, within: wait, signal });
  return waited === 'cut-off' ? CUT_OFF : undefined;
}

function json(
  { group, query: range }: Range,
  { entries: found, covered, isTrimmed }: Found,
): Reply {
  const head = group.machine.position.index;
  const oldest = isSearch(range) ? `,"oldest":${group.history.stored.first}` : '';
  const trimmed = isTrimmed === true ? ',"trimmed":true' : '';
  return listReply(found, `"covered":${covered},"head":${head}${oldest}${trimmed}`);
}

/** Builds the response from the already serialized entries, to avoid parsing and serializing them again. */
function listReply(items: ScanResult['entries'], members: string, headers = {}): Reply {
  const separated = items.flatMap((item) => [COMMA, item]).slice(1);
  return content(Buffer.concat([ITEMS, ...separated, Buffer.from(`],${members}}`)]), {
    'content-type': JSON_TYPE,
    ...headers,
  });
}

function octets({ entries: found, covered }: ScanResult): Reply {
  return content(Buffer.concat(found), {
    'content-type': OCTETS,
    'quorate-covered': String(covered),
  });
}

const ONE = { index: COUNT.describe('The index of the entry.') };

async function entry({ group, params }: ReadRequest<typeof ONE, z.ZodRawShape>): Promise<Reply> {
  const { index } = params;
  const found = await group.history.entry(index);
  if (found === undefined)
    return notFound(`entry ${index} yet`, 'the header Quorate-Index names the newest entry');
  const headers = { ...REVALIDATED, etag: etagOf(group, index) };
  return content(wholeTextOf(found), { 'content-type': JSON_TYPE, ...headers });
}

const PAGE = { page: INDEX.describe('The number of the page, from 0.') };

async function page({ group, params }: ReadRequest<typeof PAGE, z.ZodRawShape>): Promise<Reply> {
  const first = firstOfPage(params.page);
  const texts = await pageTexts(group, first);
  if (texts.length === 0)
    return notFound(`page ${params.page} yet`, 'the header Quorate-Index names the newest entry');
  const complete = texts.length === PAGE_ENTRIES;
  const members = `"page":${params.page},"first":${first},"complete":${complete}`;
  return listReply(texts, members, REVALIDATED);
}

function stats({ group, serving }: ReadRequest<z.ZodRawShape, z.ZodRawShape>): Reply {
  const { index, term, at, skipped, faults } = group.machine.position;
  const { first, last } = serving.node.log.bounds(group.id);
  return ok({
    group: group.id.id,
    oldest: first,
    last,
    applied: index,
    term,
    at,
    unknown_entries: skipped,
    rule_faults: faults,
    digest: group.machine.digest(),
    snapshots: group.snapshotStatus,
  });
}

/** The parameter that names the group, in the path or in the query. */
interface Whose {
  readonly params: { readonly group?: z.ZodString };
  readonly query: Partial<typeof GROUP_QUERY>;
}

/** Defines the four log endpoints for `main` or for a named group. `suffix` makes their operation ids unique. */
function logOf(base: string, whose: Whose, suffix: string): readonly Endpoint[] {
  return [
    {
      ...longQuery({
        path: base,
        operation: `readLog${suffix}`,
        summary:
          'Read entries with their outcomes, after an index. Can search, and wait for new ones.',
        response: LogRange,
        params: whose.params,
        query: { ...RANGE, ...whose.query },
        consistency: 'local',
        problems: ['compacted', 'diverged'],
        arrived: waitForCursor,
        reply: entries,
      }),
      produces: [OCTETS],
    },
    query({
      path: `${base}/stats`,
      operation: `getLogStats${suffix}`,
      summary: 'Get the extent of the log and the digest of its outcomes.',
      response: LogStats,
      params: whose.params,
      query: whose.query,
      consistency: 'local',
      reply: stats,
    }),
    ...entriesOf(base, whose, suffix),
  ];
}

function entriesOf(base: string, whose: Whose, suffix: string): readonly Endpoint[] {
  return [
    longQuery({
      path: `${base}/pages/{page}`,
      operation: `getLogPage${suffix}`,
      summary: 'Get a page of 256 entries.',
      response: LogPage,
      params: { ...whose.params, ...PAGE },
      query: whose.query,
      consistency: 'local',
      problems: ['compacted', 'not-found'],
      reply: page,
    }),
    longQuery({
      path: `${base}/{index}`,
      operation: `getLogEntry${suffix}`,
      summary: 'Get an entry with its outcome.',
      response: LogEntry,
      params: { ...whose.params, ...ONE },
      query: whose.query,
      consistency: 'local',
      problems: ['compacted', 'not-found'],
      reply: entry,
    }),
  ];
}

export const LOG: readonly Endpoint[] = [
  query({
    path: '/v1/groups',
    operation: 'listGroups',
    summary: 'List the groups of this node.',
    response: Groups,
    consistency: 'local',
    reply: ({ serving }) => ok({ items: groupLines(serving.node) }),
  }),
  ...OTHER_GROUPS,
  ...logOf('/v1/log', { params: {}, query: GROUP_QUERY }, ''),
  ...logOf('/v1/groups/{group}/log', { params: { group: GROUP_NAME }, query: {} }, 'OfGroup'),
];

/** Lists the groups of this node. Loaded groups report their live status, and unloaded groups their row in `main`. */
function groupLines(node: ServedNode): readonly object[] {
  const awake = node.groups();
  // Incarnations are unique, even if a group name is reused.
  const incarnations = new Set(awake.map(({ id }) => id.incarnation));
  const resting = rowsOf(node).filter(({ incarnation }) => !incarnations.has(incarnation));
  return [...awake.map(groupLine), ...resting.map(unloadedGroupLine)];
}

function rowsOf({ hosting }: ServedNode): readonly GroupRow[] {
  return hosting === undefined ? [] : hosting.rows();
}

function unloadedGroupLine({ id, incarnation, voters }: GroupRow): object {
  return { group: id, incarnation, state: 'resting', voters };
}

function groupLine(group: Group): object {
  const { engine, role, leader_id, voters, learners } = group.status();
  const { index, term } = group.machine.position;
  const { id, incarnation } = group.id;
  const engineLine = { engine, role, leader_id, voters, learners };
  return { group: id, incarnation, state: 'awake', index, term, ...engineLine };
}
