/**
 * Fencing tokens, which also serve as revisions (ETags). Each token is greater than the tokens of all earlier entries.
 *
 * ```
 *  token = epoch · 2^40 + index        below 2^53
 * ```
 *
 * The epoch is 0 until a log resumes from an older copy (`histories.ts`). The copy does not record which tokens were
 * issued after it was taken, or how often it was restored. The new epoch is therefore derived from log time, at 2^10
 * tokens per millisecond, which is faster than a log can append entries. As a result the epoch can be fractional, but
 * tokens are always integers.
 */

/** One more than the largest index. */
export const TOKEN_EPOCH = 2 ** 40;
/** At this rate, tokens derived from log time stay below 2^53 until the year 2248. */
const TOKENS_PER_MS = 2 ** 10;

/**
 * Returns the token of an entry. Skips the multiplication for epoch 0, because V8 would store the product as a
 * floating-point number.
 */
export function tokenOf(epoch: number, index: number): number {
  return epoch === 0 ? index : epoch * TOKEN_EPOCH + index;
}

interface NewEpoch {
  /** Log time, in ms since the epoch. */
  readonly at: number;
  /** Index of the last entry that is shared with the former history. */
  readonly after: number;
  /** Difference between token and index in the former history. */
  readonly former: number;
}

/**
 * Returns the difference between token and index for a new history, or undefined if its tokens would exceed the safe
 * integer range.
 */
export function nextTokenOffset({ at, after, former }: NewEpoch): number | undefined {
  const offset = Math.max(at * TOKENS_PER_MS - after, former + 1);
  return Number.isSafeInteger(offset + TOKEN_EPOCH) ? offset : undefined;
}

export function epochOf(offset: number): number {
  return offset / TOKEN_EPOCH;
}
