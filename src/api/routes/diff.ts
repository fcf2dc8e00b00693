/** The HTTP endpoint that lists the rows which differ between two states of a group. */
import { z } from 'zod';
import { COMPARED_TABLES } from '../../projections/history/difference.ts';
import { content, JSON_TYPE, type Reply } from '../endpoint/endpoint.ts';
import { cursorOf, GROUP_NAME, INDEX, READ } from '../endpoint/fields.ts';
import { LIST } from '../endpoint/list.ts';
import type { PastEndpoint } from '../endpoint/past.ts';
import {
  assertNotLater,
  awaitView,
  indexOf,
  type Instant,
  invalid,
  PAST_PROBLEMS,
  type PastSource,
  instantOf,
  type PastHandler,
  serveAtNode,
} from '../endpoint/past-source.ts';
import { combineParts, readPart } from '../endpoint/request.ts';
import { PAST_TIME, TIME_FORMS } from '../endpoint/time-field.ts';
import type { Comparison } from '../past/view-driver.ts';
import { type DifferencePage, PastError } from '../past/view-port.ts';
import { Diff } from '../responses/diff.ts';

const QUERY = z.strictObject({
  ...READ,
  ...LIST,
  group: GROUP_NAME.optional().describe('The group; by default, `main`.'),
  from: INDEX.optional().describe('The first state is the one after this entry.'),
  from_time: PAST_TIME.optional().describe(`Instead of \`from\`: ${TIME_FORMS}.`),
  to: INDEX.optional().describe('The second state; by default, the newest.'),
  to_time: PAST_TIME.optional().describe('Instead of `to`: a time, like `from_time`.'),
  table: z.enum(COMPARED_TABLES).optional().describe('Only rows of this table.'),
});
type Asked = z.output<typeof QUERY>;

/** A cursor names both indices, so that further pages do not depend on entries that arrive meanwhile. */
const PAGE_CURSOR = z.tuple([z.int().min(0), z.int().min(0), z.int().min(0)]);

interface Wanted {
  readonly from: Instant;
  readonly to: Instant;
  readonly offset: number;
}

function wantedBy(source: PastSource, asked: Asked): Wanted {
  if (asked.cursor !== undefined) return wantedByCursor(asked.cursor);
  const from = instantOf(source, 'from', asked.from, asked.from_time);
  if ((from.index ?? from.time) === undefined)
    throw invalid('from', { code: 'missing', detail: 'it is missing; send from or from_time' });
  return { from, to: instantOf(source, 'to', asked.to, asked.to_time), offset: 0 };
}

function wantedByCursor(cursor: unknown): Wanted {
  const parsed = PAGE_CURSOR.safeParse(cursor);
  const detail = 'not a cursor of this route; pass on the cursor of the previous page unchanged';
  if (!parsed.success) throw invalid('cursor', { code: 'invalid-format', detail });
  const [from, to, offset] = parsed.data;
  return {
    from: { name: 'from', index: from, time: undefined },
    to: { name: 'to', index: to, time: undefined },
    offset,
  };
}

const diff: PastHandler = async (source, incoming) => {
  const request = combineParts({ query: readPart('query', QUERY, incoming) });
  if (request.kind === 'problem') throw new PastError(request.problem);
  const { query: asked } = request.values;
  const { from, to, offset } = wantedBy(source, asked);
  const { log, headers } = await source.open(asked, [from, to]);
  const indices = [await indexOf(source, log, from), await indexOf(source, log, to)] as const;
  return awaitView(source, { log, incoming, timeout: asked.timeout }, async (driver, errand) => {
    const compared = await driver.compare(errand, ...indices);
    await assertNotLater(log, compared.from, from);
    await assertNotLater(log, compared.to, to);
    const page = await driver.differences({ table: asked.table, offset, limit: asked.limit });
    return replyOf(compared, { ...page, offset }, headers);
  });
};

function replyOf(
  { from, to }: Comparison,
  { counts, items, hasMore, offset }: DifferencePage & { readonly offset: number },
  headers: Reply['headers'],
): Reply {
  const rest = JSON.stringify({
    from: { index: from.index, at: from.at },
    to: { index: to.index, at: to.at },
    counts,
    cursor: cursorOf(hasMore ? [from.index, to.index, offset + items.length] : undefined),
  });
  return content(`${rest.slice(0, -1)},"items":[${items.join(',')}]}`, {
    'content-type': JSON_TYPE,
    'quorate-index': String(to.index),
    ...headers,
  });
}

export const DIFF: PastEndpoint = {
  method: 'GET',
  path: '/v1/diff',
  operation: 'getDiff',
  summary: 'List the rows that differ between two states of a group.',
  role: 'reader',
  query: QUERY,
  response: Diff,
  problems: ['behind', 'no-leader', 'unknown-group', ...PAST_PROBLEMS],
  reply: (serving, incoming) => serveAtNode(diff, serving, incoming),
  past: diff,
};
