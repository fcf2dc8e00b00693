/** One running command: its input, its output and its exit. */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { findObject, RESULT_BYTES_MAX } from './item-result.ts';
import { LastLine, type Line } from '../output/last-line.ts';
import type { OutputBuffer } from '../output/output-buffer.ts';

export interface CommandSetup {
  readonly words: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly input: string;
  readonly output: Readonly<Record<'stdout' | 'stderr', Pick<OutputBuffer, 'write'>>>;
  readonly clock: Clock;
}

/** How long a background process, such as a `tee` behind the command, has to pass on its output after the exit. */
const LINGER_MS: Milliseconds = 1_000;

export class CommandProcess {
  /** Resolves with the reason of the failure, or undefined after exit code 0. */
  readonly exited: Promise<string | undefined>;
  readonly #child: ChildProcessByStdio<Writable, Readable, Readable>;
  readonly #closed: Promise<unknown>;
  readonly #clock: Clock;
  readonly #stdout = new LastLine(RESULT_BYTES_MAX);
  #hasExited = false;

  constructor({ words, env, input, output, clock }: CommandSetup) {
    const [program = '', ...rest] = words;
    // A session of its own keeps Ctrl-C and the hangup of a terminal from reaching the command.
    const child = spawn(program, rest, { env, detached: true, stdio: ['pipe', 'pipe', 'pipe'] });
    this.#child = child;
    this.#clock = clock;
    this.#closed = new Promise((resolve) => child.once('close', resolve));
    this.exited = new Promise((resolve) => {
      child.once('error', (error) => resolve(`the command does not start: ${error.message}`));
      child.once('exit', (code, signal) => resolve(describeExit(code, signal)));
    });
    // The command need not read its input.
    child.stdin.on('error', () => undefined).end(input);
    child.stdout.on('data', (chunk: Buffer) => this.#stdout.add(chunk));
    this.#forward(child.stdout, output.stdout);
    this.#forward(child.stderr, output.stderr);
  }

  /** Undefined if the command did not start. */
  get pid(): number | undefined {
    return this.#child.pid;
  }

  get outputs(): readonly Readable[] {
    return [this.#child.stdout, this.#child.stderr];
  }

  /**
   * Reads the remaining output after the exit, and returns the last line of stdout. Text from a process that stays in
   * the background does not replace a JSON object that was the last line at the exit.
   */
  async readLastLine(): Promise<Line> {
    this.#hasExited = true;
    for (const output of this.outputs) output.resume();
    await pollPipes();
    const atExit = this.#stdout.line;
    await this.#linger();
    const { line } = this.#stdout;
    return this.#child.stdout.readableEnded ? line : preferObject(line, atExit);
  }

  /** Closes the pipes, after reading what is left in them. */
  async close(): Promise<void> {
    await pollPipes();
    for (const pipe of [this.#child.stdin, ...this.outputs]) pipe.destroy();
  }

  async #linger(): Promise<void> {
    let cancel: (() => void) | undefined;
    const timeout = new Promise<void>((resolve) => {
      cancel = this.#clock.after(LINGER_MS, resolve);
    });
    await Promise.race([this.#closed, timeout.then(pollPipes)]);
    cancel?.();
  }

  #forward(from: Readable, to: Pick<OutputBuffer, 'write'>): void {
    from.on('error', () => undefined);
    from.on('data', (chunk: Buffer) => {
      const caughtUp = to.write(chunk);
      if (caughtUp === undefined || this.#hasExited) return;
      from.pause();
      void caughtUp.then(() => from.resume());
    });
  }
}

/** Resolves after a whole poll phase of the event loop, in which Node reads what is waiting in pipes. */
async function pollPipes(): Promise<void> {
  await nextTurn();
  await nextTurn();
}

function preferObject(...lines: readonly [Line, Line]): Line {
  return lines.find((line) => findObject(line) !== undefined) ?? lines[0];
}

function describeExit(code: number | null, signal: NodeJS.Signals | null): string | undefined {
  if (code === 0) return undefined;
  return code === null ? `ended by ${String(signal)}` : `exit code ${code}`;
}
