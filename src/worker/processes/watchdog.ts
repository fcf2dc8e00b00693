/**
 * The worker's side of the watchdog: one process in a session of its own, which stops the items' processes if the worker
 * dies without doing so. A watchdog that dies is replaced.
 */
import { type ChildProcess, type SendHandle, spawn } from 'node:child_process';
import { setMaxListeners } from 'node:events';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import type { Clock, Milliseconds } from '../../base/time.ts';

export interface WatchedItem {
  readonly mark: string;
  /** The pid of the command, until it has exited. */
  readonly leader?: number | undefined;
  /** The temporary folder of the item. */
  readonly folder?: string | undefined;
}

export type WatchdogRequest =
  | ({ readonly kind: 'watch' } & WatchedItem)
  /** Comes with the handle of one output pipe. */
  | { readonly kind: 'pipe'; readonly mark: string }
  | { readonly kind: 'forget'; readonly mark: string };

export type WatchdogEvent = 'ready' | 'signalled';

export interface WatchdogOptions {
  readonly clock: Clock;
  readonly prefix: string;
  readonly graceMs: Milliseconds;
  /** The worker's `readOwnStart()`. */
  readonly since: number | undefined;
  readonly holdFor: (pid: number) => () => void;
  readonly tell: (line: string) => void;
}

/** Node cannot run the sources by itself, so a worker that runs from them uses the built watchdog. */
const FOLDER = import.meta.url.endsWith('.ts') ? '../../../dist/worker/processes' : '.';
const MAIN = fileURLToPath(new URL(`${FOLDER}/watchdog-main.js`, import.meta.url));
const RESTART_MS_MIN: Milliseconds = 100;
const RESTART_MS_MAX: Milliseconds = 60_000;

export class Watchdog {
  readonly #options: WatchdogOptions;
  readonly #items = new Map<string, readonly [WatchedItem, readonly Readable[]]>();
  readonly #signalled = new AbortController();
  #child: ChildProcess | undefined;
  #ended: Promise<unknown> = Promise.resolve();
  #restartMs = RESTART_MS_MIN;
  #cancelRestart = (): void => undefined;
  #isClosed = false;

  constructor(options: WatchdogOptions) {
    this.#options = options;
    // Each slot may listen.
    setMaxListeners(0, this.#signalled.signal);
  }

  /**
   * Aborted when the watchdog gets a termination signal. Neither a terminal nor the worker sends it one, so the sender
   * has signalled every process of the service.
   */
  get signalled(): AbortSignal {
    return this.#signalled.signal;
  }

  /** Resolves when the watchdog is ready, or has failed to start. */
  async start(): Promise<void> {
    const { prefix, graceMs, since, holdFor } = this.#options;
    const words = [MAIN, prefix, graceMs, since].filter((word) => word !== undefined).map(String);
    const child = spawn(process.execPath, words, {
      cwd: '/',
      env: { LD_LIBRARY_PATH: process.env['LD_LIBRARY_PATH'] },
      detached: true,
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    });
    this.#child = child;
    const release = child.pid === undefined ? undefined : holdFor(child.pid);
    const ended = new Promise((resolve) => child.on('error', resolve).once('exit', resolve));
    this.#ended = ended.then(release).then(() => this.#restartLater());
    child.on('message', (event: WatchdogEvent) => this.#receive(event));
    for (const [item, outputs] of this.#items.values()) this.watch(item, outputs);
    await Promise.race([ended, new Promise((resolve) => child.once('message', resolve))]);
  }

  /** Registers an item, and lends the watchdog its output pipes. */
  watch(item: WatchedItem, outputs: readonly Readable[]): void {
    this.#items.set(item.mark, [item, outputs]);
    this.#send({ kind: 'watch', ...item });
    // The receiver of a socket starts reading at once, and would take output away. A bare handle stays idle.
    for (const output of outputs.filter(({ destroyed }) => !destroyed))
      this.#send({ kind: 'pipe', mark: item.mark }, Reflect.get(output, '_handle') as SendHandle);
  }

  /** Records that the command has exited, after which its pid may be reused. */
  markExited(mark: string): void {
    const [item, outputs] = this.#items.get(mark) ?? [{ mark }, []];
    const exited = { ...item, leader: undefined };
    this.#items.set(mark, [exited, outputs]);
    this.#send({ kind: 'watch', ...exited });
  }

  forget(mark: string): void {
    this.#items.delete(mark);
    this.#send({ kind: 'forget', mark });
  }

  /** Resolves when the watchdog has stopped any remaining processes and has exited. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelRestart();
    if (this.#child?.connected === true) this.#child.disconnect();
    await this.#ended;
  }

  #receive(event: WatchdogEvent): void {
    if (event === 'ready') this.#restartMs = RESTART_MS_MIN;
    else this.#signalled.abort();
  }

  /** Errors are ignored, because the next watchdog is sent all items again. */
  #send(request: WatchdogRequest, handle?: SendHandle): void {
    if (this.#child?.connected === true) this.#child.send(request, handle, () => undefined);
  }

  #restartLater(): void {
    if (this.#isClosed) return;
    const { clock, tell } = this.#options;
    tell('the watchdog of this worker has ended; starting another');
    const restart = (): void => void this.start().catch(() => this.#restartLater());
    this.#cancelRestart = clock.after(this.#restartMs, restart);
    this.#restartMs = Math.min(2 * this.#restartMs, RESTART_MS_MAX);
  }
}
