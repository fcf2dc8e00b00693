/** What a caller says of an item of work. Unknown fields are refused: a mistyped one changes who gets it. */
import { z } from 'zod';
import { LABEL, LIST_MAX, MILLI } from '../placement/claim-filter.ts';
import { GPU_MODEL } from '../placement/gpu-power.ts';
import { IDENTIFIER } from '../machine/identifier.ts';

/** Items of one batch, of one renewal, of one purge. */
export const BATCH_MAX = 1000;
export const LEASE_SECONDS_MAX = 24 * 60 * 60;
const TIMEOUT_SECONDS_MAX = 30 * 24 * 60 * 60;
/** As `timeout_seconds`: the holder keeps the item for as long as it goes on extending its lease. */
export const NO_TIMEOUT = 0;
const ATTEMPTS_MAX = 1000;
/** Milliseconds since the epoch that a number of seconds can still be added to. */
const TIME_MAX = 2 ** 52;

/** What zod calls `z.json()` in a JSON Schema. */
const JSON_ID = '__schema0';
/**
 * Described as `z.json()` is, but not checked: it comes from `JSON.parse`. zod cannot compile a schema that contains a
 * recursive one.
 */
const ANY_JSON = z.unknown().meta({
  id: JSON_ID,
  ...z.toJSONSchema(z.array(z.json())).$defs?.[JSON_ID],
}) as z.ZodType<z.core.util.JSONType>;

/** A JSON object; the bound on a command's bytes is its bound. */
export const JSON_OBJECT = z.record(z.string(), ANY_JSON);
export type Json = z.output<typeof JSON_OBJECT>;

/** What callers write for people. Well-formed, so that it survives its own encoding. */
export const TEXT = z
  .string()
  .max(4096)
  .regex(/^[^\ud800-\udfff]*$/u);

/** What the claimer must have; 0 and an empty list ask for nothing. */
const REQUIREMENTS_FIELDS = z.strictObject({
  /** The claimer has all of them. */
  capabilities: z.array(LABEL).max(LIST_MAX).default([]),
  /** The claimer's GPU goes by one of them; none: any. */
  gpu_models: z.array(GPU_MODEL).max(LIST_MAX).default([]),
  /** Of an H100, like 0.8; kept in thousandths, because rules know whole numbers only. */
  min_gpu_power: z.number().min(0).max(1000).multipleOf(0.001).optional(),
  min_gpu_power_milli: MILLI.default(0),
  /** Whole GPUs. */
  min_gpus: z.int().min(0).max(1024).default(0),
  /** A share of one GPU, or with `min_gpus` above 1 at least so much of each: then they count as whole. */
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

/** What most items require: nothing. One object for all of them. */
export const NO_REQUIREMENTS: Requirements = REQUIREMENTS.parse({});

function asksForNothing(amount: Requirements[keyof Requirements]): boolean {
  return typeof amount === 'number' ? amount === 0 : amount.length === 0;
}

/** The same requirements, as the one object where they ask for nothing. */
export function sharedRequirements(requires: Requirements): Requirements {
  for (const name of REQUIREMENT_NAMES) if (!asksForNothing(requires[name])) return requires;
  return NO_REQUIREMENTS;
}

const REQUIREMENT_NAMES = Object.keys(NO_REQUIREMENTS) as (keyof Requirements)[];

/** What becomes of an item when something that it depends on ends without being completed. */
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

/** Under rules version 1 an attempt took an hour at most, unless another limit was said. */
export const WORK_ITEM_1 = WORK_ITEM.extend({
  timeout_seconds: z.int().min(1).max(TIMEOUT_SECONDS_MAX).default(3600),
  on_dependency_failure: z
    .never({
      error: 'needs rules version 2; finish the upgrade of all nodes: `quorate upgrade finish`',
    })
    .optional(),
});
