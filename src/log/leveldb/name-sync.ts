/**
 * Makes the names of new files durable. LevelDB syncs what it writes into a log file, but not the directory in which it has
 * just created that file (1.20, `DBImpl::MakeRoomForWrite`); fsync(2) leaves it to the caller. After a power cut the file could
 * be missing with everything acknowledged out of it.
 */
import { platform } from 'node:os';
import { closeSync, fstatSync, fsync, openSync } from 'node:fs';
import { promisify } from 'node:util';
import type { Milliseconds } from '../../base/time.ts';

/** The kernel stamps changes with a clock that ticks every 1 to 10 ms: within a tick a second change looks like the first. */
const TICK_MS = 20;

export class NameSync {
  readonly #handle: number | undefined;
  readonly #now: () => Milliseconds;
  /** The last change of the directory that is on the disk; undefined where a later one may bear the same time. */
  #synced: number | undefined;

  /** @param now the wall clock. With one that stands at 0, the directory is synced every time. */
  constructor(directory: string, now: () => Milliseconds) {
    this.#now = now;
    // Windows opens no directories, and keeps their changes in a journal of its own.
    this.#handle = platform() === 'win32' ? undefined : openSync(directory, 'r');
  }

  /** Resolves when every file that is there now will be there after a power cut. */
  async synced(): Promise<void> {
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
