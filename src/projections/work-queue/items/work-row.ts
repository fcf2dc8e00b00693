/**
 * The columns of a work item. The table, the facts, the responses and `work-row.generated.ts` are derived from them.
 *
 * To add a field, declare it in `WORK_ITEM` and `LATER_FIELDS`, append its column here, and run
 * `npx tsx tools/make-work-row.ts`.
 */
import { z } from 'zod';
import { STATUSES } from '../../../base/work-statuses.ts';
import { CHANGED_INDEX, COUNT, INDEX, TIME, timeWhen, TOKEN } from '../../state-machine/fields.ts';
import {
  JSON_OBJECT,
  type LaterField,
  ON_DEPENDENCY_FAILURE,
  REQUIREMENTS_FIELDS,
  WORK_ITEM,
} from './work-item.ts';

type Fields = Readonly<Record<string, z.ZodType>>;

/** Declares another form of the object `source`. A field without a description keeps the one that it has there. */
export function describeLike<Shape extends Fields>(source: Fields, shape: Shape): Shape {
  const fields = Object.entries(shape).map(([name, field]) => {
    const text = source[name]?.description;
    return [name, text === undefined || field.description ? field : field.describe(text)];
  });
  return Object.fromEntries(fields) as Shape;
}

/** Rows and facts share their lists, so the type is read-only. */
export const IDS: z.ZodType<readonly string[]> = z.array(z.string());

export const STORED_REQUIREMENTS = z.object(
  describeLike(REQUIREMENTS_FIELDS.shape, {
    capabilities: z.array(z.string()),
    gpu_models: z.array(z.string()),
    min_gpu_power_milli: COUNT,
    min_gpus: COUNT,
    min_gpu_milli: COUNT,
    cpu_milli: COUNT,
    memory_mib: COUNT,
  }),
);

/** The columns lack the limits of `WORK_ITEM`, which hold only for input: rules add to `excluded_nodes`, for example. */
export const WORK_COLUMNS = describeLike(WORK_ITEM.shape, {
  work_id: z.string(),
  work_type: z.string(),
  queue: z.string(),
  status: z.enum(STATUSES).describe('The status of the item.'),
  priority: z.int(),
  config: JSON_OBJECT,
  requires: STORED_REQUIREMENTS,
  excluded_nodes: IDS,
  target_node: z.string().nullable(),
  unique_key: z.string().nullable(),
  group_key: z.string().nullable(),
  depends_on: IDS,
  waiting_on: IDS.describe('The items of `depends_on` that this item still waits for.'),
  dependents: COUNT.describe('The number of items that have ever waited for this one.'),
  max_attempts: COUNT,
  attempts: COUNT.describe('The number of attempts so far.'),
  timeout_seconds: COUNT,
  not_before: TIME.nullable(),
  added_index: INDEX.describe('The entry that added the item.'),
  added_at: timeWhen('the item was added'),
  position: COUNT.describe('The position of the item in the batch that added it, from 0.'),
  shape: z
    .string()
    .describe('The eligibility fields. Empty once ended, and since rules version 2.'),
  claimed_by: z
    .string()
    .nullable()
    .describe('The node that holds the item, or held it at its end.'),
  token: TOKEN.nullable().describe('The fencing token of the claim of `claimed_by`.'),
  claim_count: COUNT.describe('How often the item was claimed.'),
  claimed_at: TIME.nullable().describe('When the item was claimed, in milliseconds since 1970.'),
  // Null in the row of a held item that was only reported as running. Its view has `claimed_at` instead.
  started_at: TIME.nullable().describe('When the attempt started, in milliseconds since 1970.'),
  deadline_at: TIME.nullable().describe('When the lease ends, in milliseconds since 1970.'),
  lease_ms: COUNT.nullable().describe('The length of the lease in milliseconds.'),
  directive: z
    .enum(['none', 'cancel', 'drain'])
    .describe('What the holder is to do: `cancel` stops the work, `drain` takes nothing new.'),
  ended_at: TIME.nullable().describe('When the item ended, in milliseconds since 1970.'),
  result: JSON_OBJECT.nullable().describe('The result, as the worker gave it.'),
  error: z.string().nullable().describe('The reason of the last failure, expiry or cancellation.'),
  changed_index: CHANGED_INDEX,
  on_dependency_failure: z.enum(ON_DEPENDENCY_FAILURE),
});

/** A row that is not in the table yet, and so may be changed. */
export type Draft = z.output<z.ZodObject<typeof WORK_COLUMNS>>;
export interface WorkRow extends Readonly<Draft> {}

/** The fields of a claim, for facts and responses in which they are never null. */
export const CLAIM_FIELDS = describeLike(WORK_COLUMNS, {
  work_id: WORK_COLUMNS.work_id,
  node_id: z.string().describe('The node that holds the item.'),
  token: TOKEN,
  lease_ms: COUNT,
  deadline_at: TIME,
});

export const RequirementsView = STORED_REQUIREMENTS.omit({ min_gpu_power_milli: true })
  .extend(describeLike(REQUIREMENTS_FIELDS.shape, { min_gpu_power: z.number() }))
  .meta({ id: 'Requirements', description: 'The least a node must have to claim the item.' });

/** An item as returned to callers, with GPU power as a fraction and the remaining time of its claim. */
export interface WorkView
  extends
    Omit<WorkRow, 'requires' | 'shape' | 'deadline_at' | LaterField>,
    Partial<Pick<WorkRow, LaterField>> {
  readonly requires: Readonly<z.output<typeof RequirementsView>>;
  /** The end of the claim, in milliseconds since the epoch. Includes the grace period at the start of a term. */
  readonly deadline_at: number | null;
  /** Whole seconds until the claim expires, at least 1. Null if the item is not held. */
  readonly expires_in: number | null;
  /** The machine that keeps its freed resources for this item, if any. */
  readonly reserved_by?: string;
}
