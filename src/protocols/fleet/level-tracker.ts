/**
 * Derives a node's level (`overloaded`, `degraded` or `normal`) from its load reports, with hysteresis. Load fluctuates
 * constantly and every level change is a log entry. The level therefore changes only after the load has stayed past the
 * limit for `LEVEL_HOLD_MS`, and returns to normal only when the load is a margin below the limit.
 *
 * ```
 *  score  ────── limit ──────────── above for LEVEL_HOLD_MS ─▶ overloaded
 *         ── limit − MARGIN ─────── below for LEVEL_HOLD_MS ─▶ normal
 * ```
 */
import type { Milliseconds } from '../../base/time.ts';
import type { NodeLevel } from '../../projections/nodes/node-table.ts';

/** How long a new level must persist before it takes effect. Equal to three heartbeats at the default interval. */
export const LEVEL_HOLD_MS: Milliseconds = 15_000;
export const MARGIN_PERCENT = 10;
/** The disk usage, in percent, above which a node is `degraded`. */
const DISK_PERCENT_MAX = 90;

export interface LoadSample {
  readonly score: number;
  readonly disk_percent: number;
}

export class LevelTracker {
  #wanted: NodeLevel = 'normal';
  #since: Milliseconds = Number.POSITIVE_INFINITY;

  /**
   * Records a load sample.
   * @param limit the load score, in percent, above which the node is overloaded
   */
  note(measured: LoadSample, limit: number, at: Milliseconds): void {
    const wanted = levelFor(measured, limit, this.#wanted);
    if (wanted !== this.#wanted || this.#since === Number.POSITIVE_INFINITY) this.#since = at;
    this.#wanted = wanted;
  }

  /** Returns the level, or undefined if it has not been stable for `LEVEL_HOLD_MS`. */
  levelAt(now: Milliseconds): NodeLevel | undefined {
    return now - this.#since >= LEVEL_HOLD_MS ? this.#wanted : undefined;
  }
}

function levelFor(
  { score, disk_percent }: LoadSample,
  limit: number,
  before: NodeLevel,
): NodeLevel {
  const margin = before === 'overloaded' ? MARGIN_PERCENT : 0;
  if (score > limit - margin) return 'overloaded';
  return disk_percent > DISK_PERCENT_MAX ? 'degraded' : 'normal';
}
