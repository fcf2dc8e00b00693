/** The schema with which a worker describes itself in a claim, and the parts that it shares with work items. */
import { z } from 'zod';
import { IDENTIFIER } from '../state-machine/fields.ts';
import { GPU_MODEL } from './gpu-power.ts';

export const LIST_MAX = 100;

/** A label, such as a type, capability or key. Labels are only compared and never appear in a URL path. */
export const LABEL = z.string().regex(/^[\x21-\x7e]{1,128}$/);

/** An amount in thousandths of a CPU, of a GPU, or of the power of an H100. */
export const MILLI = z.int().min(0).max(1_000_000_000);

export const CPU_MILLI = MILLI.describe('CPU in thousandths of a core.');
export const MEMORY_MIB = z.int().min(0).max(1_000_000_000).describe('Memory in MiB.');
export const GPUS = z.int().min(0).max(1024).describe('The number of whole GPUs.');
/** A share of one GPU, in thousandths. */
export const GPU_SHARE = z.int().min(0).max(1000);

const CLAIM_MAX = 100;
export const LABELS = z.array(LABEL).max(LIST_MAX);
export const IDENTIFIERS = z.array(IDENTIFIER).max(LIST_MAX);

export const CLAIM_FILTER = z.strictObject({
  queues: IDENTIFIERS.min(1).default(['default']).describe('The queues to claim from.'),
  work_types: LABELS.nullable().default(null).describe('The kinds of work to claim; null: any.'),
  capabilities: LABELS.default([]).describe('Labels that the worker has and an item can require.'),
  gpu: z
    .strictObject({
      model: GPU_MODEL.describe('The GPU model, such as `H100`.'),
      count: GPUS.default(1).describe('The number of GPUs that are free, if `milli` is 1000.'),
      milli: GPU_SHARE.default(1000).describe('The free share of the best GPU, in thousandths.'),
    })
    .nullable()
    .default(null)
    .describe('The GPUs of the worker; null: none.'),
  resources: z
    .strictObject({ cpu_milli: CPU_MILLI, memory_mib: MEMORY_MIB })
    .nullable()
    .default(null)
    .describe('Free CPU and memory. Without it, only items that require neither are offered.'),
  max: z.int().min(1).max(CLAIM_MAX).default(1).describe('The most items to claim.'),
});
export type ClaimFilter = Readonly<z.output<typeof CLAIM_FILTER>>;
