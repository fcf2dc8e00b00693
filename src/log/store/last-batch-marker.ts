/**
 * The marker: the number of the newest batch on the disk, once more, in a file beside the store.
 *
 * A disk may lose the newest of what it said it kept. LevelDB's own log then ends earlier, as it does after any
 * crash, and nothing in the store can tell. Who had acknowledged what is gone would vote, and lead, without it. So
 * the number is also kept where such a loss does not reach:
 *
 * ```
 *  batch 41, fsync ─▶ "41"    42, 43, … 57, fsync ─▶ "57"       at once, then at most every 20 ms
 *
 *  newest-batch    0        4        12
 *                  ├────────┼────────┤     crc32 = CRC-32 of store id ‖ number, big-endian
 *                  │ crc32  │ number │     written in place
 *                  └────────┴────────┘
 * ```
 *
 * It is written after its batch, so what it says was on the disk; and not synced, so that no batch waits for it. It may
 * say less: what the last 20 ms before a crash wrote, or the kernel had still to write before a power cut, is not
 * marked. One that cannot be written, or read, or is of another store, says nothing.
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

/** The store that is spoken of, and where its data directory is. */
export interface MarkedDirectory {
  readonly directory: string;
  readonly files: Files;
  readonly storeId: string;
}

/** @throws LogFault `damaged` where a batch after `batch`, the last one there, was on the disk */
export async function assertNothingGone(marked: MarkedDirectory, batch: number): Promise<void> {
  const newest = await newestMarked(marked);
  if (newest <= batch) return;
  throw damaged(
    `batch ${newest} was on the disk, but batch ${batch} is the last one there; acknowledged data is missing`,
  );
}

/** @returns 0 where nobody says anything */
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

/** In another file than before: copies of the directory that share its bytes keep theirs. */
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
  /** Undefined until the first batch, and for as long as the disk has no room for it. */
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

  /** The disk has confirmed this batch. */
  saw(batch: number): void {
    this.#newest = batch;
    if (this.#written < batch) this.#writing ??= this.#keepUp();
  }

  /** What was seen last is written when it resolves. */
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
