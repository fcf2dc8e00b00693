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
import { damaged } from '../format/fault.ts';
import type { Files, Note } from './files.ts';
import { readUint64, writeUint64 } from '../format/integer.ts';
import { SEAL_BYTES, seal, unseal } from '../format/checked-value.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';

export function lastBatchFile(directory: string): string {
  return join(directory, 'newest-batch');
}

const REST_MS: Milliseconds = 20;
const BYTES = SEAL_BYTES + 8;
const NOTHING = (): void => undefined;

/** The data directory and the store to which a marker belongs. */
export interface MarkedDirectory {
  readonly directory: string;
  readonly files: Files;
  readonly storeId: string;
}

/** @throws LogError `damaged` if the marker names a later batch than `batch`, the last batch in the store. */
export async function assertNothingGone(marked: MarkedDirectory, batch: number): Promise<void> {
  const newest = await newestMarked(marked);
  if (newest <= batch) return;
  throw damaged(
    `batch ${newest} was on the disk, but batch ${batch} is the last one there; acknowledged data is missing`,
  );
}

/** Returns the batch number in the marker, or 0 if there is no valid marker. */
async function newestMarked({ directory, files, storeId }: MarkedDirectory): Promise<number> {
  try {
    const file = await files.open(lastBatchFile(directory));
    try {
      return numberIn(unseal(Buffer.from(storeId), await file.read(0, BYTES)));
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
async function noteOf(marked: MarkedDirectory, batch: number): Promise<Note> {
  const { directory, files } = marked;
  const path = lastBatchFile(directory);
  const file = await files.create(`${path}.new`);
  try {
    await file.append(sealedNumber(marked, batch));
    await file.sync();
  } finally {
    await file.close();
  }
  await files.rename(`${path}.new`, path);
  return files.note(path);
}

function sealedNumber({ storeId }: MarkedDirectory, batch: number): Buffer {
  const value = Buffer.allocUnsafe(BYTES);
  writeUint64(value, batch, SEAL_BYTES);
  return seal(Buffer.from(storeId), value);
}

export class LastBatchMarker {
  readonly #marked: MarkedDirectory;
  readonly #clock: Clock;
  /** The open marker file. Undefined before the first batch, and while the disk is too full to create the file. */
  #note: Note | undefined;
  #newest = 0;
  #written = 0;
  #writing: Promise<void> | undefined;
  #endRest = NOTHING;
  #stopped = false;

  constructor(marked: MarkedDirectory, clock: Clock) {
    this.#marked = marked;
    this.#clock = clock;
  }

  /** Records that `batch` is durable, and schedules an update of the marker. */
  saw(batch: number): void {
    this.#newest = batch;
    if (this.#written < batch) this.#writing ??= this.#keepUp();
  }

  /** Writes the last recorded batch number and closes the file. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#endRest();
    await this.#writing;
    await this.#note?.close().catch(NOTHING);
  }

  async #keepUp(): Promise<void> {
    while (this.#written < this.#newest) {
      this.#written = this.#newest;
      await this.#write(this.#written).catch(NOTHING);
      await this.#rest();
    }
    this.#writing = undefined;
  }

  async #write(batch: number): Promise<void> {
    if (this.#note === undefined) this.#note = await noteOf(this.#marked, batch);
    else await this.#note.write(sealedNumber(this.#marked, batch));
  }

  #rest(): Promise<void> {
    if (this.#stopped) return Promise.resolve();
    return new Promise((resolve) => {
      const cancel = this.#clock.after(REST_MS, resolve);
      this.#endRest = () => {
        cancel();
        resolve();
      };
    });
  }
}
