/** Keeps work rows small: rows share their empty values, and packed rows have relative times. */
import { type Json, sharedRequirements } from './work-item.ts';
import type { Draft } from './work-row.ts';

const NOTHING: Json = {};
const NO_NAMES: readonly string[] = [];

export function sharedJson(object: Json): Json {
  for (const _name in object) return object;
  return NOTHING;
}

function sharedNames(names: readonly string[]): readonly string[] {
  return names.length === 0 ? NO_NAMES : names;
}

/** A row with empty values of its own would take two thirds more memory. */
export function shareEmptyValues(row: Draft): Draft {
  row.config = sharedJson(row.config);
  row.requires = sharedRequirements(row.requires);
  row.excluded_nodes = sharedNames(row.excluded_nodes);
  row.depends_on = sharedNames(row.depends_on);
  row.waiting_on = sharedNames(row.waiting_on);
  return row;
}

export function shiftTime(time: number | null, by: number): number | null {
  return time === null ? null : time + by;
}
