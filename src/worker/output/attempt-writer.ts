/**
 * Writes the output of one attempt. What the disk does not take is dropped, and readers see a gap. At the size limit the
 * middle is dropped, so that the start and the end stay.
 *
 * A burst pauses the command until the disk has caught up. If that takes longer than `CATCH_UP_MS`, the command goes on,
 * and is not paused again before the disk has caught up.
 */
import { appendFile, mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Deque } from '../../base/deque.ts';
import { withTimeout } from '../../base/deadline.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { lengthOfLines } from './attempt-files.ts';

/** An attempt has up to this many full files, of which the first is never removed. */
const SEGMENTS = 8;
/** The limit on output that waits for the disk. The oldest is dropped first. */
const PENDING_BYTES_MAX = 8 * 2 ** 20;
/** The memory of a pending chunk beyond its bytes. */
const CHUNK_BYTES = 128;
const BURST_BYTES = PENDING_BYTES_MAX / 2;
const CATCH_UP_MS: Milliseconds = 500;

export interface AttemptWriterParts {
  readonly folder: string;
  readonly bytesMax: number;
  readonly clock: Clock;
  /** Runs a task when the disk is not busy with another. */
  readonly inTurn: (task: () => Promise<void>) => Promise<void>;
  /** Makes room for more bytes, or throws. */
  readonly reserve: (bytes: number) => Promise<void>;
  readonly onError: (error: unknown) => void;
  readonly onClosed: () => void;
}

interface WrittenFile {
  readonly start: number;
  bytes: number;
}

export class AttemptWriter {
  /** Resolves when the writer has written all that it can, after `close`. */
  readonly closed: Promise<void>;
  readonly #parts: AttemptWriterParts;
  readonly #pending = new Deque<Buffer>();
  readonly #files: WrittenFile[] = [];
  readonly #listeners = new Set<() => void>();
  #pendingBytes = 0;
  /** The offset after the last byte that was appended. */
  #end = 0;
  #size = 0;
  /** Resolves when nothing is pending. Undefined while the writer is idle. */
  #draining: Promise<void> | undefined;
  #mayPause = true;
  #isClosing = false;
  #markClosed = (): void => undefined;

  constructor(parts: AttemptWriterParts) {
    this.#parts = parts;
    this.closed = new Promise((resolve) => (this.#markClosed = resolve));
    // If the worker is killed, the folder tells an attempt that printed nothing from one whose output has expired.
    void parts.inTurn(() => this.#makeFolder().catch(parts.onError));
  }

  /** The offset up to which output has been written or dropped. */
  get size(): number {
    return this.#size;
  }

  get bytesOnDisk(): number {
    return this.#files.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Takes whole lines. If a promise is returned, the caller should pause until it resolves. */
  append(lines: Buffer): Promise<void> | undefined {
    this.#pending.push(lines);
    this.#pendingBytes += lines.length;
    this.#end += lines.length;
    while (this.#pendingBytes + CHUNK_BYTES * this.#pending.length > PENDING_BYTES_MAX)
      this.#shift();
    this.#draining ??= this.#drain();
    return this.#pauseFor(this.#draining);
  }

  close(): void {
    this.#isClosing = true;
    this.#draining ??= this.#drain();
  }

  /** Calls `listener` whenever `size` has grown, and at the end. Returns a function that removes the listener. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #pauseFor(draining: Promise<void>): Promise<void> | undefined {
    if (this.#pendingBytes < BURST_BYTES || !this.#mayPause) return undefined;
    this.#mayPause = false;
    return withTimeout(draining, {
      clock: this.#parts.clock,
      within: CATCH_UP_MS,
      otherwise: undefined,
    });
  }

  #shift(): Buffer {
    // The cast is safe because the callers have seen pending bytes.
    const chunk = this.#pending.shift() as Buffer;
    this.#pendingBytes -= chunk.length;
    return chunk;
  }

  async #drain(): Promise<void> {
    const { inTurn, onError } = this.#parts;
    do await inTurn(() => this.#writeBatch());
    while (this.#pending.length > 0);
    this.#mayPause = true;
    if (this.#isClosing) {
      await inTurn(() => this.#markEnd().catch(onError));
      this.#parts.onClosed();
      this.#markClosed();
      this.#notify();
    } else this.#draining = undefined;
  }

  async #writeBatch(): Promise<void> {
    const start = this.#end - this.#pendingBytes;
    const chunks: Buffer[] = [];
    while (this.#pending.length > 0) chunks.push(this.#shift());
    const batch = Buffer.concat(chunks);
    await this.#writeAll(batch, start).catch(this.#parts.onError);
    this.#size = start + batch.length;
    this.#notify();
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }

  async #writeAll(batch: Buffer, start: number): Promise<void> {
    for (let done = 0; done < batch.length;) {
      const next = batch.subarray(done, done + this.#segmentBytes);
      const part = next.subarray(0, lengthOfLines(next));
      await this.#write(part, start + done);
      done += part.length;
    }
  }

  get #segmentBytes(): number {
    return Math.floor(this.#parts.bytesMax / SEGMENTS);
  }

  async #write(part: Buffer, offset: number): Promise<void> {
    await this.#trim(part.length);
    await this.#parts.reserve(part.length);
    const file = this.#fileFor(part, offset) ?? (await this.#addFile(offset));
    // If the write fails, the file no longer ends at the next offset, and another one is begun.
    await appendFile(this.#pathOf(file), part, { mode: 0o600 });
    file.bytes += part.length;
  }

  #fileFor(part: Buffer, offset: number): WrittenFile | undefined {
    const last = this.#files.at(-1);
    if (last === undefined || last.start + last.bytes !== offset) return undefined;
    return last.bytes + part.length <= this.#segmentBytes ? last : undefined;
  }

  async #addFile(start: number): Promise<WrittenFile> {
    await this.#makeFolder();
    // A file whose first write failed is not worth keeping.
    if (this.#files.at(-1)?.bytes === 0) await this.#remove(this.#files.length - 1);
    const file = { start, bytes: 0 };
    this.#files.push(file);
    return file;
  }

  /** Gaps make short files, so their number has a limit of its own. */
  async #trim(coming: number): Promise<void> {
    while (this.bytesOnDisk + coming > this.#parts.bytesMax || this.#files.length > 4 * SEGMENTS)
      await this.#remove(1);
  }

  async #remove(at: number): Promise<void> {
    await rm(this.#pathOf(this.#files[at] as WrittenFile), { force: true });
    this.#files.splice(at, 1);
  }

  async #markEnd(): Promise<void> {
    await this.#makeFolder();
    await writeFile(join(this.#parts.folder, `${this.#end}.end`), '', { mode: 0o600 });
  }

  async #makeFolder(): Promise<void> {
    await mkdir(this.#parts.folder, { recursive: true, mode: 0o700 });
  }

  #pathOf({ start }: WrittenFile): string {
    return join(this.#parts.folder, `${start}.log`);
  }
}
