/**
 * Collects the encoded outcomes of a group, maintains their rolling digest, and caches the newest pages for lookups of
 * recent entries.
 *
 * Nothing is hashed per entry, because the digest at any index takes one hash of at most one page. Each finished page
 * is returned to the caller once, to be stored.
 *
 * Hashing once per page costs 0.06 µs per entry, and still identifies the exact index at which two nodes first differ.
 */
import {
  digestIn,
  encodeOutcomePage,
  GENESIS_DIGEST,
  LARGE_PAGE_BYTES,
  LargePageBuilder,
  outcomeIn,
  PAGE_ENTRIES,
  pageDigest,
  pageOf,
} from '../../log/format/outcome-page.ts';
import { assert } from '../../base/assert.ts';

/**
 * Bytes of finished pages to cache, which covers a second or two on a busy node. Older outcomes are read from the
 * store.
 */
export const CHAIN_WINDOW_BYTES = 4 * 1024 * 1024;

/** A finished page, encoded for storage. */
export interface FinishedPage {
  readonly page: number;
  readonly encoded: Buffer;
}

/** The part of the chain that a snapshot stores. It is sufficient to resume the chain at the snapshot's index. */
export interface ChainState {
  readonly index: number;
  readonly previous_digest: Uint8Array;
  readonly outcomes: readonly Uint8Array[];
}

export class OutcomeChain {
  readonly #keepsPages: boolean;
  #index = 0;
  #previousDigest: Buffer = GENESIS_DIGEST;
  /** Outcomes of the page that is being filled. */
  #current: Uint8Array[] = [];
  #currentBytes = 0;
  /** Incremental encoder of the current page. Set once the page exceeds LARGE_PAGE_BYTES. */
  #long: LargePageBuilder | undefined;
  /** Cache of finished pages. They are kept encoded, which takes one buffer per page instead of 256. */
  #kept: FinishedPage[] = [];
  #keptBytes = 0;

  /** @param keepsPages if false, pages are only hashed and are neither returned nor cached */
  constructor(keepsPages = true) {
    this.#keepsPages = keepsPages;
  }

  get index(): number {
    return this.#index;
  }

  /**
   * Appends the outcome of the next entry.
   * @returns the finished page, if this outcome completed one
   */
  push(outcome: Uint8Array): FinishedPage | undefined {
    this.#index += 1;
    this.#add(outcome);
    if (this.#current.length < PAGE_ENTRIES) return undefined;
    return this.#keepsPages ? this.#finishPage() : this.#hashPage();
  }

  /** Returns the digest up to the newest outcome, as hex. */
  digest(): string {
    const digest = this.#long?.digest() ?? pageDigest(this.#previousDigest, this.#current);
    return digest.toString('hex');
  }

  /** Returns the encoded outcome of a recent entry, or undefined if it must be read from the store. */
  outcome(index: number): Uint8Array | undefined {
    const place = (index - 1) % PAGE_ENTRIES;
    if (pageOf(index) === pageOf(this.#index + 1)) return this.#current[place];
    return this.#keptOutcome(pageOf(index), place);
  }

  /** Returns the partially filled page, which is stored on a clean exit. Returns undefined if the page is empty. */
  unfinished(): FinishedPage | undefined {
    return this.#current.length === 0 ? undefined : this.#encoded(pageOf(this.#index));
  }

  state(): ChainState {
    return {
      index: this.#index,
      previous_digest: this.#previousDigest,
      outcomes: [...this.#current],
    };
  }

  /** Resumes the chain from a snapshot. */
  restore(state: ChainState): void {
    assert(
      state.index % PAGE_ENTRIES === state.outcomes.length,
      'a chain goes on inside the page of its index',
    );
    this.#index = state.index;
    this.#beginPage(Buffer.from(state.previous_digest));
    for (const outcome of state.outcomes) this.#add(outcome);
    this.#kept = [];
    this.#keptBytes = 0;
  }

  #add(outcome: Uint8Array): void {
    this.#current.push(this.#long?.add(outcome) ?? outcome);
    this.#currentBytes += outcome.length;
    if (this.#currentBytes > LARGE_PAGE_BYTES) this.#becomeLong();
  }

  #becomeLong(): void {
    if (this.#long !== undefined || !this.#keepsPages) return;
    const long = new LargePageBuilder(this.#previousDigest);
    this.#current = this.#current.map((outcome) => long.add(outcome));
    this.#long = long;
  }

  #beginPage(previousDigest: Buffer): void {
    this.#previousDigest = previousDigest;
    this.#current = [];
    this.#currentBytes = 0;
    this.#long = undefined;
  }

  #keptOutcome(page: number, place: number): Uint8Array | undefined {
    const kept = this.#kept[page - (this.#kept[0]?.page ?? 0)];
    return kept === undefined ? undefined : outcomeIn(kept.encoded, place);
  }

  #finishPage(): FinishedPage {
    const page = pageOf(this.#index);
    const finished =
      this.#long === undefined ? this.#encoded(page) : { page, encoded: this.#long.finish(page) };
    // Copy the digest, because a view would keep the entire page in memory.
    this.#beginPage(Buffer.from(digestIn(finished.encoded)));
    this.#keep(finished);
    return finished;
  }

  #hashPage(): undefined {
    this.#beginPage(pageDigest(this.#previousDigest, this.#current));
  }

  #encoded(page: number): FinishedPage {
    const [outcomes, previousDigest] = [this.#current, this.#previousDigest];
    return { page, encoded: encodeOutcomePage({ page, outcomes, previousDigest }) };
  }

  #keep(page: FinishedPage): void {
    this.#kept.push(page);
    this.#keptBytes += page.encoded.length;
    while (this.#keptBytes > CHAIN_WINDOW_BYTES)
      this.#keptBytes -= (this.#kept.shift() as FinishedPage).encoded.length;
  }
}
