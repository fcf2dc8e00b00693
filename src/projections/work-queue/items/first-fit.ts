/**
 * An ordered tree in which a claim finds its first eligible entry. The entries are the items of a group, or the groups
 * of a priority.
 *
 * ```
 *            ┌── least demand of all ──┐
 *        ┌───┴───┐                 ┌───┴───┐          a search enters a subtree only if the
 *     32 entries 32 entries     32 entries  …         claimer meets its least demand
 * ```
 *
 * If the claimer lacks the same resource for all entries, the search examines only the root. In the worst case, entries
 * in every subtree fail on different resources. The search then examines each entry once, at about 0.1 µs per entry.
 *
 * Removing an entry does not raise the least demand immediately. A tree node recomputes it after an unsuccessful
 * search.
 */
import { assert } from '../../../base/assert.ts';
import { mergeDemand, type LeastDemand, noDemand } from './least-demand.ts';

/** The maximum number of entries in a leaf, or of children in a branch. */
const NODE_MAX = 32;

/** Accessors for the sort key and the demand of an entry. */
export interface Ordering<Entry> {
  /** Returns the sort key, which must be unique within a tree. */
  readonly orderOf: (entry: Entry) => number;
  readonly demandOf: (entry: Entry) => LeastDemand;
}

export interface Search<Entry> {
  /** Reports whether a subtree with this least demand may contain a match. */
  mayFind(least: LeastDemand): boolean;
  isFound(entry: Entry): boolean;
}

/** A leaf or branch of the tree. All its entries sort after those of the preceding subtrees. */
interface Subtree<Entry> {
  /** The lower bound of the subtree's sort keys, as used by its parent to route a key. */
  readonly from: number;
  readonly least: LeastDemand;
  readonly size: number;
  /** Inserts an entry. Returns the new right sibling if the subtree had to be split. */
  put(entry: Entry, order: number, asked: LeastDemand): Subtree<Entry> | undefined;
  take(order: number): void;
  lower(order: number, asked: LeastDemand): void;
  /** Returns the first matching entry whose sort key is at least `from`. */
  first(search: Search<Entry>, from: number): Entry | undefined;
}

/** Returns the last position whose key is at most `order`, or -1 if there is none. Uses binary search. */
function lastUpTo(length: number, order: number, beginsAt: (place: number) => number): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (beginsAt(middle) <= order) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/**
 * Returns the split position of an overfull tree node. An append splits off only the new element, leaving the node
 * full.
 */
function cutAt(length: number, place: number): number {
  return place === length - 1 ? place : length >>> 1;
}

function leastOf(demands: Iterable<LeastDemand>): LeastDemand {
  const least = noDemand();
  for (const demand of demands) mergeDemand(least, demand);
  return least;
}

class Leaf<Entry> implements Subtree<Entry> {
  readonly from: number;
  readonly #ordering: Ordering<Entry>;
  readonly #entries: Entry[];
  least: LeastDemand;
  /** True if an entry was removed since `least` was computed. */
  #isLoose = false;

  constructor(ordering: Ordering<Entry>, from: number, entries: Entry[]) {
    this.#ordering = ordering;
    this.from = from;
    this.#entries = entries;
    this.least = leastOf(entries.map(ordering.demandOf));
  }

  get size(): number {
    return this.#entries.length;
  }

  put(entry: Entry, order: number, asked: LeastDemand): Subtree<Entry> | undefined {
    mergeDemand(this.least, asked);
    const place = this.#placeOf(order) + 1;
    this.#entries.splice(place, 0, entry);
    return this.size > NODE_MAX ? this.#cut(cutAt(this.size, place)) : undefined;
  }

