/**
 * The last-batch marker is a file outside the store that holds the number of the newest durable batch.
 *
 * A disk may lose its most recent writes after confirming them. LevelDB's own log then ends early, just as after a
 * crash, so the store alone cannot reveal the loss. The node could then vote or become leader without entries that it
 * had acknowledged. The marker detects this case:
 *
 * ```
 *  batch 41, fsync ─▶ "41"    42, 43, … 57, fsync ─▶ "57"       immediately, then at most every 20 ms
 *
 *  newest-batch    0        4        12
 *                  ├────────┼────────┤     crc32 = CRC-32 of store id ‖ number, big-endian
 *                  │ crc32  │ number │     written in place
 *                  └────────┴────────┘
 * ```
 *
 * The marker is written after its batch, so the batch that it names was durable. Updates are not synced, so no batch
 * waits for them. The marker may therefore lag by the last 20 ms before a crash, or by the writes that the kernel had
 * not flushed before a power cut. Write errors are ignored, as is a marker that is unreadable or belongs to another
 * store.
 */
import { join } from 'node:path';
import { damageError } from '../format/log-error.ts';
import type { Files, InPlaceFile } from './files.ts';
import { readUint64, writeUint64 } from '../format/integer.ts';
import { CHECKSUM_BYTES, writeChecksum, readCheckedValue } from '../format/checked-value.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';

export function lastBatchFile(directory: string): string {
  return join(directory, 'newest-batch');
}

const PAUSE_MS: Milliseconds = 20;
const BYTES = CHECKSUM_BYTES + 8;
const NOTHING = (): void => undefined;

/** The data directory and the store to which a marker belongs. */
export interface MarkedDirectory {
  readonly directory: string;
  readonly files: Files;
  readonly storeId: string;
}

/** @throws LogError `damaged` if the marker names a later batch than `batch`, the last batch in the store. */
export async function assertNoLostBatches(marked: MarkedDirectory, batch: number): Promise<void> {
  const newest = await readMarker(marked);
  if (newest <= batch) return;
  throw damageError(
    `batch ${newest} was on the disk, but batch ${batch} is the last one there; acknowledged data is missing`,
  );
}

/** Returns the batch number in the marker, or 0 if there is no valid marker. */
async function readMarker({ directory, files, storeId }: MarkedDirectory): Promise<number> {
  try {
    const file = await files.open(lastBatchFile(directory));
    try {
      return numberIn(readCheckedValue(Buffer.from(storeId), await file.read(0, BYTES)));
    } finally {
      await file.close();
    }
  } catch {
    return 0;
  }
}

function numberIn(payload: Buffer | undefined): number {
  return payload?.length === 8 ? readUint64(payload, 0) : 0;
}

/** Creates the marker as a new file and opens it, so that hard-linked copies of the directory keep their own marker. */
async function createMarkerFile(marked: MarkedDirectory, batch: number): Promise<InPlaceFile> {
  const { directory, files } = marked;
  const path = lastBatchFile(directory);
  const file = await files.create(`${path}.new`);
  try {
    await file.append(encodeMarker(marked, batch));
    await file.sync();
  } finally {
    await file.close();
  }
  await files.rename(`${path}.new`, path);
  return files.openInPlace(path);
}

function encodeMarker({ storeId }: MarkedDirectory, batch: number): Buffer {
  const value = Buffer.allocUnsafe(BYTES);
  writeUint64(value, batch, CHECKSUM_BYTES);
  return writeChecksum(Buffer.from(storeId), value);
}

export class LastBatchMarker {
  readonly #marked: MarkedDirectory;
  readonly #clock: Clock;
  /** The open marker file. Undefined before the first batch, and while the disk is too full to create the file. */
  #note: InPlaceFile | undefined;
  #newest = 0;
  #written = 0;
  #writing: Promise<void> | undefined;
  #endPause = NOTHING;
  #stopped = false;

  constructor(marked: MarkedDirectory, clock: Clock) {
    this.#marked = marked;
    this.#clock = clock;
  }

  /** Records that `batch` is durable, and schedules an update of the marker. */
  record(batch: number): void {
    this.#newest = batch;
    if (this.#written < batch) this.#writing ??= this.#keepUp();
  }

  /** Writes the last recorded batch number and closes the file. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#endPause();
    await this.#writing;
    await this.#note?.close().catch(NOTHING);
  }

  async #keepUp(): Promise<void> {
    while (this.#written < this.#newest) {
      this.#written = this.#newest;
      await this.#write(this.#written).catch(NOTHING);
      await this.#pause();
    }
    this.#writing = undefined;
  }

  async #write(batch: number): Promise<void> {
    if (this.#note === undefined) this.#note = await createMarkerFile(this.#marked, batch);
    else await this.#note.write(encodeMarker(this.#marked, batch));
  }

  #pause(): Promise<void> {
    if (this.#stopped) return Promise.resolve();
    return new Promise((resolve) => {
      const cancel = this.#clock.after(PAUSE_MS, resolve);
      this.#endPause = () => {
        cancel();
        resolve();
      };
    });
  }
}
