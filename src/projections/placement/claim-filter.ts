/** The schema with which a worker describes itself in a claim, and the parts that it shares with work items. */
import { z } from 'zod';
import { IDENTIFIER } from '../state-machine/fields.ts';
import { GPU_MODEL } from './gpu-power.ts';

export const LIST_MAX = 100;

/** A label, such as a type, capability or key. Labels are only compared and never appear in a URL path. */
export const LABEL = z.string().regex(/^[\x21-\x7e]{1,128}$/);

/** An amount in thousandths of a CPU, of a GPU, or of the power of an H100. */
export const MILLI = z.int().min(0).max(1_000_000_000);

const CLAIM_MAX = 100;

export const CLAIM_FILTER = z.strictObject({
  queues: z.array(IDENTIFIER).min(1).max(LIST_MAX).default(['default']),
  /** Accepted work types, or null to accept any type. */
  work_types: z.array(LABEL).max(LIST_MAX).nullable().default(null),
  capabilities: z.array(LABEL).max(LIST_MAX).default([]),
  /**
   * The worker's GPUs, or null if it has none. `count` GPUs are completely free, unless `milli`, the free share of the
   * least used GPU, is below 1000.
   */
  gpu: z
    .strictObject({
      model: GPU_MODEL,
      count: z.int().min(0).max(1024).default(1),
      milli: z.int().min(0).max(1000).default(1000),
    })
    .nullable()
    .default(null),
  /** Free CPU and memory. If null, the worker is offered only items that require neither. */
  resources: z
    .strictObject({ cpu_milli: MILLI, memory_mib: z.int().min(0).max(1_000_000_000) })
    .nullable()
    .default(null),
  max: z.int().min(1).max(CLAIM_MAX).default(1),
});
export type ClaimFilter = Readonly<z.output<typeof CLAIM_FILTER>>;
