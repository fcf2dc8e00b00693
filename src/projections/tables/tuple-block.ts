/**
 * A few sorted tuples of one width, part behind part in one array, each ending in its key.
 *
 * ```
 *  width 3     [ · · ·   · · ·   'a' 1 'k1'   'a' 7 'k2'   'b' 2 'k3' ]
 *                └─ vacant ──┘   └ start                              └ end
 * ```
 *
 * A gap is closed from the nearer end. Queues lose their first tuple and gain a last one, and then nothing moves: each
 * part that moves in an old array passes the collector's write barrier.
 */

type Part = string | number;
export type Tuple = readonly Part[];

/** Undefined for a bound, which has no key and may be shorter than the tuples. */
export type Key = string | undefined;

/** Text, so that V8 never keeps the numbers of a block unboxed and boxes them at every look. */
const VACANT = '';
/** Beyond so many vacant places the tuples move to a new array. */
const VACANT_MAX = 512;

export class TupleBlock {
  readonly #width: number;
  #parts: Part[];
  #start: number;

  constructor(width: number, parts: Part[] = [VACANT], start = 1) {
    this.#width = width;
    this.#parts = parts;
    this.#start = start;
  }

  get start(): number {
    return this.#start;
  }

  get end(): number {
    return this.#parts.length;
  }

  get size(): number {
    return (this.end - this.#start) / this.#width;
  }

  /** The tuple that begins at a place, with its key. */
  at(place: number): Tuple {
    return this.#parts.slice(place, place + this.#width);
  }

  holdsAt(place: number, tuple: Tuple, key: Key): boolean {
    return place < this.end && this.#compare(place, tuple, key) === 0;
  }

  endsBelow(tuple: Tuple, key: Key): boolean {
    return this.#start === this.end || this.#compare(this.end - this.#width, tuple, key) < 0;
  }

  /** The place of the first tuple that is not below this one; the end if all are. */
  placeOf(tuple: Tuple, key: Key): number {
    let low = 0;
    let high = this.size;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compare(this.#start + middle * this.#width, tuple, key) < 0) low = middle + 1;
      else high = middle;
    }
    return this.#start + low * this.#width;
  }

  insert(place: number, tuple: Tuple, key: string): void {
    const parts = this.#parts;
    const { end } = this;
    // By index: tuples are arrays of several kinds, so V8 would allocate an iterator for each.
    for (let part = 0; part < tuple.length; part++) parts.push(tuple[part] as Part);
    parts.push(key);
    if (place === end) return;
    this.#moveUp(place, end);
    for (let part = 0; part < tuple.length; part++) parts[place + part] = tuple[part] as Part;
    parts[place + tuple.length] = key;
  }

  remove(place: number): void {
    if (place - this.#start < this.end - place - this.#width) this.#closeFromFront(place);
    else this.#closeFromBack(place);
  }

  /** Keeps so many tuples. @returns a block of the others */
  split(kept: number): TupleBlock {
    const place = this.#start + kept * this.#width;
    const rest = new TupleBlock(this.#width, this.#parts.slice(place), 0);
    this.#keepUpTo(place);
    return rest;
  }

  /** Takes the tuples of the block that follows it. */
  join(next: TupleBlock): void {
    this.#parts.push(...next.#parts.slice(next.#start));
  }

  #closeFromFront(place: number): void {
    this.#moveUp(this.#start, place);
    for (let part = 0; part < this.#width; part++) this.#parts[this.#start++] = VACANT;
    if (this.#start > VACANT_MAX) this.#keepUpTo(this.end);
  }

  #closeFromBack(place: number): void {
    const parts = this.#parts;
    const width = this.#width;
    for (let at = place + width; at < parts.length; at++) parts[at - width] = parts[at] as Part;
    for (let part = 0; part < width; part++) parts.pop();
  }

  /** Moves the tuples between two places one tuple further back. */
  #moveUp(from: number, to: number): void {
    const parts = this.#parts;
    const width = this.#width;
    for (let at = to - 1; at >= from; at--) parts[at + width] = parts[at] as Part;
  }

  /** A copy has no room to spare; an array that grew has up to half of its length. */
  #keepUpTo(end: number): void {
    this.#parts = this.#parts.slice(this.#start, end);
    this.#start = 0;
  }

  /** Compares the tuple at a place with another, or with a bound: a prefix comes first. */
  #compare(place: number, tuple: Tuple, key: Key): number {
    const parts = this.#parts;
    const shared = Math.min(this.#width, tuple.length);
    for (let part = 0; part < shared; part++) {
      const order = compareParts(parts[place + part] as Part, tuple[part] as Part);
      if (order !== 0) return order;
    }
    return key === undefined
      ? this.#width - tuple.length
      : compareTexts(parts[place + shared] as string, key);
  }
}

/** Numbers by themselves: an operator that has met both kinds is twice as slow for each. */
function compareParts(one: Part, other: Part): number {
  return typeof one === 'number'
    ? compareNumbers(one, other as number)
    : compareTexts(one, other as string);
}

function compareNumbers(one: number, other: number): number {
  if (one === other) return 0;
  return one < other ? -1 : 1;
}

function compareTexts(one: string, other: string): number {
  if (one === other) return 0;
  return one < other ? -1 : 1;
}
