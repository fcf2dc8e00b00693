/**
 * A sequential reader of one group's stored outcome pages. The first page is fetched by key, and consecutive pages come
 * from a scan, which is cheaper. A page that is requested out of order, or that the scan lacks because it was written
 * later, is also fetched by key.
 */
import { keyWithNumber, numberedRange, numberOf } from '../store/keys.ts';
import { type Pair, pairs, type Store } from '../store/store.ts';

export class OutcomePageReader {
  readonly #store: Store;
  readonly #prefix: Buffer;
  #following = -1;
  #scan: AsyncGenerator<Pair> | undefined;
  /**
   * The pair that the scan has read ahead. It is kept until its page is requested, because earlier pages may be
   * missing.
   */
  #ahead: Pair | undefined;

  /** @param prefix the key prefix of the group's pages */
  constructor(store: Store, prefix: Buffer) {
    this.#store = store;
    this.#prefix = prefix;
  }

  /** Returns the stored bytes of a page. The caller must verify them. */
  async at(page: number): Promise<Buffer | undefined> {
    const follows = page === this.#following;
    this.#following = page + 1;
    if (!follows) await this.close();
    const scanned = follows ? await this.#scanned(page) : undefined;
    return scanned ?? this.#store.get(keyWithNumber(this.#prefix, page));
  }

  /** Closes the current scan. A later read starts a new scan if necessary. */
  async close(): Promise<void> {
    this.#ahead = undefined;
    const scan = this.#scan;
    this.#scan = undefined;
    await scan?.return(undefined);
  }

  async #scanned(page: number): Promise<Buffer | undefined> {
    this.#ahead ??= await this.#next(page);
    if (this.#ahead === undefined || numberOf(this.#ahead[0]) !== page) return undefined;
    const [, bytes] = this.#ahead;
    this.#ahead = undefined;
    return bytes;
  }

  async #next(page: number): Promise<Pair | undefined> {
    this.#scan ??= pairs(
      this.#store.scan(numberedRange(this.#prefix, page, Number.MAX_SAFE_INTEGER)),
    );
    const step = await this.#scan.next();
    return step.done === true ? undefined : step.value;
  }
}
