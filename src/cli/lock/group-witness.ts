/**
 * Tells a signal to the whole process group from a signal to this process alone.
 *
 * The command stays in the wrapper's process group, so that it can use the terminal. Ctrl-C therefore reaches it
 * directly, and many programs skip their cleanup on a second SIGINT. Node does not report who sent a signal, so an idle
 * `cat` in the same group serves as the witness: a signal to the group ends it.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { sleep } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';

/** A service manager signals the processes of a service one after another, within this time. */
const SPREAD_MS: Milliseconds = 50;
/** A signal counts as the same one if the witness died of it at most this long before. */
const SAME_SIGNAL_MS: Milliseconds = 500;
const ECHO_MS: Milliseconds = 1_000;

export class GroupWitness {
  readonly #clock: Clock;
  readonly #deaths = new Map<NodeJS.Signals, Milliseconds>();
  #child: ChildProcessByStdio<Writable, Readable, null>;
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#child = this.#start();
  }

  /** Reports whether a signal that this process has just received went to its whole group. */
  async hasSeen(signal: NodeJS.Signals): Promise<boolean> {
    const since = this.#clock.monotonic() - SAME_SIGNAL_MS;
    await sleep(this.#clock, SPREAD_MS);
    await this.#probe();
    return (this.#deaths.get(signal) ?? Number.NEGATIVE_INFINITY) >= since;
  }

  close(): void {
    this.#isClosed = true;
    this.#child.kill('SIGKILL');
  }

  #start(): ChildProcessByStdio<Writable, Readable, null> {
    // SIGQUIT must not leave a core file.
    const child = spawn('/bin/sh', ['-c', 'ulimit -c 0; exec cat'], {
      stdio: ['pipe', 'pipe', 'ignore'],
      env: {},
    });
    for (const emitter of [child, child.stdin]) emitter.on('error', () => undefined);
    child.once('exit', (_code, signal) => {
      if (signal === null || this.#isClosed) return;
      this.#deaths.set(signal, this.#clock.monotonic());
      this.#child = this.#start();
    });
    return child;
  }

  /** Resolves when the witness has echoed a byte, which it cannot do with a fatal signal pending, or has ended. */
  #probe(): Promise<void> {
    const child = this.#child;
    if (child.exitCode !== null) return Promise.resolve();
    return new Promise((resolve) => {
      const settle = (): void => {
        cancel();
        child.off('exit', settle).stdout.off('data', settle);
        resolve();
      };
      const cancel = this.#clock.after(ECHO_MS, settle);
      child.on('exit', settle).stdout.on('data', settle);
      child.stdin.write('\n');
    });
  }
}
