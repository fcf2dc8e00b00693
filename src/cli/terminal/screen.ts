/**
 * Where a command writes: results to stdout, everything else to stderr, so that a pipe carries results only.
 * Colours are for terminals, unless NO_COLOR is set.
 *
 * A reader may close the pipe early (`| head`). That ends a command that only prints a result. A node or a cluster
 * goes on without a reader, since others depend on it.
 */
import { once } from 'node:events';
import type { Writable } from 'node:stream';
import { EXIT, type Exit } from './exit.ts';

export interface Outlet extends Writable {
  readonly isTTY?: boolean;
  readonly columns?: number;
}

export interface Streams {
  readonly stdout: Outlet;
  readonly stderr: Outlet;
  readonly env: NodeJS.ProcessEnv;
  /** Ends the process at once; without a code, with the one that is set. */
  readonly exit?: (exit?: Exit) => void;
}

const COLOURS = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33, cyan: 36 } as const;
export type Colour = keyof typeof COLOURS;

const WIDTH_DEFAULT = 120;
/** How long a command that has ended waits for a reader that has stalled. */
const LINGER_MS = 5_000;

export class Screen {
  readonly stderr: Outlet;
  readonly #stdout: Outlet;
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
    // Advice that nobody reads is no reason to stop.
    stderr.on('error', () => undefined);
  }

  /**
   * Called by commands that run until they are stopped: they go on when nobody reads what they print.
   * @returns to be called when the command has ended: a reader that has stalled delays the exit no longer than this
   */
  outliveReader(): () => void {
    this.#needsReader = false;
    return () => void setTimeout(() => this.#exit?.(), LINGER_MS).unref();
  }

  get hasColours(): boolean {
    return this.#colours;
  }

  /** For log lines, which come at any time. */
  get stdout(): Outlet {
    return this.#stdout;
  }

  /** Whether a person is looking at the results. */
  get isTerminal(): boolean {
    return this.#stdout.isTTY === true;
  }

  /** Letters in a line. */
  get width(): number {
    return this.#stdout.columns ?? WIDTH_DEFAULT;
  }

  paint(colour: Colour, text: string): string {
    return this.#colours ? `\u001B[${COLOURS[colour]}m${text}\u001B[0m` : text;
  }

  /** A line of the result. */
  say(line: string): void {
    this.#stdout.write(`${line}\n`);
  }

  /** Writes a part of a long result. Resolves when there is room for more. */
  async write(part: string | Uint8Array): Promise<void> {
    if (!this.#stdout.write(part)) await once(this.#stdout, 'drain');
  }

  /** A line that is not part of the result: progress, faults, advice. */
  tell(line: string): void {
    this.stderr.write(`${line}\n`);
  }
}

/* What a command gets besides its own options. */

export interface Invocation {
  readonly screen: Screen;
  readonly env: NodeJS.ProcessEnv;
}
