/**
 * Real time, as a log knows it.
 *
 * Leases follow log time, which never jumps: after a night's sleep of the machine, it comes back to the wall clock over
 * days. Times that callers give (`not_before`, the time inside a UUIDv7) are times of the wall clock. So the leader records
 * how far the wall clock is ahead, whenever that is not what the log expects:
 *
 * ```
 *  wall clock   ────────┐  asleep for 8 h  ┌────────────────────
 *  log time     ────────┴──────────────────┴───── correct_clock {ahead: 8 h} ── 10 % faster, until it has caught up
 * ```
 *
 * Between two corrections, every node works out from the stamp of an entry what the wall clock showed then. A new term
 * starts from the wall clock (`protocols/log-time.ts`), so its first entry records that log time has caught up.
 */
import { z } from 'zod';
import {
  command,
  type Moment,
  type ReadonlyTables,
  type Ruling,
  type WritableTables,
} from './projection.ts';
import type { TableDefinition } from '../tables/table.ts';

/**
 * The share by which log time runs fast or slow to come back to the wall clock. Outcomes follow from it: another share
 * needs another rules version.
 */
export const SLEW = 0.1;
const SINCE = 2;
/** A smaller difference is not worth an entry. */
const ERROR_MS_MAX = 1_000;

interface ClockRow {
  readonly name: 'clock';
  /** Milliseconds by which the wall clock was ahead of log time; negative: behind it. */
  readonly ahead: number;
  /** The stamp of the correction. */
  readonly at: number;
}

export const CLOCK: TableDefinition<ClockRow> = {
  name: 'clock',
  key: (row) => row.name,
  columns: ['name', 'ahead', 'at'],
  since: SINCE,
};

/** A ruling is one. */
export interface RealTimeQuestion {
  readonly tables: ReadonlyTables;
  /** Log time. */
  readonly at: number;
}

/** What the wall clock shows when log time is `at`. */
export function realTime({ tables, at }: RealTimeQuestion): number {
  const row = tables.of(CLOCK).get('clock');
  return row === undefined ? at : at + aheadAt(row, at);
}

function aheadAt({ ahead, at: since }: ClockRow, at: number): number {
  const sign = Math.sign(ahead);
  const caughtUp = ((at - since) * SLEW) / (1 + sign * SLEW);
  return sign * Math.max(0, Math.round(Math.abs(ahead) - caughtUp));
}

/** The correction that is due while the wall clock shows `wall`; undefined: none. */
export function clockCorrection(
  asked: RealTimeQuestion & Pick<Moment, 'rules'>,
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
  decide: (ruling, { ahead }) => {
    ruling.emit<ClockCorrected>({ type: 'clock_corrected', ahead });
    return undefined;
  },
});

/** For the first entry of a term. Without it, work would be offered hours early after a restart that follows a sleep. */
export function catchUp(ruling: Ruling): undefined {
  if (realTime(ruling) > ruling.at)
    ruling.emit<ClockCorrected>({ type: 'clock_corrected', ahead: 0 });
}

export function foldCorrection(
  tables: WritableTables,
  { ahead }: ClockCorrected,
  { at }: Moment,
): void {
  tables.of(CLOCK).put({ name: 'clock', ahead, at });
}
