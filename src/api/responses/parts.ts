/**
 * Building blocks shared by the response schemas. The schemas in this folder define the API's responses. OpenAPI, the
 * documentation page and the client's types are derived from them, and tests validate real responses against them.
 *
 * Each schema has a type of the same name, such as `WorkItem`. A type-only import adds nothing from this folder to a
 * bundle.
 */
import { z } from 'zod';
import { INDEX, OBJECT, TOKEN } from '../../projections/state-machine/fields.ts';
import { PROBLEMS, type ProblemCode } from '../wire/problem.ts';
import { ENTRY } from './fields.ts';

/** The log position of a page. `withPagePosition` fills it in for each endpoint whose response has these fields. */
export const PAGE_POSITION = {
  index: INDEX.describe(
    'The page includes every change up to this entry. Pass it as `after` to follow later changes.',
  ),
  history: z
    .string()
    .optional()
    .describe('The history that `index` belongs to. Left out until the node belongs to a cluster.'),
};

/** Returns the schema for one page of a list. */
export function pageOf<Item extends z.ZodType>(item: Item) {
  return z.object({
    ...PAGE_POSITION,
    items: z.array(item).describe('The items of this page, in order.'),
    cursor: z.string().nullable().describe('Pass it on for the next page; null: this is the last.'),
  });
}

const CODES = Object.keys(PROBLEMS) as [ProblemCode, ...ProblemCode[]];

const Fault = z.object({
  pointer: z.string().describe('A JSON pointer into the body, or /query/…, /path/…, /headers/….'),
  code: z.string().describe('The kind of fault.'),
  detail: z.string().describe('The rule that the value breaks.'),
  value: z
    .unknown()
    .optional()
    .describe('What was sent there, unless it is an object, a list or a secret. Long text is cut.'),
});

export const Problem = z
  .looseObject({
    type: z.string().describe('A URN that names the kind of problem.'),
    title: z.string().describe('The kind of problem in words.'),
    status: z.int().describe('The HTTP status.'),
    code: z.enum(CODES).describe('The kind of problem, for programs.'),
    detail: z.string().describe('The cause, and the remedy where there is one.'),
    instance: z.string().optional().describe('The path of the request.'),
    index: INDEX.optional().describe('The entry that the refusal is about, or was decided at.'),
    leader_id: z.string().optional().describe('The node id of the leader, if one is known.'),
    retry_after_seconds: z.number().optional().describe('Seconds to wait before the next attempt.'),
    errors: z.array(Fault).optional().describe('Each fault of the request.'),
  })
  .meta({
    id: 'Problem',
    description:
      'A refusal (RFC 9457). More members tell its particulars, such as `holder`, `token` or `limit`.',
  });
export type Problem = z.output<typeof Problem>;

export const Fact = z
  .looseObject({ type: z.string().describe('What became true, such as `work_claimed`.') })
  .meta({
    id: 'Fact',
    description: 'A change that an entry made; its other members depend on its type.',
  });
export type Fact = z.output<typeof Fact>;

export const Written = z
  .object({
    index: ENTRY.index,
    term: ENTRY.term,
    outcome: z
      .enum(['applied', 'replayed'])
      .describe('`replayed`: this session had applied the command before.'),
    facts: z.array(Fact).describe('The changes, in order.'),
    results: z
      .array(z.looseObject({}))
      .optional()
      .describe('One result for each item, for commands over several items.'),
    of: INDEX.optional().describe('The entry that applied the command first, if it was replayed.'),
    token: TOKEN.optional(),
    dry_run: z.literal(true).optional().describe('Decided, but not written.'),
  })
  .meta({ id: 'Written', description: 'The outcome of a command.' });
export type Written = z.output<typeof Written>;

/** Returns the response schema for a batch command, given the schema of one item's result. */
export function writtenWith<Result extends z.ZodType>(result: Result) {
  return Written.extend({ results: z.array(result).describe('One result for each item.') });
}

/** The result of a rejected item in a batch. */
export const ItemRefusal = z
  .object({
    work_id: z.string().describe('The id of the item.'),
    ok: z.literal(false).describe('The item was refused.'),
    code: z.string().describe('The code of the problem.'),
    detail: z.string().describe('The cause.'),
    about: OBJECT.optional().describe('The particulars, such as `holder` or `limit`.'),
  })
  .meta({
    id: 'ItemRefusal',
    description: 'One item of a batch was refused; the others were not affected.',
  });
export type ItemRefusal = z.output<typeof ItemRefusal>;
