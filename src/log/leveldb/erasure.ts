/**
 * Removes deleted values from the files of a LevelDB. One `CompactRange` does not guarantee that (LevelDB 1.20,
 * `db_impl.cc`):
 *
 * | a deleted value stays | remedy |
 * |---|---|
 * | while a snapshot from before its deletion is open | wait for the open readers |
 * | in a table of the deepest level, which is rewritten only if a key arrives from above | delete a key inside each table |
 * | in a replaced table, until no iterator uses it and another compaction ends | wait again, and flush the memtable |
 *
 * The manifest and LevelDB's `LOG` hold keys, but no values.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Range, Store } from '../store/store.ts';
import { parseManifest } from './manifest.ts';

export const EVERY_KEY: Range = { from: Buffer.of(0), to: Buffer.of(0xff) };
/** A range without keys. Compacting it only flushes the memtable and deletes obsolete files. */
const NO_KEY: Range = { from: Buffer.of(0xff), to: Buffer.of(0xff) };
/** Appended to a key to get one that sorts directly after it and is never written. */
const UNUSED_SUFFIX = Buffer.from('\0erase');

interface Reader {
  close(): Promise<void>;
}

/** Tracks the open iterators and snapshots of a store. */
export class OpenReaders {
  /** Each open reader, with the callbacks that wait for it. */
  readonly #open = new Map<Reader, (() => void)[]>();

  add<Opened extends Reader>(reader: Opened): Opened {
    this.#open.set(reader, []);
    return reader;
  }

  async close(reader: Reader): Promise<void> {
    await reader.close().finally(() => this.#release(reader));
  }

  /** Resolves when the readers that are open now have been closed. */
  async closed(): Promise<void> {
    const waits = [...this.#open.values()].map(
      (waiting) => new Promise<void>((resolve) => waiting.push(resolve)),
    );
    await Promise.all(waits);
  }

  /** Ends all waits. Closing the store closes its readers. */
  releaseAll(): void {
    for (const reader of this.#open.keys()) this.#release(reader);
  }

  #release(reader: Reader): void {
    for (const resolve of this.#open.get(reader) ?? []) resolve();
    this.#open.delete(reader);
  }
}

export interface ErasedStore {
  readonly directory: string;
  readonly store: Pick<Store, 'batch' | 'reclaim'>;
  readonly readers: OpenReaders;
}

export async function eraseDeleted(erased: ErasedStore, range: Range): Promise<void> {
  const { directory, store, readers } = erased;
  await readers.closed();
  await store.reclaim(NO_KEY);
  const batch = store.batch();
  for (const key of await keyInEachTable(directory, range))
    batch.delete(Buffer.concat([key, UNUSED_SUFFIX]));
  await batch.write({ sync: true });
  await store.reclaim({ from: range.from, to: Buffer.concat([range.to, UNUSED_SUFFIX]) });
  await readers.closed();
  await store.reclaim(NO_KEY);
}

/** Returns, for each table that overlaps the range, the first key that both span. */
async function keyInEachTable(directory: string, { from, to }: Range): Promise<readonly Buffer[]> {
  const current = await readFile(join(directory, 'CURRENT'), 'latin1');
  const { spans } = parseManifest(await readFile(join(directory, current.trim())));
  return [...spans.values()]
    .filter((span) => span.from.compare(to) <= 0 && span.to.compare(from) >= 0)
    .map((span) => (span.from.compare(from) > 0 ? span.from : from));
}
