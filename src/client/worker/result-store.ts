/**
 * Decides when a worker's results are written to its directory, and finds the results that other processes left there.
 * A disk that fails causes a warning, and never delays or fails a result.
 */
import { ConcurrencyLimit } from '../../base/concurrency-limit.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { QuorateError } from '../connection/errors.ts';
import { reasonOf } from '../connection/failures.ts';
import type { WorkEvent } from './reporting.ts';
import { encodeResult, type FinishedResult, type ResultFiles } from './result-files.ts';

/**
 * The result of a job that took less than `SHORT_JOB_MS` is written only if the service has not decided it within
 * `SHORT_JOB_DELAY_MS`. A crash in that time loses less than a second of work, and short jobs need no fsync.
 */
const SHORT_JOB_MS: Milliseconds = 500;
const SHORT_JOB_DELAY_MS: Milliseconds = 250;
/** Half of libuv's default thread pool, so that name lookups still get a thread while the disk is slow. */
const WRITES_AT_ONCE = 2;

/** The copy of one result on disk. No method rejects. */
export interface StoredCopy {
  /** Writes the file unless it is written. Resolves with its path, or with undefined if the write failed. */
  readonly save: () => Promise<string | undefined>;
  /** Ends this worker's use of the copy, and removes the file if the service has decided the result. */
  readonly close: (isDecided: boolean) => void;
}

export interface FoundResult {
  readonly finished: FinishedResult;
  readonly copy: StoredCopy;
}

interface ResultStoreParts {
  readonly files: ResultFiles;
  readonly clock: Clock;
  readonly emit: (event: WorkEvent) => void;
}

interface CopyState {
  /** Set once the file is written. */
  name: string | undefined;
  writing: Promise<string | undefined> | undefined;
  isClosed: boolean;
}

export class ResultStore {
  readonly #parts: ResultStoreParts;
  readonly #writes = new ConcurrencyLimit(WRITES_AT_ONCE);
  /** The files of results that this worker is handing in. */
  readonly #open = new Set<string>();
  /** Files that still exist, and that this worker does not try again. */
  #skipped = new Set<string>();
  /** The files of the last scan. */
  #listed: ReadonlySet<string> | undefined;
  readonly #closing = new Set<Promise<void>>();
  #isFailing = false;

  constructor(parts: ResultStoreParts) {
    this.#parts = parts;
  }

  /** Prepares the directory, and warns if it cannot be written. Never rejects. */
  async prepare(): Promise<void> {
    const { files, clock } = this.#parts;
    await files.prepare(clock.now()).catch((error: unknown) => this.#writeFailed(error));
  }

  /** Starts to store a result of this worker, whose job took `jobMs`. */
  keep(finished: FinishedResult, jobMs: Milliseconds): StoredCopy {
    const state: CopyState = { name: undefined, writing: undefined, isClosed: false };
    const save = (): Promise<string | undefined> => this.#save(finished, state);
    let cancel: (() => void) | undefined;
    if (jobMs >= SHORT_JOB_MS) void save();
    else cancel = this.#parts.clock.after(SHORT_JOB_DELAY_MS, () => void save());
    const close = (isDecided: boolean): void => {
      cancel?.();
      this.#close(state, isDecided);
    };
    return { save, close };
  }

  /**
   * Returns up to `max` results of other processes. After the first scan a file must have been there for two scans,
   * because a live worker usually removes its file at once. Never rejects.
   */
  async scan(max: number): Promise<readonly FoundResult[]> {
    const names = await this.#parts.files.list().catch(() => []);
    const ready = names.filter(
      (name) => this.#isUntried(name) && this.#listed?.has(name) !== false,
    );
    this.#listed = new Set(names);
    this.#skipped = new Set(names.filter((name) => this.#skipped.has(name)));
    const found: FoundResult[] = [];
    for (const name of ready) if (found.length < max) found.push(...(await this.#adopt(name)));
    return found;
  }

  /** Resolves when the files of all decided results are removed. */
  async flush(): Promise<void> {
    await Promise.all(this.#closing);
  }

  #isUntried(name: string): boolean {
    return !this.#open.has(name) && !this.#skipped.has(name);
  }

  async #adopt(name: string): Promise<readonly FoundResult[]> {
    const { files } = this.#parts;
    try {
      const finished = await files.read(name);
      const writing = Promise.resolve(files.pathOf(name));
      const state: CopyState = { name, writing, isClosed: false };
      const close = (isDecided: boolean): void => this.#close(state, isDecided);
      this.#open.add(name);
      return [{ finished, copy: { save: () => writing, close } }];
    } catch (error) {
      this.#readFailed(name, reasonOf(error));
      return [];
    }
  }

  #readFailed(name: string, reason: string): void {
    // Another worker has handed the result in.
    if (reason === 'ENOENT') return;
    this.#skipped.add(name);
    this.#warn(`${this.#parts.files.pathOf(name)} is skipped (${reason}); check it, and remove it`);
  }

  #save(finished: FinishedResult, state: CopyState): Promise<string | undefined> {
    state.writing ??= this.#writes
      .run(state, 'urgent', () => this.#write(finished, state))
      .catch((error: unknown) => {
        state.writing = undefined;
        // A result that is not JSON fails its item, which says nothing about the disk.
        if (!(error instanceof QuorateError)) this.#writeFailed(error);
        return undefined;
      });
    return state.writing;
  }

  async #write(finished: FinishedResult, state: CopyState): Promise<string | undefined> {
    if (state.isClosed) return undefined;
    const file = encodeResult(finished);
    await this.#parts.files.write(file);
    state.name = file.name;
    this.#open.add(file.name);
    this.#isFailing = false;
    return this.#parts.files.pathOf(file.name);
  }

  #close(state: CopyState, isDecided: boolean): void {
    state.isClosed = true;
    if (state.writing === undefined) return;
    const closing = state.writing
      .then(() => this.#release(state, isDecided))
      .finally(() => this.#closing.delete(closing));
    this.#closing.add(closing);
  }

  async #release({ name }: CopyState, isDecided: boolean): Promise<void> {
    if (name === undefined) return;
    if (isDecided) await this.#parts.files.remove(name).catch(() => this.#skipped.add(name));
    else this.#skipped.add(name);
    this.#open.delete(name);
  }

  /** Warns once, and again only after a write has succeeded. */
  #writeFailed(error: unknown): void {
    if (this.#isFailing) return;
    this.#isFailing = true;
    this.#warn(
      `${this.#parts.files.directory} cannot be written (${reasonOf(error)}), so results are kept in memory and ` +
        'would not survive a restart; make room there, or choose another directory',
    );
  }

  #warn(detail: string): void {
    this.#parts.emit({ kind: 'warning', detail });
  }
}
