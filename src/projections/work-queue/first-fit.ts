/**
 * Items in the order of their arrival, of which a claim finds the first that it may have.
 *
 * ```
 *            ┌── least demand of all ──┐
 *        ┌───┴───┐                 ┌───┴───┐          a claim goes down where the least demand
 *      32 items  32 items        32 items  …          is no more than the claimer has
 * ```
 *
 * A claimer that has too little of one thing for all items looks at one node of the tree, however many wait. The worst case
 * is a mixture, each part of which asks for another thing that the claimer lacks: then it looks at each item once, which
 * takes about 0.1 µs. Items that leave do not make the least demand larger at once; a node that was searched in vain works
 * it out anew.
 */
import { assert } from '../machine/assert.ts';
import { demandOfItem, include, type LeastDemand, noDemand } from './least-demand.ts';
import type { WorkRow } from './work-table.ts';

/** Items or nodes in one node. */
const NODE_MAX = 32;
/** Places in one entry: above the most items of a batch. */
const PLACES_PER_ENTRY = 1024;

/** Where an item stands in the order of arrival: no two items have the same number. */
export function arrivalOf({
  added_index,
  position,
}: Pick<WorkRow, 'added_index' | 'position'>): number {
  return added_index * PLACES_PER_ENTRY + position;
}

/** Who looks for an item. */
export interface Search {
  /** Whether one of the items may be what is looked for, given the least demand of all of them. */
  mayFind(least: LeastDemand): boolean;
  isFound(row: WorkRow): boolean;
}

/** A part of the tree. Everything in it comes behind everything in the parts before it. */
interface Part {
  /** Nothing in it comes before this. */
  readonly from: number;
  readonly least: LeastDemand;
  readonly size: number;
  /** @returns what does not fit into it any more: the part that follows it */
  put(row: WorkRow, asked: LeastDemand): Part | undefined;
  take(arrival: number): void;
  /** The first item that is found at `from` or behind. */
  first(search: Search, from: number): WorkRow | undefined;
}

/** The place of the last part or item that begins at `arrival` or before; -1: none does. */
function lastUpTo(length: number, arrival: number, beginsAt: (place: number) => number): number {
  let [low, high] = [0, length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (beginsAt(middle) <= arrival) low = middle + 1;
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

class Leaf implements Part {
  readonly from: number;
  readonly #rows: WorkRow[];
  least: LeastDemand;
  /** Whether an item left since the least demand was worked out. */
  #isLoose = false;

  constructor(from: number, rows: WorkRow[]) {
    this.from = from;
    this.#rows = rows;
    this.least = leastOf(rows.map(demandOfItem));
  }

  get size(): number {
    return this.#rows.length;
  }

  put(row: WorkRow, asked: LeastDemand): Part | undefined {
    include(this.least, asked);
    const place = this.#placeOf(arrivalOf(row)) + 1;
    this.#rows.splice(place, 0, row);
    return this.size > NODE_MAX ? this.#cut(cutAt(this.size, place)) : undefined;
  }

  take(arrival: number): void {
    const place = this.#placeOf(arrival);
    const row = this.#rows[place];
    assert(row !== undefined && arrivalOf(row) === arrival, 'an item that leaves is there');
    this.#rows.splice(place, 1);
    this.#isLoose = true;
  }

  first(search: Search, from: number): WorkRow | undefined {
    const begin = this.#placeOf(from - 1) + 1;
    for (let place = begin; place < this.size; place++) {
      const row = this.#rows[place] as WorkRow;
      if (search.isFound(row)) return row;
    }
    this.#tighten();
    return undefined;
  }

  #tighten(): void {
    if (!this.#isLoose) return;
    this.least = leastOf(this.#rows.map(demandOfItem));
    this.#isLoose = false;
  }

  #placeOf(arrival: number): number {
    return lastUpTo(this.size, arrival, (place) => arrivalOf(this.#rows[place] as WorkRow));
  }

  #cut(place: number): Part {
    const rows = this.#rows.splice(place);
    this.#isLoose = true;
    // At once, or the first claim that finds nothing would do it for every leaf.
    this.#tighten();
    return new Leaf(arrivalOf(rows[0] as WorkRow), rows);
  }
}

function firstIn(part: Part, search: Search, from: number): WorkRow | undefined {
  return search.mayFind(part.least) ? part.first(search, from) : undefined;
}

class Branch implements Part {
  readonly from: number;
  readonly parts: Part[];
  least: LeastDemand;

  constructor(parts: Part[]) {
    this.from = (parts[0] as Part).from;
    this.parts = parts;
    this.least = leastOf(parts.map(({ least }) => least));
  }

  get size(): number {
    return this.parts.length;
  }

  put(row: WorkRow, asked: LeastDemand): Part | undefined {
    include(this.least, asked);
    const place = this.#placeOf(arrivalOf(row));
    const rest = (this.parts[place] as Part).put(row, asked);
    if (rest === undefined) return undefined;
    this.parts.splice(place + 1, 0, rest);
    if (this.size <= NODE_MAX) return undefined;
    return new Branch(this.parts.splice(cutAt(this.size, place + 1)));
  }

  take(arrival: number): void {
    const place = this.#placeOf(arrival);
    const part = this.parts[place] as Part;
    part.take(arrival);
    if (part.size === 0) this.parts.splice(place, 1);
  }

  first(search: Search, from: number): WorkRow | undefined {
    const begin = this.#placeOf(from);
    for (let place = begin; place < this.size; place++) {
      const row = firstIn(this.parts[place] as Part, search, from);
      if (row !== undefined) return row;
    }
    if (begin === 0) this.least = leastOf(this.parts.map(({ least }) => least));
    return undefined;
  }

  /** What comes before all parts belongs to the first. */
  #placeOf(arrival: number): number {
    return Math.max(
      0,
      lastUpTo(this.size, arrival, (place) => (this.parts[place] as Part).from),
    );
  }
}

export class FirstFit {
  #root: Part = new Leaf(0, []);

  get isEmpty(): boolean {
    return this.#root.size === 0;
  }

  get least(): LeastDemand {
    return this.#root.least;
  }

  put(row: WorkRow): void {
    const rest = this.#root.put(row, demandOfItem(row));
    if (rest !== undefined) this.#root = new Branch([this.#root, rest]);
  }

  take(row: WorkRow): void {
    this.#root.take(arrivalOf(row));
    while (this.#root instanceof Branch && this.#root.size === 1)
      this.#root = this.#root.parts[0] as Part;
  }

  /** The first item that is found among those that arrived at `from` or later. */
  first(search: Search, from = 0): WorkRow | undefined {
    return firstIn(this.#root, search, from);
  }
}
