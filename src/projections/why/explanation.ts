/** The response that explains why an item waits. `docs/waiting.md` describes each code. */
import { z } from 'zod';
import { STATUSES } from '../work-queue/items/work-table.ts';

export const REASON_CODES = [
  'dependency-failed',
  'dependency-removed',
  'dependency-unfinished',
  'start-time',
  'backoff',
  'queue-paused',
  'no-worker',
  'target-node',
  'excluded-node',
  'work-type',
  'capabilities',
  'gpu-model',
  'gpu-power',
  'too-large',
  'machines-gone',
  'machines-drained',
  'machines-benched',
  'machines-slowed',
  'failed-there',
  'machines-reserved',
  'reserved',
  'machines-busy',
  'unregistered-machines',
  'items-ahead',
  'group-turns',
  'not-claimed',
] as const;
export type ReasonCode = (typeof REASON_CODES)[number];

/** The maximum number of machines that a reason lists. */
export const NAMED_MAX = 20;

export const WaitReason = z
  .object({
    code: z
      .enum(REASON_CODES)
      .describe('The kind of reason, for programs. Later releases may add codes.'),
    detail: z.string().describe('The reason in words.'),
    remedy: z.string().describe('What would let the item start.'),
    count: z
      .int()
      .min(0)
      .optional()
      .describe('The number of machines or items that the reason is about.'),
    machines: z.array(z.string()).optional().describe(`The first ${NAMED_MAX} of these machines.`),
    dependency: z
      .string()
      .optional()
      .describe('The item that is waited for, directly or through others.'),
    until: z
      .number()
      .optional()
      .describe('When the reason ends by itself, in milliseconds since 1970.'),
    suggestion: z
      .string()
      .optional()
      .describe('A known name that is close to the one that the item asks for.'),
  })
  .meta({ id: 'WaitReason', description: 'One reason why an item waits.' });
export type WaitReason = z.output<typeof WaitReason>;

export const WorkExplanation = z
  .object({
    work_id: z.string().describe('The id of the item.'),
    status: z.enum(STATUSES).describe('The status of the item.'),
    summary: z.string().describe('The first reason, or the state of an item that does not wait.'),
    reasons: z
      .array(WaitReason)
      .describe('The reasons, most important first. Empty if the item does not wait.'),
    items_ahead: z
      .int()
      .min(0)
      .nullable()
      .describe(
        'The items that a machine which fits would be granted first. Null unless the item is pending and such a machine is known. In a long queue it is a lower bound: see `is_count_partial`.',
      ),
    is_count_partial: z
      .literal(true)
      .optional()
      .describe('Present if more items may be ahead than were counted.'),
  })
  .meta({ id: 'WorkExplanation', description: 'Why an item of work waits.' });
export type WorkExplanation = z.output<typeof WorkExplanation>;
