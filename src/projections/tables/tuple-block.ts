/**
 * A small block of sorted tuples that have the same width and end in a key. Their parts are stored consecutively in one
 * array.
 *
 * ```
 *  width 3     [ · · ·   · · ·   'a' 1 'k1'   'a' 7 'k2'   'b' 2 'k3' ]
 *                └─ vacant ──┘   └ start                              └ end
 * ```
 *
 * A gap is closed from the nearer end, so a queue that removes at the front and appends at the back moves nothing.
 * Moves are costly, because each write to an old-generation array passes the garbage collector's write barrier.
 */

type Part = string | number;
export type Tuple = readonly Part[];

/** The key of a tuple. Undefined for a search bound, which has no key and may be shorter than the tuples. */
export type Key = string | undefined;

/**
 * Filler for vacant slots. It is a string so that V8 never stores a block's numbers unboxed and boxes them on every
 * read.
 */
const VACANT = '';
/** Above this many vacant slots, the tuples are copied to a new array. */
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

  /** Returns the tuple that starts at an offset, including its key. */
  at(place: number): Tuple {
    return this.#parts.slice(place, place + this.#width);
  }

  holdsAt(place: number, tuple: Tuple, key: Key): boolean {
    return place < this.end && this.#compare(place, tuple, key) === 0;
  }

  endsBelow(tuple: Tuple, key: Key): boolean {
    return this.#start === this.end || this.#compare(this.end - this.#width, tuple, key) < 0;
  }

  /** Returns the offset of the first tuple that is not below the given tuple, or `end` if there is none. */
  offsetOf(tuple: Tuple, key: Key): number {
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
    // Use an indexed loop, because tuples have several element kinds and V8 would allocate an iterator for each tuple.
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

  /** Keeps the first `kept` tuples and returns a new block with the rest. */
  split(kept: number): TupleBlock {
    const place = this.#start + kept * this.#width;
    const rest = new TupleBlock(this.#width, this.#parts.slice(place), 0);
    this.#keepUpTo(place);
    return rest;
  }

  /** Appends the tuples of the next block. */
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

  /** Shifts the tuples between two offsets toward the end by one tuple. */
  #moveUp(from: number, to: number): void {
    const parts = this.#parts;
    const width = this.#width;
    for (let at = to - 1; at >= from; at--) parts[at + width] = parts[at] as Part;
  }

  /**
   * Copies the tuples before offset `end` to a new array. The copy has no spare capacity, whereas a grown array has up
   * to 50%.
   */
  #keepUpTo(end: number): void {
    this.#parts = this.#parts.slice(this.#start, end);
    this.#start = 0;
  }

  /** Compares the tuple at an offset with another tuple or a bound. A prefix sorts first. */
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

/**
 * Compares numbers and strings in separate functions, because an operator that V8 has seen with both types is twice as
 * slow.
 */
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
