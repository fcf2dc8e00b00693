/** Schemas for the output and the progress of attempts. Neither enters the log. */
import { z } from 'zod';
import { COUNT, TIME, TOKEN } from '../../projections/state-machine/fields.ts';
import { STATUSES } from '../../projections/work-queue/items/work-table.ts';
import { PROGRESS_ITEMS_MAX, PROGRESS_MESSAGE_MAX } from '../../base/work-progress.ts';
import { WORK_ID } from '../../projections/work-queue/items/work-item.ts';
import { WORK_COLUMNS } from '../../projections/work-queue/items/work-row.ts';

/** The maximum length of the text that a worker sends at a time. */
const TEXT_LENGTH_MAX = 256 * 1024;

const FRACTION = z
  .number()
  .min(0)
  .max(1)
  .nullable()
  .describe('The share of the work that is done, from 0 to 1; null if it is not known.');
const MESSAGE = z.string().max(PROGRESS_MESSAGE_MAX).describe('What the job is doing, for people.');

export const WorkProgress = z
  .object({
    fraction: FRACTION,
    message: MESSAGE,
    at: TIME.describe('When this progress was first reported.'),
  })
  .meta({
    id: 'WorkProgress',
    description: 'What the holder of an item reported last. Left out unless the item is held.',
  });
export type WorkProgress = z.output<typeof WorkProgress>;

export const PROGRESS_REPORT = z.strictObject({
  work_id: WORK_ID,
  token: TOKEN,
  fraction: FRACTION.default(null),
  message: MESSAGE.default(''),
});
export type ProgressReport = z.output<typeof PROGRESS_REPORT>;

export const PROGRESS_REPORTS = z.strictObject({
  items: z.array(PROGRESS_REPORT).max(PROGRESS_ITEMS_MAX).describe('The progress of each item.'),
});

export const ProgressHeard = z
  .object({
    ignored: z
      .array(z.string())
      .describe('The items that this machine does not hold under the given fencing token.'),
  })
  .meta({ id: 'ProgressHeard', description: 'The node received the progress.' });
export type ProgressHeard = z.output<typeof ProgressHeard>;

const OutputPosition = z.object({
  attempt: COUNT.describe('The `attempt` of the next request.'),
  offset: COUNT.describe('The `offset` of the next request.'),
});
export type OutputPosition = z.output<typeof OutputPosition>;

export const WorkOutput = z
  .object({
    work_id: WORK_COLUMNS.work_id,
    status: z.enum(STATUSES).nullable().describe('Null if the item was purged or dropped.'),
    attempts: COUNT.describe('The number of attempts that have begun.'),
    attempt: COUNT.describe('The attempt that the text is of.'),
    node_id: z
      .string()
      .nullable()
      .describe('The machine of that attempt; null if the attempt has not begun.'),
    text: z
      .string()
      .describe(
        'Lines of stdout and stderr. Workers leave only line feeds and tabs as control characters.',
      ),
    skipped: COUNT.describe('The number of bytes that were cut directly before the text.'),
    size: COUNT.describe('The number of bytes of this attempt so far, with those that were cut.'),
    next: OutputPosition.nullable().describe(
      'Where the output goes on, in this attempt or the next; null if the item has ended and nothing follows.',
    ),
  })
  .meta({ id: 'WorkOutput', description: 'A part of the output of an attempt.' });
export type WorkOutput = z.output<typeof WorkOutput>;

export const OutputRead = z.object({
  work_id: WORK_ID,
  added_at: TIME.describe('Tells the item from others that had its id.'),
  token: TOKEN,
  offset: COUNT.describe('The first byte to send.'),
  tail: COUNT.optional().describe('Start this many lines before the end, instead of at `offset`.'),
  wait_ms: COUNT.describe('How long to wait for text while the command runs.'),
});
export type OutputRead = z.output<typeof OutputRead>;

export const OUTPUT_ANSWER = z.strictObject({
  kind: z
    .enum(['output', 'unknown', 'off', 'unreadable'])
    .describe('`unknown`: the worker has no such attempt. `off`: it keeps no output.'),
  text: z.string().max(TEXT_LENGTH_MAX).default('').describe('The output, or else an explanation.'),
  offset: COUNT.default(0).describe('The offset of the text.'),
  size: COUNT.default(0).describe('The number of bytes of the attempt so far.'),
  is_writing: z.boolean().default(false).describe('More output may follow.'),
});
export type OutputAnswer = z.output<typeof OUTPUT_ANSWER>;

export const REQUEST_ID = z.string().max(512).describe('The id of the request for output.');

export const OutputRequests = z
  .object({
    requests: z
      .array(OutputRead.extend({ id: REQUEST_ID }))
      .describe('The requests to answer; empty if none came in time.'),
  })
  .meta({ id: 'OutputRequests', description: 'Requests for the output that a worker keeps.' });
export type OutputRequests = z.output<typeof OutputRequests>;
