/**
 * Derives wall-clock time from the log.
 *
 * Leases use log time, which never jumps. After a computer has been suspended overnight, log time takes days to
 * converge on the wall clock. Times supplied by callers (`not_before`, the timestamp in a UUIDv7) are wall-clock times.
 * The leader therefore records how far the wall clock is ahead whenever the offset differs from the value that the log
 * predicts:
 *
 * ```
 *  wall clock   ────────┐  asleep for 8 h  ┌────────────────────
 *  log time     ────────┴──────────────────┴───── correct_clock {ahead: 8 h} ── 10 % faster, until it has caught up
 * ```
 *
 * Between corrections, every node computes the wall-clock time of an entry from its timestamp. A new term starts from
 * the wall clock (`protocols/log-time.ts`), so its first entry records that log time has caught up.
 */
import { z } from 'zod';
import {
  command,
  type Moment,
  type ReadonlyTables,
  type RuleContext,
  type WritableTables,
} from './projection.ts';
import type { TableDefinition } from '../tables/table.ts';

/**
 * The fraction by which log time runs fast or slow to converge on the wall clock. Outcomes depend on this value, so
 * changing it requires a new rules version.
 */
export const SLEW = 0.1;
const SINCE = 2;
/** Largest clock error, in milliseconds, that does not trigger a correction entry. */
const ERROR_MS_MAX = 1_000;

interface ClockRow {
  readonly name: 'clock';
  /** Milliseconds by which the wall clock was ahead of log time. Negative if it was behind. */
  readonly ahead: number;
  /** Log time of the correction. */
  readonly at: number;
}

export const CLOCK: TableDefinition<ClockRow> = {
  name: 'clock',
  key: (row) => row.name,
  columns: ['name', 'ahead', 'at'],
  since: SINCE,
};

/** The input of `realTime`. A RuleContext satisfies this interface. */
export interface RealTimeInput {
  readonly tables: ReadonlyTables;
  /** Log time, in ms since the epoch. */
  readonly at: number;
}

/** Returns the wall-clock time that corresponds to log time `at`. */
export function realTime({ tables, at }: RealTimeInput): number {
  const row = tables.of(CLOCK).get('clock');
  return row === undefined ? at : at + aheadAt(row, at);
}

function aheadAt({ ahead, at: since }: ClockRow, at: number): number {
  const sign = Math.sign(ahead);
  const caughtUp = ((at - since) * SLEW) / (1 + sign * SLEW);
  return sign * Math.max(0, Math.round(Math.abs(ahead) - caughtUp));
}

/** Returns the correction to propose at wall-clock time `wall`, or undefined if none is needed. */
export function clockCorrection(
  asked: RealTimeInput & Pick<Moment, 'rules'>,
  wall: number,
): { readonly ahead: number } | undefined {
  const error = Math.abs(wall - realTime(asked));
  if (asked.rules < SINCE || error <= ERROR_MS_MAX) return undefined;
  return { ahead: Math.round(wall - asked.at) };
}

export interface ClockCorrected {
  readonly type: 'clock_corrected';
  readonly ahead: number;
}

export const correctClock = command({
  summary: 'Record how far the wall clock is ahead of log time, after it jumped.',
  origin: 'duty',
  role: 'admin',
  traffic: 'control',
  since: SINCE,
  schema: z.object({ ahead: z.int() }),
  decide: (ctx, { ahead }) => {
    ctx.emit<ClockCorrected>({ type: 'clock_corrected', ahead });
    return undefined;
  },
});

/**
 * Resets the clock offset in the first entry of a term. Otherwise work would be offered hours early after a suspend
 * followed by a restart.
 */
export function catchUp(ctx: RuleContext): undefined {
  if (realTime(ctx) > ctx.at) ctx.emit<ClockCorrected>({ type: 'clock_corrected', ahead: 0 });
}

export function foldCorrection(
  tables: WritableTables,
  { ahead }: ClockCorrected,
  { at }: Moment,
): void {
  tables.of(CLOCK).put({ name: 'clock', ahead, at });
}
