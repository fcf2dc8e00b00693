/**
 * Stores the activity that a node has derived from its log, in the file `filters/activity`:
 *
 * ```
 *  0        4       8
 *  ├────────┼───────┼─────────────┐
 *  │ length │ crc32 │ MessagePack │ …  the last record is null
 *  └────────┴───────┴─────────────┘
 * ```
 *
 * `length` counts the bytes after it. `crc32` also covers a version, which is not stored. The content can be derived
 * again, so the file is never synced, and may be deleted while the node is stopped.
 */
import { join } from 'node:path';
import { readCheckedValue, withChecksum } from '../format/checked-value.ts';
import { packr } from '../format/command.ts';
import type { Files, OpenFile } from './files.ts';

const LENGTH_BYTES = 4;
/** Far above the size of a record. A damaged length must not allocate gigabytes. */
const RECORD_BYTES_MAX = 16 * 1024 * 1024;

export class ActivityFile {
  readonly #directory: string;
  readonly #path: string;
  readonly #files: Files;
  readonly #version: Buffer;

  constructor(directory: string, files: Files, version: number) {
    this.#directory = directory;
    this.#path = join(directory, 'activity');
    this.#files = files;
    this.#version = Buffer.from(`activity ${version}`);
  }

  /** Replaces the file. Each record is encoded in its own turn of the event loop. */
  async write(records: Iterable<unknown>): Promise<void> {
    const draft = `${this.#path}.new`;
    await this.#files.makeDirectory(this.#directory);
    const file = await this.#files.create(draft);
    try {
      for (const record of records) await file.append(this.#encode(record));
      await file.append(this.#encode(null));
      await this.#files.rename(draft, this.#path);
    } finally {
      await file.close();
      await this.#files.remove(draft);
    }
  }

  /**
   * Yields the records in order.
   * @throws if the file is missing, incomplete, damaged or of another version.
   */
  async *read(): AsyncGenerator {
    const file = await this.#files.open(this.#path);
    try {
      for (let next = await this.#readAt(file, 0); next.record !== null;) {
        yield next.record;
        next = await this.#readAt(file, next.end);
      }
    } finally {
      await file.close();
    }
  }

  async #readAt(file: OpenFile, offset: number): Promise<{ record: unknown; end: number }> {
    const length = Math.min(
      (await file.read(offset, LENGTH_BYTES)).readUInt32BE(),
      RECORD_BYTES_MAX,
    );
    const payload = readCheckedValue(this.#version, await file.read(offset + LENGTH_BYTES, length));
    if (payload === undefined) throw new Error(`${this.#path} is damaged at byte ${offset}`);
    return { record: packr.unpack(payload), end: offset + LENGTH_BYTES + length };
  }

  #encode(record: unknown): Buffer {
    const value = withChecksum(this.#version, packr.pack(record));
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32BE(value.length);
    return Buffer.concat([length, value]);
  }
}
