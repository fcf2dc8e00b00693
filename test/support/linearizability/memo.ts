/**
 * Stores the situations that a search has visited, so that none is explored twice.
 *
 * A situation is a state plus the answered and open operations that have taken effect. It is subsumed by a situation
 * that differs only in using a subset of its open operations. Skipping subsumed situations keeps each open operation
 * from doubling the search.
 */
import { Bits } from './bits.ts';

export class Memo {
  readonly #seen = new Map<string, Bits[]>();

  /** Records the situation. Returns false if a visited situation equals or subsumes it. */
  isNew(situation: string, used: Bits): boolean {
    const known = this.#seen.get(situation);
    if (known === undefined) {
      this.#seen.set(situation, [Bits.copyOf(used)]);
      return true;
    }
    if (known.some((before) => before.isWithin(used))) return false;
    const others = known.filter((before) => !used.isWithin(before));
    this.#seen.set(situation, [...others, Bits.copyOf(used)]);
    return true;
  }
}
