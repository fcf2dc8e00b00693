/** Retry backoff for failed items. The delay doubles from one second to five minutes, plus up to 25% of jitter. */

const FIRST_MS = 1000;
const LONGEST_MS = 300_000;
/** After this many doublings, the delay exceeds `LONGEST_MS`. */
const DOUBLINGS_MAX = 9;

/**
 * Returns the retry delay in whole milliseconds. The jitter is a hash, so every node computes the same delay.
 *
 * @param attempt the number of the failed attempt, starting at 1
 */
export function backoffMs(work_id: string, attempt: number): number {
  const doubled = FIRST_MS << Math.min(attempt - 1, DOUBLINGS_MAX);
  const base = Math.min(LONGEST_MS, doubled);
  return base + (fnv1a(`${work_id} ${attempt}`) % (base / 4 + 1));
}

/** Returns the 32-bit FNV-1a hash (draft-eastlake-fnv) of an ASCII string. */
function fnv1a(text: string): number {
  let hash = 0x811c9dc5;
  for (let place = 0; place < text.length; place++)
    hash = Math.imul(hash ^ text.charCodeAt(place), 0x01000193);
  return hash >>> 0;
}
