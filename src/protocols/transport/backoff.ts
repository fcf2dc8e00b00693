/**
 * Exponential backoff for reconnects. The first attempt is immediate, and the delay then doubles up to a maximum.
 * Jitter keeps nodes that lost the same peer from reconnecting in lockstep.
 */
import type { Milliseconds } from '../../base/time.ts';

const FIRST_MS: Milliseconds = 50;
export const BACKOFF_MS_MAX: Milliseconds = 2_000;

/**
 * Returns the delay before the next attempt, between 50% and 100% of the nominal delay.
 * @param random a random number in [0, 1)
 */
export function backoff(failures: number, random: number): Milliseconds {
  if (failures === 0) return 0;
  const delay = Math.min(FIRST_MS * 2 ** (failures - 1), BACKOFF_MS_MAX);
  return delay * (1 - random / 2);
}
