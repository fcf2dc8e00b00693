/**
 * Reloads a file when it changes. The file is polled every second, because change notifications miss mounted secrets,
 * which are replaced by swapping a symlink, and do not work on network file systems.
 */
import { readFile, stat } from 'node:fs/promises';
import type { Clock, Milliseconds } from '../base/time.ts';
import { textOf } from './text-file.ts';

const POLL_MS: Milliseconds = 1_000;

interface WatchedFileOptions {
  readonly path: string;
  readonly clock: Pick<Clock, 'after'>;
  /** Called with the new contents after each change. */
  readonly onChange: (text: string) => void;
  /** Called when the file becomes unreadable. Not called again until a read has succeeded. */
  readonly onMissing: (error: Error) => void;
}

export class WatchedFile {
  readonly #options: WatchedFileOptions;
  /** The inode, size and timestamps at the last read, or '' if the read failed. */
  #seen = '';
  #isStopped = false;
  #cancel: () => void = () => undefined;

  constructor(options: WatchedFileOptions) {
    this.#options = options;
  }

  /**
   * Returns the contents of the file and starts polling.
   *
   * @throws if the file cannot be read.
   */
  async start(): Promise<string> {
    const { path } = this.#options;
    this.#seen = await stateOf(path);
    const text = textOf(await readFile(path));
    this.#schedulePoll();
    return text;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  #schedulePoll(): void {
    if (this.#isStopped) return;
    this.#cancel = this.#options.clock.after(POLL_MS, () => {
      void this.#poll().then(() => this.#schedulePoll());
    });
  }

  async #poll(): Promise<void> {
    try {
      // Stat before reading, so that a concurrent write is detected by the next poll.
      const state = await stateOf(this.#options.path);
      if (state !== this.#seen) await this.#read(state);
    } catch (error) {
      if (this.#seen !== '') this.#options.onMissing(error as Error);
      this.#seen = '';
    }
  }

  async #read(state: string): Promise<void> {
    const text = textOf(await readFile(this.#options.path));
    this.#seen = state;
    if (!this.#isStopped) this.#options.onChange(text);
  }
}

async function stateOf(path: string): Promise<string> {
  const { ino, size, mtimeMs, ctimeMs } = await stat(path);
  return [ino, size, mtimeMs, ctimeMs].join(' ');
}
