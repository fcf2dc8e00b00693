/**
 * One line on stderr that shows how a long wait stands. A terminal has it redrawn in place, with the time that has
 * passed. Other outputs get a plain line now and then, if the text has changed. Short waits print nothing.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { formatDuration } from './layout.ts';
import type { Screen } from './screen.ts';
import { escapeControls, truncateToWidth } from '../../base/terminal-text.ts';

const REDRAW_MS: Milliseconds = 250;
const LINE_EVERY_MS: Milliseconds = 10_000;
const ERASE_LINE = '\r\u001B[K';
const COLUMNS_DEFAULT = 80;

export class StatusLine {
  readonly #screen: Screen;
  readonly #clock: Clock;
  readonly #text: () => string;
  readonly #startedAt: Milliseconds;
  #shown = '';
  #cancel: () => void;

  /** @param text returns the present state, or '' if there is nothing to show yet */
  constructor(screen: Screen, clock: Clock, text: () => string) {
    this.#screen = screen;
    this.#clock = clock;
    this.#text = () => escapeControls(text());
    this.#startedAt = clock.monotonic();
    this.#cancel = this.#schedule();
  }

  /** Prints a line that stays, above the status. */
  note(line: string): void {
    this.#erase();
    this.#screen.printStderr(escapeControls(line));
  }

  end(): void {
    this.#cancel();
    this.#erase();
  }

  get #isTerminal(): boolean {
    return this.#screen.stderr.isTTY === true;
  }

  #schedule(): () => void {
    return this.#clock.after(this.#isTerminal ? REDRAW_MS : LINE_EVERY_MS, () => {
      const text = this.#text();
      if (text !== '') this.#show(text);
      this.#cancel = this.#schedule();
    });
  }

  #show(text: string): void {
    if (this.#isTerminal) this.#redraw(text);
    else if (text !== this.#shown) this.#screen.printStderr(text);
    this.#shown = text;
  }

  #redraw(text: string): void {
    const { stderr } = this.#screen;
    const line = `[${formatDuration(this.#clock.monotonic() - this.#startedAt)}] ${text}`;
    // A line that wraps could not be erased. A terminal without a size reports 0 columns.
    const columns = Number(stderr.columns) || COLUMNS_DEFAULT;
    stderr.write(`${ERASE_LINE}${truncateToWidth(line, columns - 1)}`);
  }

  #erase(): void {
    if (this.#isTerminal && this.#shown !== '') this.#screen.stderr.write(ERASE_LINE);
  }
}
