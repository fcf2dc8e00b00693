/**
 * Retention of ended items, which is limited by count, age and total size.
 *
 * Items are trimmed in the order in which they ended. Trimmed items remain in the log and can be read with `?at=`.
 */
import type { Moment, ReadonlyTables } from '../../state-machine/projection.ts';
import { WORK } from './work-table.ts';

export const ENDED_MAX = 100_000;
export const ENDED_KEPT_MS = 24 * 60 * 60 * 1000;
/** The limit on caller-supplied data in ended items. A 256 MiB heap must hold it twice while a snapshot is written. */
export const ENDED_BYTES_MAX = 32 * 1024 * 1024;
export const ENDED_BYTES_SINCE = 2;

/**
 * The maximum number of rows that one fold trims. A fold ends fewer items than this, so the table shrinks to its limit.
 */
const TRIMMED_PER_FOLD = 10;
/**
 * The maximum number of rows trimmed when the byte limit is exceeded. One large result can displace many small ones.
 */
const TRIMMED_FOR_BYTES = 1000;

export function trimLimit(tables: ReadonlyTables, moment: Moment): number {
  return exceedsByteLimit(tables, moment) ? TRIMMED_FOR_BYTES : TRIMMED_PER_FOLD;
}

/** Returns the id of the item that ended first, if a retention limit requires its removal. */
export function nextToTrim(tables: ReadonlyTables, moment: Moment): string | undefined {
  const oldest = tables.of(WORK).index('by_end').first([]);
  if (oldest === undefined) return undefined;
  const isOld = (oldest[0] as number) + ENDED_KEPT_MS <= moment.at;
  return isOld || exceedsLimits(tables, moment) ? (oldest.at(-1) as string) : undefined;
}

function exceedsLimits(tables: ReadonlyTables, moment: Moment): boolean {
  return tables.of(WORK).index('by_end').size > ENDED_MAX || exceedsByteLimit(tables, moment);
}

/** Reports whether ended items exceed `ENDED_BYTES_MAX`. Rules version 1 has no byte limit. */
function exceedsByteLimit(tables: ReadonlyTables, { rules }: Moment): boolean {
  return rules >= ENDED_BYTES_SINCE && tables.of(WORK).endedPayloadBytes > ENDED_BYTES_MAX;
}
