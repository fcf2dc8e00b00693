/**
 * Keeps the output of a worker's attempts on its disk, and reads it for `quorate work logs`.
 *
 * All file operations run one at a time. A disk that hangs thus blocks one thread of Node's pool, and no job.
 */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { OutputAnswer, OutputRead } from '../../api/responses/output.ts';
import { ConcurrencyLimit } from '../../base/concurrency-limit.ts';
import { withTimeout } from '../../base/deadline.ts';
import { sleepUnlessAborted } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { ignoreNotFound } from '../../log/store/directory.ts';
import { formatDuration, formatSize } from '../../base/format.ts';
import { type AttemptKey, findTail, folderNameOf, listFiles, readText } from './attempt-files.ts';
import { AttemptWriter } from './attempt-writer.ts';
import { FOLDER_BYTES, OutputRetention, SWEEP_MS } from './output-retention.ts';

/** The least that an attempt keeps, however many slots share the total. */
export const ATTEMPT_BYTES_MIN = 16 * 1024;
/** The limit on attempts that have ended and still wait for the disk. Beyond it, new attempts keep nothing. */
const UNWRITTEN_MAX = 32;
const CLOSE_MS: Milliseconds = 5_000;
const WARN_MS: Milliseconds = 10 * 60_000;
const NOTHING = { text: '', offset: 0, size: 0, is_writing: false } as const;
const NO_FILES = { segments: [], size: 0 } as const;

export interface OutputStoreOptions {
  readonly folder: string;
  readonly attemptBytes: number;
  /** With 0, nothing is kept. */
  readonly totalBytes: number;
  readonly ageMs: Milliseconds;
  readonly slots: number;
  readonly clock: Clock;
  readonly warn: (problem: string) => void;
}

export class OutputStore {
  readonly #options: OutputStoreOptions;
  readonly #running = new Map<string, AttemptWriter>();
  readonly #retention: OutputRetention;
  readonly #disk = new ConcurrencyLimit(1);
  readonly #stop = new AbortController();
  #lastError: { readonly text: string; readonly at: Milliseconds } | undefined;

  constructor(options: OutputStoreOptions) {
    this.#options = options;
    this.#retention = new OutputRetention({ ...options, running: this.#running });
  }

