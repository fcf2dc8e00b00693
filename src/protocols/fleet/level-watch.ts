/**
 * The level of one node's load: `overloaded` above a limit, `normal` below it. Telemetry moves all the time and levels are
 * entries of the log, so a level changes only after the load has been beyond its limit for a while, and back only from a
 * margin below it.
 *
 * ```
 *  score  ────── limit ──────────── above it for HELD_MS ─▶ overloaded
 *         ── limit − MARGIN ─────── below it for HELD_MS ─▶ normal
 * ```
 */
import type { Milliseconds } from '../../base/time.ts';
import type { NodeLevel } from '../../projections/nodes/node-table.ts';

/** Three heartbeats, unless they were set otherwise. */
export const HELD_MS: Milliseconds = 15_000;
export const MARGIN_PERCENT = 10;
/** From this share on a disk is as good as full. */
const DISK_PERCENT_MAX = 90;

export interface Measured {
  readonly score: number;
  readonly disk_percent: number;
}

export class LevelWatch {
  #wanted: NodeLevel = 'normal';
  #since: Milliseconds = Number.POSITIVE_INFINITY;

  /** @param current the level in the log */
  note(measured: Measured, limit: number, at: Milliseconds): void {
    const wanted = levelFor(measured, limit, this.#wanted);
    if (wanted !== this.#wanted || this.#since === Number.POSITIVE_INFINITY) this.#since = at;
    this.#wanted = wanted;
  }

  /** @returns undefined while the load has not kept its side of the limit for long enough */
  levelAt(now: Milliseconds): NodeLevel | undefined {
    return now - this.#since >= HELD_MS ? this.#wanted : undefined;
  }
}

function levelFor({ score, disk_percent }: Measured, limit: number, before: NodeLevel): NodeLevel {
  const margin = before === 'overloaded' ? MARGIN_PERCENT : 0;
  if (score > limit - margin) return 'overloaded';
  return disk_percent > DISK_PERCENT_MAX ? 'degraded' : 'normal';
}
