/** Writes a new store for a repair, starting at the first batch. It uses the same keys and batch chain as `Writer`. */
import { CHAIN_START, type ChainEnd, nextLink, type EncodedTouch } from '../store/batch-chain.ts';
import { markCleanExit } from '../store/clean-exit.ts';
import type { Pair, Store } from '../store/store.ts';

export class Rewriter {
  readonly #store: Store;
  #chain: ChainEnd = CHAIN_START;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Writes one batch without syncing. */
  async write(puts: readonly Pair[], touched: readonly EncodedTouch[]): Promise<void> {
    const writes = this.#store.batch();
    for (const [key, value] of puts) writes.put(key, value);
    const link = nextLink(this.#chain, touched);
    writes.put(link.key, link.value);
    await writes.write({ sync: false });
    this.#chain = link.end;
  }

  /**
   * Writes the clean-exit marker and syncs LevelDB's current log file. LevelDB converts earlier log files to tables in
   * the background, so the caller must also sync the store's files after closing it.
   */
  finish(): Promise<void> {
    return markCleanExit(this.#store, this.#chain.number);
  }
}
