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
import type { OutcomePageReader } from '../read/outcome-page-reader.ts';
import type {
  BareAuditRecord,
  AuditDamage,
  AuditEntry,
  AuditRecord,
} from '../format/audit-record.ts';

type Page = Extract<OutcomePageRead, { readonly kind: 'page' }>;

/** The result of verifying one page. `outcomes` is empty if the page is missing or cannot be decoded. */
interface VerifiedPage {
  readonly page: number;
  readonly outcomes: readonly Uint8Array[];
  readonly digest: Buffer | undefined;
  readonly damage: readonly AuditDamage[];
}

const NO_PAGE: VerifiedPage = { page: -1, outcomes: [], digest: undefined, damage: [] };

export class RecordedOutcomes {
  readonly #pages: OutcomePageReader;
  #current = NO_PAGE;

  constructor(pages: OutcomePageReader) {
    this.#pages = pages;
  }

  /** Attaches the recorded outcome to each entry. Damage to a page is reported before the page's first entry. */
  async attachOutcomes(seen: readonly BareAuditRecord[]): Promise<readonly AuditRecord[]> {
    const sightings: AuditRecord[] = [];
    for (const sighting of seen) {
      const page = pageOf(sighting.index);
      if (page !== this.#current.page) sightings.push(...(await this.#loadPage(page)));
      sightings.push(sighting.kind === 'damage' ? sighting : this.#withOutcome(sighting));
    }
    return sightings;
  }

  #withOutcome({
    index,
    frame,
    where,
    offset,
  }: Extract<BareAuditRecord, { kind: 'entry' }>): AuditEntry {
    const outcome = this.#current.outcomes[(index - 1) % PAGE_ENTRIES];
    return { kind: 'entry', index, frame, outcome, where, offset };
  }

  /** Loads and verifies a page. Returns the damage found. */
  async #loadPage(page: number): Promise<readonly AuditDamage[]> {
    const bytes = await this.#pages.at(page);
    this.#current = bytes === undefined ? { ...NO_PAGE, page } : this.#verifyPage(page, bytes);
    return this.#current.damage;
  }

  #verifyPage(page: number, bytes: Buffer): VerifiedPage {
    const read = decodeOutcomePage(bytes);
    if (read.kind === 'damaged') return { ...NO_PAGE, page, damage: [damage(page, read.reason)] };
    const wrong = this.#findDefects(page, read);
    // A page with a valid checksum is still evidence of the recorded outcomes, even if it fails the other checks.
    return {
      page,
      outcomes: read.outcomes,
      digest: read.digest,
      damage: wrong.map((reason) => damage(page, reason)),
    };
  }

  #findDefects(page: number, read: Page): readonly string[] {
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

function damage(page: number, reason: string): AuditDamage {
  const where = `outcome page ${page}`;
  return { kind: 'damage', what: 'record', index: firstOfPage(page), where, offset: 0, reason };
}
