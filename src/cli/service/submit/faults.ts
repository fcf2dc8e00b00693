/** Collects the faults of a file of items, so that all are reported before anything is added. */
import { InvalidArgumentError } from 'commander';
import { formatCount, formatNumber } from '../../../base/format.ts';
import { CommandError, EXIT } from '../../terminal/exit.ts';
import { escapeControls } from '../../../base/terminal-text.ts';

/** Further faults are only counted. */
const NAMED_MAX = 1000;
const QUOTED_LENGTH_MAX = 60;

export class Faults {
  readonly file: string;
  readonly #named: { readonly line: number; readonly text: string }[] = [];
  #count = 0;
  #hasUnreadRows = false;

  constructor(file: string) {
    this.file = escapeControls(file);
  }

  get count(): number {
    return this.#count;
  }

  /** The faults in the order of the file, as `file:line: text`, which editors can jump to. */
  get lines(): readonly string[] {
    const lines = this.#named
      .toSorted((one, other) => one.line - other.line)
      .map(({ line, text }) => `${this.file}:${line}: ${escapeControls(text)}`);
    const more = this.#count - lines.length;
    return more > 0 ? [...lines, `and ${formatNumber(more)} more`] : lines;
  }

  add(line: number, text: string): void {
    this.#count += 1;
    if (this.#named.length < NAMED_MAX) this.#named.push({ line, text });
  }

  /** Whether the file has rows whose ids are unknown. */
  get hasUnreadRows(): boolean {
    return this.#hasUnreadRows;
  }

  /** Adds a fault that keeps a whole row from being read. */
  skipRow(line: number, text: string): void {
    this.#hasUnreadRows = true;
    this.add(line, text);
  }

  /** Runs a parser. If it throws an InvalidArgumentError, adds the fault and returns undefined. */
  attempt<Value>(line: number, subject: () => string, parse: () => Value): Value | undefined {
    try {
      return parse();
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error;
      this.add(line, `${subject()}: ${error.message.replace(/\.$/, '')}`);
      return undefined;
    }
  }

  /** Adds a fault after which the file cannot be read further. */
  fail(line: number, text: string): never {
    this.add(line, text);
    throw this.#error();
  }

  throwIfAny(): void {
    if (this.#count > 0) throw this.#error();
  }

  #error(): CommandError {
    const head = `${this.file} has ${formatCount(this.#count, 'fault')}, so nothing was added:`;
    return new CommandError(EXIT.usage, [head, ...this.lines].join('\n'));
  }
}

/** Quotes the beginning of a value. */
export function quote(value: unknown): string {
  const text = JSON.stringify(value);
  return text.length > QUOTED_LENGTH_MAX ? `${text.slice(0, QUOTED_LENGTH_MAX)}…` : text;
}
