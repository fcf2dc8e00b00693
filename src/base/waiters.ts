/**
 * Stores waiters under increasing numbers. Most waiters are removed in the order in which they were added, so they are
 * kept in a queue. A waiter that stays much longer than its successors moves to an overflow map, which keeps the queue
 * short.
 *
 * ```
 *   overflow     queue
 *   3  17      │ 901 waiting   902 removed   903 waiting │
 *              first
 * ```
 *
 * A single Map would burden the garbage collector. If a Map is filled and emptied thousands of times per second, V8
 * rehashes it every few milliseconds, and each discarded hash table points to its successor. Once one table is promoted
 * to the old generation, all later tables and their waiters are promoted too.
 *
 * The queue has at most `2 · size + SPARE` slots. The caller must limit the number of waiters.
 */
import { Deque } from './deque.ts';

/**
 * The allowance of empty slots in the queue. When it is exceeded, the older half of the queue moves to the overflow
 * map.
 */
const SPARE = 1024;

export class Waiters<Waiter> {
  readonly #queue = new Deque<Waiter | undefined>();
  readonly #overflow = new Map<number, Waiter>();
  #first = 1;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The number of slots in use, including those of removed waiters. It is a measure of memory usage. */
  get slots(): number {
    return this.#queue.length + this.#overflow.size;
  }

  /** Adds a waiter and returns its number, which is positive and greater than all earlier numbers. */
  add(waiter: Waiter): number {
    this.#queue.push(waiter);
    this.#size += 1;
    const number = this.newest;
    if (this.#queue.length > 2 * this.#size + SPARE) this.#moveToOverflow();
    return number;
  }

  /** Removes and returns the waiter with this number. Returns undefined if there is none. */
  take(number: number): Waiter | undefined {
    const waiter = number < this.#first ? this.#fromOverflow(number) : this.#fromQueue(number);
    if (waiter !== undefined) this.#size -= 1;
    return waiter;
  }

  /** The most recently assigned number, or 0 if none has been assigned. */
  get newest(): number {
    return this.#first + this.#queue.length - 1;
  }

  /** Removes and returns all waiters, in ascending order of their numbers. */
  takeAll(): Waiter[] {
    return this.takeUpTo(this.newest);
  }

  /** Removes and returns the waiters with numbers up to and including `number`, in ascending order. */
  takeUpTo(number: number): Waiter[] {
    const taken = this.#takeOverflowUpTo(number);
    while (this.#first <= number && this.#queue.length > 0) {
      const waiter = this.#shift();
      if (waiter !== undefined) taken.push(waiter);
    }
    this.#size -= taken.length;
    return taken;
  }

  #takeOverflowUpTo(most: number): Waiter[] {
    const taken: Waiter[] = [];
    for (const [number, waiter] of this.#overflow)
      if (number <= most) {
        taken.push(waiter);
        this.#overflow.delete(number);
      }
    return taken;
  }

  #fromOverflow(number: number): Waiter | undefined {
    const waiter = this.#overflow.get(number);
    this.#overflow.delete(number);
    return waiter;
  }

  #fromQueue(number: number): Waiter | undefined {
    const place = number - this.#first;
    const waiter = this.#queue.at(place);
    if (waiter !== undefined) this.#queue.set(place, undefined);
    while (this.#queue.length > 0 && this.#queue.at(0) === undefined) this.#shift();
    return waiter;
  }

  #moveToOverflow(): void {
    for (let left = this.#queue.length / 2; left >= 1; left--) {
      const number = this.#first;
      const waiter = this.#shift();
      if (waiter !== undefined) this.#overflow.set(number, waiter);
    }
  }

  #shift(): Waiter | undefined {
    this.#first += 1;
    return this.#queue.shift();
  }
}
