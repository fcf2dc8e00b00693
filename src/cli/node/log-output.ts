/**
 * The destination of a node's log lines. A slow reader, a closed pipe or a full disk never blocks the node.
 *
 * ```
 *  line ─▶ room in the stream's buffer? ── yes ─▶ written
 *                 │ no
 *                 └─▶ dropped and counted; the count is logged before the next line that fits
 * ```
 *
 * pino's own destination is not used, because on exit it retries writes to a closed pipe forever.
 */
import type { Writable } from 'node:stream';
import type { DestinationStream } from 'pino';

/** Maximum number of bytes buffered for a slow reader. */
const WAITING_BYTES_MAX = 4 * 1024 * 1024;

export interface LogOutputOptions {
  /** Formats a line. By default, pino's output is written unchanged. */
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
    this.#logDropped();
    this.#stream.write(this.#options.form(line));
  }

  #logDropped(): void {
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

/** pino's numeric level for warnings. */
const WARNING = 40;
