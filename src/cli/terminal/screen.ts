/**
 * The output streams and environment of a command. Results go to stdout and everything else to stderr, so that a pipe
 * carries only results. Colours are used on terminals, unless NO_COLOR is set.
 *
 * A reader may close the pipe early (`| head`), which ends a command that only prints a result. A node or a cluster
 * keeps running without a reader, because clients depend on it.
 */
import { once } from 'node:events';
import type { Writable } from 'node:stream';
import { EXIT, type Exit } from './exit.ts';

export interface OutputStream extends Writable {
  readonly isTTY?: boolean;
  readonly columns?: number;
}

export interface Streams {
  readonly stdout: OutputStream;
  readonly stderr: OutputStream;
  readonly env: NodeJS.ProcessEnv;
  /** Exits the process immediately. Without an argument, uses the exit code that is already set. */
  readonly exit?: (exit?: Exit) => void;
}

const COLOURS = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33, cyan: 36 } as const;
export type Colour = keyof typeof COLOURS;

const WIDTH_DEFAULT = 120;
/** How long a finished command waits for a stalled reader. */
const LINGER_MS = 5_000;

export class Screen {
  readonly stderr: OutputStream;
  readonly #stdout: OutputStream;
  readonly #colours: boolean;
  readonly #exit: Streams['exit'];
  #needsReader = true;

  constructor({ stdout, stderr, env, exit }: Streams) {
    this.#stdout = stdout;
    this.stderr = stderr;
    this.#exit = exit;
    this.#colours = stdout.isTTY === true && (env['NO_COLOR'] ?? '') === '';
    stdout.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (this.#needsReader) exit?.(code === 'EPIPE' ? EXIT.fine : EXIT.disk);
    });
    // A failure to write to stderr must not stop the command.
    stderr.on('error', () => undefined);
  }

  /**
   * Keeps the process running if stdout is closed. Called by commands that run until they are stopped.
   * @returns a function to call when the command has ended. A stalled reader then delays the exit by at most
   * `LINGER_MS`.
   */
  ignoreClosedStdout(): () => void {
    this.#needsReader = false;
    return () => void setTimeout(() => this.#exit?.(), LINGER_MS).unref();
  }

  get hasColours(): boolean {
    return this.#colours;
  }

  /** The raw stream, for log lines, which can be written at any time. */
  get stdout(): OutputStream {
    return this.#stdout;
  }

  /** Whether stdout is a terminal. */
  get isTerminal(): boolean {
    return this.#stdout.isTTY === true;
  }

  /** The line width in columns. */
  get width(): number {
    return this.#stdout.columns ?? WIDTH_DEFAULT;
  }

  paint(colour: Colour, text: string): string {
    return this.#colours ? `\u001B[${COLOURS[colour]}m${text}\u001B[0m` : text;
  }

  /** Writes one line of the result to stdout. */
  print(line: string): void {
    this.#stdout.write(`${line}\n`);
  }

  /** Writes a chunk of a long result. Resolves when stdout can accept more. */
  async write(part: string | Uint8Array): Promise<void> {
    if (!this.#stdout.write(part)) await once(this.#stdout, 'drain');
  }

  /** Writes one line to stderr, such as progress, an error or advice. */
  printStderr(line: string): void {
    this.stderr.write(`${line}\n`);
  }
}

// The context that every command receives in addition to its options.

/** The directory of a stopped node, which answers reads of tables as a node would. */
export interface OpenedDirectory {
  fetch(url: URL): Promise<Response>;
  close(): Promise<void>;
}

export interface Invocation {
  readonly screen: Screen;
  readonly env: NodeJS.ProcessEnv;
  /** Opens the log of a group for `--data-dir`. */
  readonly openDirectory?: (directory: string, group: string) => Promise<OpenedDirectory>;
}
