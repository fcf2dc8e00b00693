/**
 * The wrapper's side of the guard: a process in a session of its own that knows when the lease ends. Unlike the watchdog
 * of a worker, it acts on a deadline too, because a wrapper that is frozen keeps its channel open.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Deadlines } from './lock-lease.ts';

/** The deadlines are in `systemTime`, so that a delay of the message does not postpone them. */
export interface GuardOrder extends Deadlines {
  /** The pid of the command while it runs. */
  readonly pid?: number | undefined;
}

export type GuardEvent = 'ready' | 'expired';

interface GuardOptions {
  readonly clock: Clock;
  readonly mark: string;
  readonly graceMs: Milliseconds;
  /** The wrapper's `readOwnStart()`. */
  readonly since: number | undefined;
  readonly onExpired: () => void;
}

/** The guard always runs from the compiler's output, which lies as deep as the sources. */
const MAIN = fileURLToPath(new URL('../../../dist/cli/lock/guard-main.js', import.meta.url));
const RESTART_MS: Milliseconds = 250;

/** Reads the monotonic clock that all processes of a machine share. */
export function systemTime(): Milliseconds {
  return Number(process.hrtime.bigint() / 1000n) / 1000;
}

export class Guard {
  readonly #options: GuardOptions;
  /** The system time at which the wrapper's monotonic clock was 0. A pause between the two readings makes it earlier. */
  readonly #origin: Milliseconds;
  #child: ChildProcess | undefined;
  #order: GuardOrder | undefined;
  #cancelRestart = (): void => undefined;
  #isDismissed = false;

  constructor(options: GuardOptions) {
    this.#options = options;
    this.#origin = systemTime() - options.clock.monotonic();
  }

  /** Starts the guard, which is replaced whenever it dies. Resolves with false if it ends before it is ready. */
  start(): Promise<boolean> {
    const { mark, graceMs, since = [] } = this.#options;
    const child = spawn(process.execPath, [MAIN, mark, graceMs, since].flat().map(String), {
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      detached: true,
      cwd: '/',
      env: { LD_LIBRARY_PATH: process.env['LD_LIBRARY_PATH'] },
    });
    this.#child = child;
    child.on('message', (event: GuardEvent) =>
      event === 'ready' ? this.#send() : this.#options.onExpired(),
    );
    return new Promise((resolve) => {
      const ended = (): void => {
        resolve(false);
        this.#restartLater();
      };
      child.on('error', ended).once('exit', ended);
      child.once('message', () => resolve(true));
    });
  }

  /** @param order has its deadlines on the wrapper's monotonic clock */
  instruct({ stopAt, killAt, pid }: GuardOrder): void {
    this.#order = { stopAt: this.#origin + stopAt, killAt: this.#origin + killAt, pid };
    this.#send();
  }

  /** Ends the guard without stopping any other process. */
  dismiss(): void {
    this.#isDismissed = true;
    this.#cancelRestart();
    this.#child?.kill('SIGKILL');
  }

  #send(): void {
    const [child, order] = [this.#child, this.#order];
    if (order !== undefined && child?.connected === true) child.send(order, () => undefined);
  }

  #restartLater(): void {
    this.#cancelRestart();
    if (this.#isDismissed) return;
    this.#cancelRestart = this.#options.clock.after(RESTART_MS, () => void this.start());
  }
}