  take(order: number): void {
    const place = this.#placeOf(order);
    assert(place >= 0 && this.#orderAt(place) === order, 'an entry that leaves is there');
    this.#entries.splice(place, 1);
    this.#isLoose = true;
  }

  lower(_order: number, asked: LeastDemand): void {
    mergeDemand(this.least, asked);
  }

  first(search: Search<Entry>, from: number): Entry | undefined {
    const begin = this.#placeOf(from - 1) + 1;
    for (let place = begin; place < this.size; place++) {
      const entry = this.#entries[place] as Entry;
      if (search.isFound(entry)) return entry;
    }
    this.#tighten();
    return undefined;
  }

  #tighten(): void {
    if (!this.#isLoose) return;
    this.least = leastOf(this.#entries.map(this.#ordering.demandOf));
    this.#isLoose = false;
  }

  #orderAt(place: number): number {
    return this.#ordering.orderOf(this.#entries[place] as Entry);
  }

  #placeOf(order: number): number {
    return lastUpTo(this.size, order, (place) => this.#orderAt(place));
  }

  #cut(place: number): Subtree<Entry> {
    const from = this.#orderAt(place);
    const entries = this.#entries.splice(place);
    this.#isLoose = true;
    // Recompute the least demand now. Otherwise the first unsuccessful claim would recompute it for every leaf.
    this.#tighten();
    return new Leaf(this.#ordering, from, entries);
  }
}

function firstIn<Entry>(
  part: Subtree<Entry>,
  search: Search<Entry>,
  from: number,
): Entry | undefined {
  return search.mayFind(part.least) ? part.first(search, from) : undefined;
}

class Branch<Entry> implements Subtree<Entry> {
  readonly from: number;
  readonly parts: Subtree<Entry>[];
  least: LeastDemand;

  constructor(parts: Subtree<Entry>[]) {
    this.parts = parts;
    this.from = this.#part(0).from;
    this.least = leastOf(parts.map(({ least }) => least));
  }

  get size(): number {
    return this.parts.length;
  }

  put(entry: Entry, order: number, asked: LeastDemand): Subtree<Entry> | undefined {
    mergeDemand(this.least, asked);
    const place = this.#placeOf(order);
    const rest = this.#part(place).put(entry, order, asked);
    if (rest === undefined) return undefined;
    this.parts.splice(place + 1, 0, rest);
    if (this.size <= NODE_MAX) return undefined;
    return new Branch(this.parts.splice(cutAt(this.size, place + 1)));
  }

  take(order: number): void {
    const place = this.#placeOf(order);
    const part = this.#part(place);
    part.take(order);
    if (part.size === 0) this.parts.splice(place, 1);
  }

  lower(order: number, asked: LeastDemand): void {
    mergeDemand(this.least, asked);
    this.#part(this.#placeOf(order)).lower(order, asked);
  }

  first(search: Search<Entry>, from: number): Entry | undefined {
    const begin = this.#placeOf(from);
    for (let place = begin; place < this.size; place++) {
      const entry = firstIn(this.#part(place), search, from);
      if (entry !== undefined) return entry;
    }
    if (begin === 0) this.least = leastOf(this.parts.map(({ least }) => least));
    return undefined;
  }

  #part(place: number): Subtree<Entry> {
    return this.parts[place] as Subtree<Entry>;
  }

  /** Returns the position of the child for `order`. A key below all children belongs to the first child. */
  #placeOf(order: number): number {
    return Math.max(
      0,
      lastUpTo(this.size, order, (place) => this.#part(place).from),
    );
  }
}

export class FirstFitTree<Entry> {
  readonly #ordering: Ordering<Entry>;
  #root: Subtree<Entry>;

  constructor(ordering: Ordering<Entry>) {
    this.#ordering = ordering;
    this.#root = new Leaf(ordering, 0, []);
  }

  get isEmpty(): boolean {
    return this.#root.size === 0;
  }

  get least(): LeastDemand {
    return this.#root.least;
  }

  put(entry: Entry): void {
    const { orderOf, demandOf } = this.#ordering;
    const rest = this.#root.put(entry, orderOf(entry), demandOf(entry));
    if (rest !== undefined) this.#root = new Branch([this.#root, rest]);
  }

  take(entry: Entry): void {
    this.#root.take(this.#ordering.orderOf(entry));
    while (this.#root instanceof Branch && this.#root.size === 1)
      this.#root = this.#root.parts[0] as Subtree<Entry>;
  }

  /** Updates the tree after the demand of one of its entries has decreased. */
  lower(entry: Entry): void {
    const { orderOf, demandOf } = this.#ordering;
    this.#root.lower(orderOf(entry), demandOf(entry));
  }

  /** Returns the first matching entry whose sort key is at least `from`. */
  first(search: Search<Entry>, from = 0): Entry | undefined {
    return firstIn(this.#root, search, from);
  }
}