  /** Applies the limits to what earlier runs have left, now and then once a minute. Resolves after `close`. */
  async keepSweeping(): Promise<void> {
    const { clock, ageMs } = this.#options;
    const interval = Math.min(SWEEP_MS, Math.max(1_000, ageMs));
    do await this.sweep().catch((error: unknown) => this.#failed(error));
    while (await sleepUnlessAborted(clock, interval, this.#stop.signal));
  }

  async sweep(): Promise<void> {
    const { folder, totalBytes } = this.#options;
    if (totalBytes > 0) await this.#inTurn(() => mkdir(folder, { recursive: true, mode: 0o700 }));
    for (const name of await this.#inTurn(() => this.#retention.survey()))
      await this.#measure(name);
    await this.#inTurn(() => this.#retention.expire());
  }

  /** Returns undefined if nothing can be kept. */
  open(key: AttemptKey): AttemptWriter | undefined {
    const { folder, attemptBytes, totalBytes, slots, clock } = this.#options;
    if (totalBytes === 0) return undefined;
    if (this.#running.size >= slots + UNWRITTEN_MAX) return this.#failed('the disk is too slow');
    const name = folderNameOf(key);
    const share = Math.floor(totalBytes / slots) - FOLDER_BYTES;
    const writer: AttemptWriter = new AttemptWriter({
      folder: join(folder, name),
      bytesMax: Math.max(ATTEMPT_BYTES_MIN, Math.min(attemptBytes, share)),
      clock,
      inTurn: (task) => this.#inTurn(task),
      reserve: (bytes) => this.#retention.reserve(bytes),
      onError: (error) => this.#failed(error),
      onClosed: () => {
        this.#running.delete(name);
        this.#retention.add(name, writer.bytesOnDisk);
      },
    });
    this.#running.set(name, writer);
    return writer;
  }

  /** Answers a request. If there is no text yet and the command runs, waits for `wait_ms`. Never rejects. */
  async read(read: OutputRead, signal: AbortSignal): Promise<OutputAnswer> {
    if (this.#options.totalBytes === 0) return { ...NOTHING, kind: 'off' };
    const writer = this.#running.get(folderNameOf(read));
    const first = await this.#readNow(read);
    if (writer === undefined || !isWorthWaiting(first, read)) return first;
    const { offset } = first;
    await this.#waitForText(writer, { ...read, offset }, signal);
    return this.#readNow({ ...read, offset, tail: undefined });
  }

  /** Waits a short while for output that is not written yet. */
  async close(): Promise<void> {
    this.#stop.abort();
    const written = Promise.all([...this.#running.values()].map(({ closed }) => closed));
    await withTimeout(written, { clock: this.#options.clock, within: CLOSE_MS, otherwise: [] });
  }

  #inTurn<Value>(task: () => Promise<Value>): Promise<Value> {
    return this.#disk.run({}, 'urgent', task);
  }

  /** Each folder takes a turn of its own, so that a long survey delays no output. */
  async #measure(name: string): Promise<void> {
    if (this.#stop.signal.aborted) return;
    await this.#inTurn(() => this.#retention.measure(name).catch(() => undefined));
  }

  async #waitForText(writer: AttemptWriter, read: OutputRead, signal: AbortSignal): Promise<void> {
    if (writer.size > read.offset || signal.aborted) return;
    const changed = new AbortController();
    const wake = (): void => changed.abort();
    const unlisten = writer.listen(wake);
    signal.addEventListener('abort', wake, { signal: changed.signal });
    if (this.#running.has(folderNameOf(read)))
      await sleepUnlessAborted(this.#options.clock, read.wait_ms, changed.signal);
    wake();
    unlisten();
  }

  #readNow(read: OutputRead): Promise<OutputAnswer> {
    return this.#inTurn(() => this.#readFiles(read)).catch((error: unknown) => ({
      ...NOTHING,
      kind: 'unreadable',
      text: messageOf(error),
    }));
  }

  async #readFiles(read: OutputRead): Promise<OutputAnswer> {
    const name = folderNameOf(read);
    const files = await listFiles(join(this.#options.folder, name)).catch(ignoreNotFound);
    const writer = this.#running.get(name);
    if (writer === undefined) return files === undefined ? this.#unknown() : answer(files, read);
    const running = { ...NO_FILES, ...files, size: writer.size };
    return { ...(await answer(running, read)), is_writing: true };
  }

  #unknown(): OutputAnswer {
    const { ageMs, totalBytes } = this.#options;
    const limits = `${formatSize(totalBytes)} for up to ${formatDuration(ageMs)}`;
    const failure = this.#lastError && `, and its disk has failed (${this.#lastError.text})`;
    return { ...NOTHING, kind: 'unknown', text: `${limits}${failure ?? ''}` };
  }

  #failed(error: unknown): undefined {
    const { clock, folder, warn } = this.#options;
    if (this.#lastError !== undefined && clock.monotonic() < this.#lastError.at + WARN_MS) return;
    this.#lastError = { text: messageOf(error), at: clock.monotonic() };
    warn(
      `output cannot be kept in ${folder}: ${messageOf(error)}; jobs go on, but \`quorate work logs\` will have gaps; free some space, or set --state-dir`,
    );
  }
}

async function answer(
  files: Parameters<typeof findTail>[0],
  { offset, tail }: OutputRead,
): Promise<OutputAnswer> {
  const { segments, size } = files;
  const from = tail === undefined ? offset : await findTail(files, tail);
  const found = (await readText(segments, from)) ?? { offset: Math.max(from, size), text: '' };
  return { kind: 'output', ...found, size, is_writing: false };
}

function isWorthWaiting(found: OutputAnswer, read: OutputRead): boolean {
  return read.wait_ms > 0 && found.kind === 'output' && !hasNews(found, read);
}

/** A gap is news, too. */
function hasNews({ text, offset }: OutputAnswer, read: OutputRead): boolean {
  return text !== '' || (read.tail === undefined && offset > read.offset);
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
