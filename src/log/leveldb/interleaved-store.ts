/**
 * A store that interleaves blocks and outcome pages in LevelDB (see `interleaving.ts`). The layout is transparent to
 * callers, provided that each range contains only one kind of key. A range of blocks is read one run at a time,
 * skipping the pages between the runs.
 *
 * ```
 *  blocks 5 000 – 9 000      1 e e e o o   2 e e e e o o
 *                              └─run─┘       └──run──┘
 * ```
 */
import {
  endOfRun,
  type InterleavedKind,
  toLogicalKey,
  kindAt,
  kindOf,
  toPhysicalKey,
  previousRunEnd,
  nextRunStart,
} from './interleaving.ts';
import type { StoreReader, ViewableStore } from './level-store.ts';
import type { Pair, Range, Store, StoreBatch } from '../store/store.ts';

class InterleavedBatch implements StoreBatch {
  readonly #batch: StoreBatch;

  constructor(batch: StoreBatch) {
    this.#batch = batch;
  }

  put(key: Buffer, value: Buffer): void {
    this.#batch.put(toPhysicalKey(key), value);
  }

  delete(key: Buffer): void {
    this.#batch.delete(toPhysicalKey(key));
  }

  write(options: { readonly sync: boolean }): Promise<void> {
    return this.#batch.write(options);
  }
}

export class InterleavedStore implements Store {
  readonly #physical: ViewableStore;

  /** @param places the underlying store, which uses physical keys */
  constructor(places: ViewableStore) {
    this.#physical = places;
  }

  batch(): StoreBatch {
    return new InterleavedBatch(this.#physical.batch());
  }

  get(key: Buffer): Promise<Buffer | undefined> {
    return this.#physical.get(toPhysicalKey(key));
  }

  getMany(keys: readonly Buffer[]): Promise<readonly (Buffer | undefined)[]> {
    return this.#physical.getMany(keys.map(toPhysicalKey));
  }

  async *scan(range: Range): AsyncGenerator<readonly Pair[]> {
    const view = this.#physical.view();
    try {
      for await (const run of runsIn(view, range)) yield* pagesOf(view.scan(run));
    } finally {
      await view.close();
    }
  }

  first(range: Range): Promise<Pair | undefined> {
    return this.#edge(range, firstOf);
  }

  last(range: Range): Promise<Pair | undefined> {
    return this.#edge(range, lastOf);
  }

  async clear(range: Range): Promise<void> {
    for await (const run of runsIn(this.#physical, range)) await this.#physical.clear(run);
  }

  reclaim(range: Range): Promise<void> {
    return this.#physical.reclaim(toPhysicalRange(range));
  }

  async erase(range?: Range): Promise<void> {
    await this.#physical.erase?.(range && toPhysicalRange(range));
  }

  /** Returns the approximate size in bytes. For a range of blocks, it includes the pages between them. */
  approximateSize(range: Range): Promise<number> {
    return this.#physical.approximateSize(toPhysicalRange(range));
  }

  close(): Promise<void> {
    return this.#physical.close();
  }

  /** Returns the first or last pair of a range. All seeks use the same snapshot of the store. */
  async #edge(range: Range, find: typeof firstOf): Promise<Pair | undefined> {
    const view = this.#physical.view();
    try {
      const pair = await find(view, kindOf(range.from), toPhysicalRange(range));
      return pair && toLogicalPair(pair);
    } finally {
      await view.close();
    }
  }
}

function toPhysicalRange({ from, to }: Range): Range {
  return { from: toPhysicalKey(from), to: toPhysicalKey(to) };
}

async function* pagesOf(scan: AsyncIterable<readonly Pair[]>): AsyncGenerator<readonly Pair[]> {
  for await (const page of scan) yield page.map(toLogicalPair);
}

function toLogicalPair([place, value]: Pair): Pair {
  return [toLogicalKey(place), value];
}

/** Splits a range into runs of physical keys, each of which contains only one kind of key. */
async function* runsIn(places: StoreReader, range: Range): AsyncGenerator<Range> {
  const kind = kindOf(range.from);
  const { from, to } = toPhysicalRange(range);
  if (kind === undefined) yield { from, to };
  else yield* runsOf(places, kind, { from, to });
}

async function* runsOf(
  places: StoreReader,
  kind: InterleavedKind,
  { from, to }: Range,
): AsyncGenerator<Range> {
  let pair = await firstOf(places, kind, { from, to });
  while (pair !== undefined) {
    const [place] = pair;
    yield { from: place, to: lesser(endOfRun(place), to) };
    pair = await firstOf(places, kind, { from: nextRunStart(place, kind), to });
  }
}

function lesser(one: Buffer, other: Buffer): Buffer {
  return one.compare(other) < 0 ? one : other;
}

type Kind = InterleavedKind | undefined;

function isOther(pair: Pair | undefined, kind: Kind): pair is Pair {
  return kind !== undefined && pair !== undefined && kindAt(pair[0]) !== kind;
}

async function firstOf(
  places: StoreReader,
  kind: Kind,
  { from, to }: Range,
): Promise<Pair | undefined> {
  let pair = await places.first({ from, to });
  while (isOther(pair, kind))
    pair = await places.first({ from: nextRunStart(pair[0], kind as InterleavedKind), to });
  return pair;
}

async function lastOf(
  places: StoreReader,
  kind: Kind,
  { from, to }: Range,
): Promise<Pair | undefined> {
  let pair = await places.last({ from, to });
  while (isOther(pair, kind))
    pair = await places.last({ from, to: previousRunEnd(pair[0], kind as InterleavedKind) });
  return pair;
}
