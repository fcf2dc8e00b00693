/**
 * Turns one output stream of a command into whole lines of plain text without secrets.
 *
 * A line that has no end yet is passed on after `UNFINISHED_MS`, so that a progress bar or a job that hangs in the middle
 * of a line can be watched. A bar therefore gives one line in that time, however often it is redrawn.
 */
import { StringDecoder } from 'node:string_decoder';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { plainText } from './job-text.ts';
import type { Redactor } from './secrets.ts';

export const UNFINISHED_MS: Milliseconds = 3_000;
/** A longer line is broken. It holds the longest result. */
const LINE_LENGTH_MAX = 256 * 1024;

export interface JobLinesParts {
  readonly clock: Clock;
  readonly redactor: Redactor;
  /** Receives one or more lines, each with its line feed. */
  readonly emit: (lines: string) => void;
}

export class JobLines {
  readonly #parts: JobLinesParts;
  /** Replaces bytes that are not UTF-8, and keeps a character that is split between chunks. */
  readonly #decoder = new StringDecoder('utf8');
  #unfinished = '';
  /** Whether the current line has been passed on, so that its own line feed must not add an empty one. */
  #isBroken = false;
  #cancelTimer: (() => void) | undefined;

  constructor(parts: JobLinesParts) {
    this.#parts = parts;
  }

  add(chunk: Buffer): void {
    const text = this.#decoder.write(chunk);
    const end = text.lastIndexOf('\n') + 1;
    if (end > 0) this.#finishLines(text.slice(0, end));
    this.#unfinished += text.slice(end);
    if (this.#unfinished.length > LINE_LENGTH_MAX) this.#shorten();
    this.#startTimer();
  }

  #startTimer(): void {
    if (this.#unfinished !== '')
      this.#cancelTimer ??= this.#parts.clock.after(UNFINISHED_MS, () => this.#breakLine());
  }

  /** Passes on the unfinished line. */
  flush(): void {
    this.#stopTimer();
    this.#emitLine(plainText(this.#take() + this.#decoder.end()));
  }

  #finishLines(lines: string): void {
    const text = plainText(this.#take() + lines);
    const rest = this.#isBroken ? text.replace(/^\n/, '') : text;
    this.#isBroken = false;
    this.#stopTimer();
    if (rest !== '') this.#parts.emit(this.#parts.redactor.redact(rest));
  }

  /** Drops the older states of a bar, or else breaks the line. */
  #shorten(): void {
    const line = this.#unfinished;
    const redrawnAt = line.lastIndexOf('\r', line.length - LINE_LENGTH_MAX / 4);
    if (redrawnAt > LINE_LENGTH_MAX / 4) this.#unfinished = line.slice(redrawnAt);
    else this.#breakLine();
  }

  #breakLine(): void {
    const { redactor } = this.#parts;
    this.#stopTimer();
    const line = this.#take();
    // The end may be the start of a secret, which could not be masked in two halves.
    const masked = redactor.redact(line);
    const end = masked.length - redactor.openSecretLength(masked);
    this.#unfinished = masked.slice(end);
    this.#emitLine(plainText(masked.slice(0, end)));
  }

  #emitLine(line: string): void {
    if (line === '') return;
    this.#isBroken = true;
    this.#parts.emit(`${this.#parts.redactor.redact(line)}\n`);
  }

  #take(): string {
    const line = this.#unfinished;
    this.#unfinished = '';
    return line;
  }

  #stopTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }
}
