/**
 * Entries in order, of which a claim finds the first that it may have. The entries are the items of a group, or the groups
 * of a priority.
 *
 * ```
 *            ┌── least demand of all ──┐
 *        ┌───┴───┐                 ┌───┴───┐          a claim goes down where the least demand
 *     32 entries 32 entries     32 entries  …         is no more than the claimer has
 * ```
 *
 * A claimer that has too little of one thing for all entries looks at one node of the tree, however many wait. The worst case
 * is a mixture, each part of which asks for another thing that the claimer lacks: then it looks at each entry once, which
 * takes about 0.1 µs. Entries that leave do not make the least demand larger at once; a node that was searched in vain works
 * it out anew.
 */
import { assert } from '../../base/assert.ts';
import { include, type LeastDemand, noDemand } from './least-demand.ts';

/** Entries or nodes in one node. */
const NODE_MAX = 32;

/** How a tree reads its entries. */
export interface Ordering<Entry> {
  /** No two entries of a tree have the same number. */
  readonly orderOf: (entry: Entry) => number;
  readonly demandOf: (entry: Entry) => LeastDemand;
}

export interface Search<Entry> {
  /** Whether one of the entries may be what is looked for, given the least demand of all of them. */
  mayFind(least: LeastDemand): boolean;
  isFound(entry: Entry): boolean;
}

/** A part of the tree. Everything in it comes behind everything in the parts before it. */
interface Part<Entry> {
  /** Nothing in it comes before this. */
  readonly from: number;
  readonly least: LeastDemand;
  readonly size: number;
  /** @returns what does not fit into it any more: the part that follows it */
  put(entry: Entry, order: number, asked: LeastDemand): Part<Entry> | undefined;
  take(order: number): void;
  lower(order: number, asked: LeastDemand): void;
  /** The first entry that is found at `from` or behind. */
  first(search: Search<Entry>, from: number): Entry | undefined;
}

/** The place of the last part or entry that begins at `order` or before; -1: none does. */
function lastUpTo(length: number, order: number, beginsAt: (place: number) => number): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (beginsAt(middle) <= order) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/** Where a full part is cut: what came last of all begins a part of its own and leaves a full one behind. */
function cutAt(length: number, place: number): number {
  return place === length - 1 ? place : length >>> 1;
}

function leastOf(demands: Iterable<LeastDemand>): LeastDemand {
  const least = noDemand();
  for (const demand of demands) include(least, demand);
  return least;
}

class Leaf<Entry> implements Part<Entry> {
  readonly from: number;
  readonly #ordering: Ordering<Entry>;
  readonly #entries: Entry[];
  least: LeastDemand;
  /** Whether an entry left since the least demand was worked out. */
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

  put(entry: Entry, order: number, asked: LeastDemand): Part<Entry> | undefined {
    include(this.least, asked);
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
    include(this.least, asked);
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

  #cut(place: number): Part<Entry> {
    const from = this.#orderAt(place);
    const entries = this.#entries.splice(place);
    this.#isLoose = true;
    // At once, or the first claim that finds nothing would do it for every leaf.
    this.#tighten();
    return new Leaf(this.#ordering, from, entries);
  }
}

function firstIn<Entry>(part: Part<Entry>, search: Search<Entry>, from: number): Entry | undefined {
  return search.mayFind(part.least) ? part.first(search, from) : undefined;
}

class Branch<Entry> implements Part<Entry> {
  readonly from: number;
  readonly parts: Part<Entry>[];
  least: LeastDemand;

  constructor(parts: Part<Entry>[]) {
    this.parts = parts;
    this.from = this.#part(0).from;
    this.least = leastOf(parts.map(({ least }) => least));
  }

  get size(): number {
    return this.parts.length;
  }

  put(entry: Entry, order: number, asked: LeastDemand): Part<Entry> | undefined {
    include(this.least, asked);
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
    include(this.least, asked);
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

  #part(place: number): Part<Entry> {
    return this.parts[place] as Part<Entry>;
  }

  /** What comes before all parts belongs to the first. */
  #placeOf(order: number): number {
    return Math.max(
      0,
      lastUpTo(this.size, order, (place) => this.#part(place).from),
    );
  }
}

export class FirstFit<Entry> {
  readonly #ordering: Ordering<Entry>;
  #root: Part<Entry>;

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
      this.#root = this.#root.parts[0] as Part<Entry>;
  }

  /** Notes that the demand of an entry in the tree has become smaller. */
  lower(entry: Entry): void {
    const { orderOf, demandOf } = this.#ordering;
    this.#root.lower(orderOf(entry), demandOf(entry));
  }

  /** The first entry that is found at `from` or behind. */
  first(search: Search<Entry>, from = 0): Entry | undefined {
    return firstIn(this.#root, search, from);
  }
}
