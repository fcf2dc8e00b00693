/**
 * Maps request fields to command data, either directly or as the only item of a batch command. In the second case, a
 * rejection of that item becomes the error of the request.
 */
import type { z } from 'zod';
import type { ItemResult } from '../../projections/work-queue/add-work.ts';
import type { WriteResult } from './proposal.ts';
import { problem } from '../wire/problem.ts';

export type Fields = Readonly<Record<string, unknown>>;

export interface Wrapping {
  /** The nesting depth of the request fields within the command data. */
  readonly depth: number;
  /** Extracts the schemas of the request fields from the command's schema. */
  readonly shape: (schema: z.ZodObject) => z.ZodRawShape;
  readonly data: (fields: Fields) => Fields;
  readonly answer: (whole: WriteResult) => WriteResult;
}

export const UNWRAPPED: Wrapping = {
  depth: 0,
  shape: (schema) => schema.shape,
  data: (fields) => fields,
  answer: (whole) => whole,
};

/** Returns a wrapping for a batch command whose items are in the field `list`. */
export function onlyItemOf(list: string): Wrapping {
  return {
    depth: 2,
    shape: (schema) => (schema.shape[list] as unknown as z.ZodArray<z.ZodObject>).element.shape,
    data: (fields) => ({ [list]: [fields] }),
    answer: unwrapSingleResult,
  };
}

function unwrapSingleResult(whole: WriteResult): WriteResult {
  if (whole.kind === 'problem') return whole;
  // Batch commands return one result per item.
  const [item] = whole.written.results as readonly ItemResult[];
  if (item === undefined || item.ok) return whole;
  const { code, detail, about } = item;
  const members = { index: whole.written.index, ...about };
  return { kind: 'problem', problem: problem(code, detail, members), replayed: whole.replayed };
}
