/**
 * The schema of a work item. Unknown fields are rejected, because a misspelled field could change who may claim the
 * item.
 */
import { z } from 'zod';
import { LABEL, LIST_MAX, MILLI } from '../../placement/claim-filter.ts';
import { GPU_MODEL } from '../../placement/gpu-power.ts';
import { IDENTIFIER } from '../../state-machine/fields.ts';

/** The maximum number of items in one batch, renewal or purge. */
export const BATCH_MAX = 1000;
export const LEASE_SECONDS_MAX = 24 * 60 * 60;
const TIMEOUT_SECONDS_MAX = 30 * 24 * 60 * 60;
/** The `timeout_seconds` value for no timeout. The holder keeps the item as long as it extends the lease. */
export const NO_TIMEOUT = 0;
const ATTEMPTS_MAX = 1000;
/** The maximum timestamp, in milliseconds since the epoch. Leaves room to add a delay and remain a safe integer. */
const TIME_MAX = 2 ** 52;

/** The id that zod gives `z.json()` in a JSON Schema. */
const JSON_ID = '__schema0';
/**
 * Has the JSON Schema of `z.json()` but skips validation, because the value comes from `JSON.parse`. `z.json()` is
 * recursive, and zod cannot compile a schema that contains a recursive one.
 */
const ANY_JSON = z.unknown().meta({
  id: JSON_ID,
  ...z.toJSONSchema(z.array(z.json())).$defs?.[JSON_ID],
}) as z.ZodType<z.core.util.JSONType>;

/** A JSON object, bounded only by the size limit of a command. */
export const JSON_OBJECT = z.record(z.string(), ANY_JSON);
export type Json = z.output<typeof JSON_OBJECT>;

/** Free-form text. Lone surrogates are rejected, because they would not survive encoding. */
export const TEXT = z
  .string()
  .max(4096)
  .regex(/^[^\ud800-\udfff]*$/u);

/** The requirements that a claimer must meet. 0 or an empty list means no requirement. */
const REQUIREMENTS_FIELDS = z.strictObject({
  /** The claimer must have all of these capabilities. */
  capabilities: z.array(LABEL).max(LIST_MAX).default([]),
  /** The claimer's GPU must match one of these models. An empty list accepts any GPU. */
  gpu_models: z.array(GPU_MODEL).max(LIST_MAX).default([]),
  /** GPU power relative to an H100, such as 0.8. Stored in thousandths, because rules use only integers. */
  min_gpu_power: z.number().min(0).max(1000).multipleOf(0.001).optional(),
  min_gpu_power_milli: MILLI.default(0),
  /** The number of whole GPUs. */
  min_gpus: z.int().min(0).max(1024).default(0),
  /** A share of one GPU, in thousandths. Ignored if `min_gpus` is above 1, because the item then takes whole GPUs. */
  min_gpu_milli: z.int().min(0).max(1000).default(0),
  cpu_milli: MILLI.default(0),
  memory_mib: z.int().min(0).max(1_000_000_000).default(0),
});

const REQUIREMENTS = REQUIREMENTS_FIELDS.transform(({ min_gpu_power, ...requires }) =>
  min_gpu_power === undefined
    ? requires
    : { ...requires, min_gpu_power_milli: Math.round(min_gpu_power * 1000) },
);
export type Requirements = Readonly<z.output<typeof REQUIREMENTS>>;

/** The shared object for items without requirements, which is the common case. */
export const NO_REQUIREMENTS: Requirements = REQUIREMENTS.parse({});

function asksForNothing(amount: Requirements[keyof Requirements]): boolean {
  return typeof amount === 'number' ? amount === 0 : amount.length === 0;
}

/** Returns `NO_REQUIREMENTS` if the requirements are empty, otherwise `requires`. */
export function sharedRequirements(requires: Requirements): Requirements {
  for (const name of REQUIREMENT_NAMES) if (!asksForNothing(requires[name])) return requires;
  return NO_REQUIREMENTS;
}

const REQUIREMENT_NAMES = Object.keys(NO_REQUIREMENTS) as (keyof Requirements)[];

/** The policies for an item whose dependency ends without completing. */
export const ON_DEPENDENCY_FAILURE = ['wait', 'run', 'fail'] as const;
export type OnDependencyFailure = (typeof ON_DEPENDENCY_FAILURE)[number];

export const WORK_ITEM = z.strictObject({
  work_id: IDENTIFIER,
  work_type: LABEL.default('selfplay'),
  queue: IDENTIFIER.default('default'),
  priority: z.int().min(0).max(100).default(50),
  config: JSON_OBJECT.default({}),
  max_attempts: z.int().min(1).max(ATTEMPTS_MAX).default(3),
  timeout_seconds: z
    .int()
    .min(NO_TIMEOUT)
    .max(TIMEOUT_SECONDS_MAX)
    .default(NO_TIMEOUT)
    .describe(
      'The longest one attempt may take, however often its lease is extended; 0: no limit.',
    ),
  not_before: z.int().min(0).max(TIME_MAX).nullable().default(null),
  depends_on: z.array(IDENTIFIER).max(LIST_MAX).default([]),
  on_dependency_failure: z
    .enum(ON_DEPENDENCY_FAILURE)
    .default('wait')
    .describe(
      'When an item in `depends_on` ends without being completed: `wait` for its retry, `run` all the same, or `fail`.',
    ),
  requires: REQUIREMENTS.prefault({}),
  excluded_nodes: z.array(IDENTIFIER).max(LIST_MAX).default([]),
  target_node: IDENTIFIER.nullable().default(null),
  unique_key: LABEL.nullable().default(null),
  group_key: LABEL.nullable().default(null),
});
export type WorkItem = Readonly<z.output<typeof WORK_ITEM>>;

/** The item schema of rules version 1, in which the timeout of an attempt defaults to one hour. */
export const WORK_ITEM_1 = WORK_ITEM.extend({
  timeout_seconds: z.int().min(1).max(TIMEOUT_SECONDS_MAX).default(3600),
  on_dependency_failure: z
    .never({
      error: 'needs rules version 2; finish the upgrade of all nodes: `quorate upgrade finish`',
    })
    .optional(),
});
