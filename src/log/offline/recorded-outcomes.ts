/**
 * Reads the recorded outcomes of a group sequentially for an audit. Each page is verified once: its checksum, its
 * number, its digest and its link to the previous page.
 */
import {
  decodeOutcomePage,
  firstOfPage,
  type OutcomePageRead,
  PAGE_ENTRIES,
  pageDigest,
  pageOf,
} from '../format/outcome-page.ts';
import type { RecordedPages } from '../read/recorded-pages.ts';
import type { BareSighting, SeenDamage, SeenEntry, Sighting } from '../format/audit-record.ts';

type Page = Extract<OutcomePageRead, { readonly kind: 'page' }>;

/** The result of verifying one page. `outcomes` is empty if the page is missing or cannot be decoded. */
interface LookedAt {
  readonly page: number;
  readonly outcomes: readonly Uint8Array[];
  readonly digest: Buffer | undefined;
  readonly damage: readonly SeenDamage[];
}

const NOWHERE: LookedAt = { page: -1, outcomes: [], digest: undefined, damage: [] };

export class RecordedOutcomes {
  readonly #pages: RecordedPages;
  #current = NOWHERE;

  constructor(pages: RecordedPages) {
    this.#pages = pages;
  }

  /** Attaches the recorded outcome to each entry. Damage to a page is reported before the page's first entry. */
  async beside(seen: readonly BareSighting[]): Promise<readonly Sighting[]> {
    const sightings: Sighting[] = [];
    for (const sighting of seen) {
      const page = pageOf(sighting.index);
      if (page !== this.#current.page) sightings.push(...(await this.#turnTo(page)));
      sightings.push(sighting.kind === 'damage' ? sighting : this.#joined(sighting));
    }
    return sightings;
  }

  #joined({ index, frame, where, offset }: Extract<BareSighting, { kind: 'entry' }>): SeenEntry {
    const outcome = this.#current.outcomes[(index - 1) % PAGE_ENTRIES];
    return { kind: 'entry', index, frame, outcome, where, offset };
  }

  /** Loads and verifies a page. Returns the damage found. */
  async #turnTo(page: number): Promise<readonly SeenDamage[]> {
    const bytes = await this.#pages.at(page);
    this.#current = bytes === undefined ? { ...NOWHERE, page } : this.#lookAt(page, bytes);
    return this.#current.damage;
  }

  #lookAt(page: number, bytes: Buffer): LookedAt {
    const read = decodeOutcomePage(bytes);
    if (read.kind === 'damaged') return { ...NOWHERE, page, damage: [damage(page, read.reason)] };
    const wrong = this.#wrongWith(page, read);
    // A page with a valid checksum is still evidence of the recorded outcomes, even if it fails the other checks.
    return {
      page,
      outcomes: read.outcomes,
      digest: read.digest,
      damage: wrong.map((reason) => damage(page, reason)),
    };
  }

  #wrongWith(page: number, read: Page): readonly string[] {
    const { page: before, digest } = this.#current;
    const follows = before === page - 1 && digest !== undefined;
    const findings: readonly (readonly [wrong: boolean, reason: string])[] = [
      [read.page !== page, `it says that it is page ${read.page}`],
      [
        !pageDigest(read.previousDigest, read.outcomes).equals(read.digest),
        'its digest is not that of its outcomes',
      ],
      [follows && !digest.equals(read.previousDigest), 'it does not follow the page before it'],
    ];
    return findings.filter(([wrong]) => wrong).map(([, reason]) => reason);
  }
}

function damage(page: number, reason: string): SeenDamage {
  const where = `outcome page ${page}`;
  return { kind: 'damage', what: 'record', index: firstOfPage(page), where, offset: 0, reason };
}
