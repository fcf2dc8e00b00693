/**
 * Where a node writes its log lines. A reader that is slow, gone or full never stops the node:
 *
 * ```
 *  line ─▶ room in the stream? ── yes ─▶ written
 *                 │ no
 *                 └─▶ left out and counted; the next line that finds room is preceded by the count
 * ```
 *
 * pino's own destination is not used: when the process exits, it tries again for ever to write to a closed pipe.
 */
import type { Writable } from 'node:stream';
import type { DestinationStream } from 'pino';

/** Bytes that may wait for a slow reader. */
const WAITING_BYTES_MAX = 4 * 1024 * 1024;

export interface LogOutputOptions {
  /** What a line looks like; by default as pino made it. */
  readonly form: (line: string) => string;
  readonly waitingBytesMax: number;
  readonly now: () => number;
}

const DEFAULTS: LogOutputOptions = {
  form: (line) => line,
  waitingBytesMax: WAITING_BYTES_MAX,
  now: Date.now,
};

export class LogOutput implements DestinationStream {
  readonly #stream: Writable;
  readonly #options: LogOutputOptions;
  #leftOut = 0;

  constructor(stream: Writable, options: Partial<LogOutputOptions> = {}) {
    this.#stream = stream;
    this.#options = { ...DEFAULTS, ...options };
  }

  write(line: string): void {
    if (this.#stream.writableLength > this.#options.waitingBytesMax) {
      this.#leftOut += 1;
      return;
    }
    this.#tellLeftOut();
    this.#stream.write(this.#options.form(line));
  }

  #tellLeftOut(): void {
    if (this.#leftOut === 0) return;
    const line = {
      level: WARNING,
      time: this.#options.now(),
      lines: this.#leftOut,
      msg: 'log_lines_left_out',
    };
    this.#leftOut = 0;
    this.#stream.write(this.#options.form(`${JSON.stringify(line)}\n`));
  }
}

/** As pino numbers its levels. */
const WARNING = 40;
