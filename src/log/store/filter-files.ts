/**
 * Stores search filters in the directory `filters`. A file is named after its first index, and holds the filters of
 * consecutive stretches of the log:
 *
 * ```
 *  0        4       8       16     24       56          60
 *  ├────────┼───────┼───────┼──────┼────────┼───────────┼──────────────┐
 *  │ length │ crc32 │ first │ last │ digest │ frame crc │ Bloom filter │ …
 *  └────────┴───────┴───────┴──────┴────────┴───────────┴──────────────┘
 * ```
 *
 * `length` counts the bytes after it. `crc32` covers a version, which is not stored, and the bytes after it, so the
 * filters of another version read as damaged. `digest` is the outcome digest at `last`, and `frame crc` is the checksum
 * of that entry. Together they tie the filter to one log.
 *
 * Filters can be built again, so the files are never synced, and may be deleted while the node is stopped.
 */
import { join } from 'node:path';
import { readCheckedValue, withChecksum } from '../format/checked-value.ts';
import { readUint64, writeUint64 } from '../format/integer.ts';
import type { Files, OpenFile } from './files.ts';

export interface StretchFilter {
  readonly first: number;
  readonly last: number;
  readonly digest: Buffer;
  readonly frameChecksum: number;
  readonly bits: Buffer;
}

const LENGTH_BYTES = 4;
const LAST_AT = 8;
const DIGEST_AT = 16;
const FRAME_CHECKSUM_AT = 48;
const BITS_AT = 52;
/** No more than this is read from a file. It is far above what is written. */
const FILE_BYTES_MAX = 16 * 1024 * 1024;
const NAME = /^\d{16}\.bloom$/;

export function filterDirectory(dataDirectory: string): string {
  return join(dataDirectory, 'filters');
}

export class FilterFiles {
  readonly #directory: string;
  readonly #files: Files;
  readonly #version: Buffer;
  #open: { readonly first: number; readonly file: OpenFile } | undefined;

  constructor(directory: string, files: Files, version: number) {
    this.#directory = directory;
    this.#files = files;
    this.#version = Buffer.from(`filters 1, keys ${version}`);
  }

  /** The first index of the file that `append` writes to, if one is open. */
  get appending(): number | undefined {
    return this.#open?.first;
  }

  /** Returns the first index of each file, in ascending order. */
  async list(): Promise<readonly number[]> {
    const names = await this.#files.names(this.#directory);
    return names
      .filter((name) => NAME.test(name))
      .toSorted()
      .map((name) => Number.parseInt(name, 10));
  }

  /** Returns the filters of a file up to the first damage. An unreadable file has none. */
  async read(first: number): Promise<StretchFilter[]> {
    const bytes = await this.#bytesOf(first).catch(() => Buffer.alloc(0));
    const filters: StretchFilter[] = [];
    let next = first;
    for (const filter of this.#decode(bytes)) {
      if (filter.first !== next) break;
      filters.push(filter);
      next = filter.last + 1;
    }
    return filters;
  }

  /** Starts a new file, or empties an existing one. */
  async create(first: number): Promise<void> {
    await this.close();
    await this.#files.makeDirectory(this.#directory);
    this.#open = { first, file: await this.#files.create(this.#pathOf(first)) };
  }

  /** Appends to the file that was created last. After an error, that file is closed. */
  async append(filters: readonly StretchFilter[]): Promise<void> {
    try {
      await this.#open?.file.append(Buffer.concat(filters.flatMap((one) => this.#encode(one))));
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  async remove(first: number): Promise<void> {
    if (this.appending === first) await this.close();
    await this.#files.remove(this.#pathOf(first));
  }

  async close(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.file.close();
  }

  #pathOf(first: number): string {
    return join(this.#directory, `${String(first).padStart(16, '0')}.bloom`);
  }

  async #bytesOf(first: number): Promise<Buffer> {
    const file = await this.#files.open(this.#pathOf(first));
    try {
      return await file.read(0, Math.min(await file.size(), FILE_BYTES_MAX));
    } finally {
      await file.close();
    }
  }

  #encode({ first, last, digest, frameChecksum, bits }: StretchFilter): readonly Buffer[] {
    const head = Buffer.alloc(BITS_AT);
    writeUint64(head, first, 0);
    writeUint64(head, last, LAST_AT);
    head.set(digest, DIGEST_AT);
    head.writeUInt32BE(frameChecksum, FRAME_CHECKSUM_AT);
    const value = withChecksum(this.#version, Buffer.concat([head, bits]));
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32BE(value.length);
    return [length, value];
  }

  *#decode(bytes: Buffer): Generator<StretchFilter> {
    for (let start = LENGTH_BYTES; start < bytes.length;) {
      const end = start + bytes.readUInt32BE(start - LENGTH_BYTES);
      const payload = readCheckedValue(this.#version, bytes.subarray(start, end));
      if (payload === undefined || payload.length < BITS_AT) return;
      yield {
        first: readUint64(payload, 0),
        last: readUint64(payload, LAST_AT),
        digest: payload.subarray(DIGEST_AT, FRAME_CHECKSUM_AT),
        frameChecksum: payload.readUInt32BE(FRAME_CHECKSUM_AT),
        bits: payload.subarray(BITS_AT),
      };
      start = end + LENGTH_BYTES;
    }
  }
}
