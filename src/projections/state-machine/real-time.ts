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
import { timeWhen } from './fields.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { fact, type FactOf } from './facts.ts';

/**
 * The fraction by which log time runs fast or slow to converge on the wall clock. Outcomes depend on this value, so
 * changing it requires a new rules version.
 */
export const SLEW = 0.1;
const CLOCK_SINCE = 2;
/** Largest clock error, in milliseconds, that does not trigger a correction entry. */
const ERROR_MS_MAX = 1_000;

export const CLOCK = defineTable({
  name: 'clock',
  key: (row) => row.name,
  columns: {
    name: z.literal('clock').describe('The key of the only row.'),
    ahead: z
      .int()
      .describe('Milliseconds by which the wall clock was ahead of log time; negative: behind.'),
    at: timeWhen('the correction was logged'),
  },
  since: CLOCK_SINCE,
});
type ClockRow = RowOf<typeof CLOCK>;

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
  if (asked.rules < CLOCK_SINCE || error <= ERROR_MS_MAX) return undefined;
  return { ahead: Math.round(wall - asked.at) };
}

const CORRECTION = CLOCK.schema.pick({ ahead: true });

export const CLOCK_FACTS = {
  clock_corrected: fact('The offset of the wall clock from log time changed.', CORRECTION.shape),
};
type ClockCorrected = FactOf<typeof CLOCK_FACTS>;

export const correctClock = command({
  summary: 'Record how far the wall clock is ahead of log time, after it jumped.',
  origin: 'duty',
  role: 'admin',
  traffic: 'control',
  since: CLOCK_SINCE,
  schema: CORRECTION,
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
