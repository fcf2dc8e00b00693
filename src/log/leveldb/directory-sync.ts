/**
 * Makes the directory entries of new files durable. LevelDB syncs the contents of a log file, but not the directory in
 * which it has just created the file (1.20, `DBImpl::MakeRoomForWrite`), and fsync(2) does not do so implicitly. After
 * a power cut the file could be missing, along with the acknowledged writes in it.
 */
import { platform } from 'node:os';
import { closeSync, fstatSync, fsync, openSync } from 'node:fs';
import { promisify } from 'node:util';
import type { Milliseconds } from '../../base/time.ts';

/**
 * An upper bound on the granularity of file timestamps, in milliseconds. The kernel's clock ticks every 1 to 10 ms, and
 * two changes within one tick get the same mtime.
 */
const TICK_MS = 20;

export class DirectorySync {
  readonly #handle: number | undefined;
  readonly #now: () => Milliseconds;
  /** The mtime of the directory at the last sync. Undefined if a later change could have the same mtime. */
  #synced: number | undefined;

  /** @param now the wall clock. If it always returns 0, the directory is synced on every call. */
  constructor(directory: string, now: () => Milliseconds) {
    this.#now = now;
    // Windows cannot open directories. Its file system journals directory changes.
    this.#handle = platform() === 'win32' ? undefined : openSync(directory, 'r');
  }

  /** Syncs the directory if it may have changed. Resolves when all current directory entries are durable. */
  async sync(): Promise<void> {
    if (this.#handle === undefined) return;
    const changed = fstatSync(this.#handle).mtimeMs;
    if (changed === this.#synced) return;
    const isOver = this.#now() - changed > TICK_MS;
    await promisify(fsync)(this.#handle);
    this.#synced = isOver ? changed : undefined;
  }

  close(): void {
    if (this.#handle !== undefined) closeSync(this.#handle);
  }
}
