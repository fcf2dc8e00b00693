/** Shows the progress of a search that prints its matches as it finds them. */
import { createProgress, type Progress } from '../terminal/progress.ts';
import type { Screen } from '../terminal/screen.ts';

export class SearchProgress {
  readonly #screen: Screen;
  readonly #last: number;
  #shown: Progress | undefined;

  constructor(screen: Screen, last: number) {
    this.#screen = screen;
    this.#last = last;
  }

  at(index: number): void {
    if (index >= this.#last) return this.clear();
    this.#shown ??= createProgress(this.#screen, {
      what: 'searching',
      from: index,
      to: this.#last,
    });
    this.#shown.at(index);
  }

  /** Removes the display, so that a row can be printed. It returns if no further row follows soon. */
  clear(): void {
    this.#shown?.end();
    this.#shown = undefined;
  }
}

export function trimmedNotice(oldest: number): string {
  return `Entries before ${oldest} were not searched, because this log no longer has them.`;
}
