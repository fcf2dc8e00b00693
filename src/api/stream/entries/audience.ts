/**
 * The subscribers of a hub that have the same criteria.
 *
 * Every worker subscribes to cancellations, which are rare. If each entry woke each worker's subscription, a node's load
 * would grow with the square of the fleet. So the hub matches an entry once for each audience, and subscribers skip the
 * entries that did not match without looking at them.
 *
 * After a failover or a restart, a whole fleet resumes at cursors from before the audience began. The first subscribers
 * read that part of the log, and the others skip the entries that these found not to match.
 */
import type { DecodedEntry, DecodedMatcher } from '../../../projections/history/entry-matcher.ts';
import { IndexRuns } from './index-runs.ts';

/** A subscriber that is behind by more matching entries than this examines each entry. */
const MATCHES_MAX = 256;

export class Audience {
  readonly wakes = new Set<() => void>();
  readonly #matches: DecodedMatcher | undefined;
  /** The indexes of all matching entries after `#since`, in ascending order. */
  #matched: number[] = [];
  #since: number;
  /** The entries that a subscriber has read from the log, and that do not match. */
  #unmatched = new IndexRuns();

  /** @param since the index of the newest entry that is already applied */
  constructor(matches: DecodedMatcher | undefined, since: number) {
    this.#matches = matches;
    this.#since = since;
  }

  wants(decoded: DecodedEntry): boolean {
    return this.#matches === undefined || this.#matches(decoded);
  }

  recordMatch(index: number): void {
    if (this.#matches === undefined) this.#since = index;
    else if (this.#matched.push(index) > MATCHES_MAX) this.#since = this.#matched.shift() as number;
  }

  /** Records that no entry above `after`, up to `last`, matches. */
  recordMismatches(after: number, last: number): void {
    if (last > after) this.#unmatched.add(last, after);
  }

  /** Forgets all matches, because the entries up to `since` were replaced by a snapshot. */
  reset(since: number): void {
    this.#matched = [];
    this.#unmatched = new IndexRuns();
    this.#since = since;
  }

  /** Returns the highest index, up to `last`, to which a cursor can move without passing a matching entry. */
  skip(cursor: number, last: number): number {
    const after = this.#unmatched.reach(cursor);
    if (after < this.#since) return after;
    const next = this.#matched[this.#matched.findLastIndex((index) => index <= after) + 1];
    return next === undefined ? Math.max(after, last) : next - 1;
  }
}
