/**
 * Opening a group replays the entries after its snapshot. This module compares the resulting outcome pages with the
 * recorded ones.
 *
 * ```
 *                      ┌ identical ───────────────────────────▶ nothing to do
 *  replayed page ─────▶┼ missing, unfinished or damaged ──────▶ store the replayed page
 *                      └ different ───────────────────────────▶ OutcomeDivergenceError: the group does not open
 * ```
 */
import { decodeOutcomePage, PAGE_ENTRIES } from '../../log/format/outcome-page.ts';
import type { OutcomePageReader } from '../../log/read/outcome-page-reader.ts';
import type { FinishedPage } from '../../projections/state-machine/outcome-chain.ts';

/** The recorded outcomes differ from those that this build computes, so the log does not match the rules. */
export class OutcomeDivergenceError extends Error {
  constructor(page: number) {
    super(
      `the outcomes recorded for entries ${page * PAGE_ENTRIES + 1}–${(page + 1) * PAGE_ENTRIES} differ from ` +
        'what this build decides; `quorate log replay --redecide` names the first such entry',
    );
  }
}

export class ReplayedPages {
  readonly #recorded: OutcomePageReader;
  readonly #store: (page: FinishedPage) => void;
  /**
   * Pages that await comparison. They come from at most one log chunk, because `settle` runs before the next chunk is
   * applied.
   */
  readonly #decided: FinishedPage[] = [];

  constructor(recorded: OutcomePageReader, store: (page: FinishedPage) => void) {
    this.#recorded = recorded;
    this.#store = store;
  }

  push(page: FinishedPage): void {
    this.#decided.push(page);
  }

  /**
   * Compares the queued pages with the recorded ones.
   * @throws OutcomeDivergenceError if a page differs.
   */
  async settle(): Promise<void> {
    const pages = this.#decided;
    for (let decided = pages.shift(); decided !== undefined; decided = pages.shift())
      this.#compare(decided, await this.#recorded.at(decided.page));
  }

  close(): Promise<void> {
    return this.#recorded.close();
  }

  #compare(decided: FinishedPage, recorded: Buffer | undefined): void {
    if (recorded === undefined) return this.#store(decided);
    if (recorded.equals(decided.encoded)) return;
    if (isCompletePage(recorded)) throw new OutcomeDivergenceError(decided.page);
    this.#store(decided);
  }
}

/**
 * Reports whether a page is complete and intact. An unfinished page from a clean shutdown, or a damaged page, does not
 * prove a divergence.
 */
function isCompletePage(recorded: Buffer): boolean {
  const read = decodeOutcomePage(recorded);
  return read.kind === 'page' && read.outcomes.length === PAGE_ENTRIES;
}
