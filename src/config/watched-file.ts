/**
 * A file that is read again when it changes. It is looked at every second instead of listened to: a mounted secret is
 * replaced by moving a link, and a network file system tells nobody.
 */
import { readFile, stat } from 'node:fs/promises';
import type { Clock, Milliseconds } from '../base/time.ts';
import { textOf } from './text-file.ts';

const LOOK_MS: Milliseconds = 1_000;

interface WatchedFileOptions {
  readonly path: string;
  readonly clock: Pick<Clock, 'after'>;
  /** Takes the new text. */
  readonly onChange: (text: string) => void;
  /** The file cannot be read any more. Told once, until it can. */
  readonly onMissing: (error: Error) => void;
}

export class WatchedFile {
  readonly #options: WatchedFileOptions;
  /** Tells one state of the file from the next; empty: it could not be read. */
  #seen = '';
  #isStopped = false;
  #cancel: () => void = () => undefined;

  constructor(options: WatchedFileOptions) {
    this.#options = options;
  }

  /** Reads the file, and goes on looking at it. @throws where it cannot be read now */
  async start(): Promise<string> {
    const { path } = this.#options;
    this.#seen = await stateOf(path);
    const text = textOf(await readFile(path));
    this.#lookLater();
    return text;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  #lookLater(): void {
    if (this.#isStopped) return;
    this.#cancel = this.#options.clock.after(LOOK_MS, () => {
      void this.#look().then(() => this.#lookLater());
    });
  }

  async #look(): Promise<void> {
    try {
      // Before it is read: what is written meanwhile is another change.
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
