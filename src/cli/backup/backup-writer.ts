/** Writes a backup file in the format described in `backup-file.ts`. */
import type { FileHandle } from 'node:fs/promises';
import type { AuditEntry } from '../../log/format/audit-record.ts';
import { encodeRecord } from '../log/sources/recorded-bytes.ts';
import { type GroupHeader, type Header, LENGTH_BYTES, MAGIC } from './backup-file.ts';

const NOTHING = Buffer.alloc(0);

/** The content of a group, as sequences of non-empty parts. */
export interface GroupContent {
  readonly snapshot: AsyncIterable<Uint8Array>;
  readonly entries: AsyncIterable<readonly AuditEntry[]>;
}

export class BackupWriter {
  readonly #file: FileHandle;
  #groups = 0;
  #end = 0;

  constructor(file: FileHandle) {
    this.#file = file;
  }

  async begin(header: Header): Promise<void> {
    await this.#write(MAGIC);
    await this.#json(header);
  }

  /** Writes one group. On error, truncates the partial section, so that the caller can retry. */
  async group(header: GroupHeader, content: GroupContent): Promise<void> {
    const start = this.#end;
    try {
      await this.#json(header);
      await this.#run(content.snapshot);
      await this.#run(encodeEntries(content.entries));
      this.#groups += 1;
    } catch (error) {
      await this.#file.truncate(start);
      this.#end = start;
      throw error;
    }
  }

  async end(): Promise<void> {
    await this.#json({ groups: this.#groups });
    await this.#file.sync();
  }

  async #run(parts: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const part of parts) await this.#part(part);
    await this.#part(NOTHING);
  }

  #json(value: object): Promise<void> {
    return this.#part(Buffer.from(JSON.stringify(value)));
  }

  #part(bytes: Uint8Array): Promise<void> {
    const length = Buffer.allocUnsafe(LENGTH_BYTES);
    length.writeUInt32BE(bytes.length);
    return this.#write(Buffer.concat([length, bytes]));
  }

  async #write(bytes: Buffer): Promise<void> {
    for (let done = 0; done < bytes.length;) {
      const left = bytes.length - done;
      const { bytesWritten } = await this.#file.write(bytes, done, left, this.#end);
      done += bytesWritten;
      this.#end += bytesWritten;
    }
  }
}

async function* encodeEntries(entries: GroupContent['entries']): AsyncGenerator<Buffer> {
  for await (const part of entries)
    if (part.length > 0) yield Buffer.concat(part.map(encodeRecord));
}
