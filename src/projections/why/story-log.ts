/** The log as a story reads it, and the lookups that put a fact into its context. */
import { LruMap } from '../../base/lru-map.ts';
import type { Subject } from '../../base/subject.ts';
import type { Entry } from '../../log/format/command.ts';
import { historiesIn, type HistoryRow } from '../state-machine/histories.ts';
import type { Outcome } from '../state-machine/outcome.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import type { Claim } from '../work-queue/claim-work.ts';
import type { Fields } from './template.ts';

export interface DecidedEntry {
  readonly entry: Entry;
  readonly outcome: Outcome;
}

export interface StorySearch {
  /** An entry matches if it names any of them. */
  readonly subjects: readonly Subject[];
  /** The range of indexes, inclusive. It is limited to the kept log. */
  readonly from: number;
  readonly to: number;
  readonly newestFirst: boolean;
}

export interface StoryLog {
  /** Returns undefined if the entry was trimmed or does not exist. */
  entry(index: number): Promise<DecidedEntry | undefined>;
  /** Yields the matches in slices, each with the index that the search has passed. */
  search(
    search: StorySearch,
  ): AsyncIterable<{ readonly entries: readonly DecidedEntry[]; readonly covered: number }>;
  /** Returns the milliseconds since the request began. */
  elapsed(): number;
}

export type AnyFact = Fields & { readonly type: string };

/** A fact, or a refusal in the form of a fact, with its entry. */
export interface Occurrence extends DecidedEntry {
  readonly fact: AnyFact;
}

export function factsOf({ outcome }: DecidedEntry): readonly AnyFact[] {
  // The cast is safe because facts are plain objects.
  return outcome.kind === 'applied' ? (outcome.facts as readonly AnyFact[]) : [];
}

export function resultsOf({ outcome }: DecidedEntry): readonly Fields[] {
  return outcome.kind === 'applied' ? (outcome.results ?? []).map((result) => Object(result)) : [];
}

/** The time after which a request starts no further search for causes and ends, in milliseconds. */
export const LOOKUP_MS = 3000;
const CACHED_CLAIMS_MAX = 256;

export interface Attempt {
  readonly machine: string;
  readonly attempt: number;
}

export class Lookups {
  readonly #log: StoryLog;
  readonly #histories: readonly HistoryRow[];
  /** The claims of each entry that was looked up, by token. */
  readonly #claims = new LruMap<{ readonly machine: string; readonly claims: readonly Fields[] }>(
    CACHED_CLAIMS_MAX,
  );

  constructor(log: StoryLog, tables: ReadonlyTables) {
    this.#log = log;
    this.#histories = historiesIn(tables);
  }

  /** Returns the attempt that a token was granted for. The token contains the index of the claim. */
  async attemptOf(
    work_id: string,
    token: number,
    near: DecidedEntry,
  ): Promise<Attempt | undefined> {
    const { machine, claims } =
      this.#claims.get(String(token)) ?? (await this.#readClaims(token, near));
    const claim = claims.find((one) => one['work_id'] === work_id && one['token'] === token) as
      Claim | undefined;
    return claim && { machine, attempt: claim.attempt };
  }

  /** A restore raises the tokens of all later entries by an offset. */
  #indexOf(token: number): number {
    const history = this.#histories.findLast(
      ({ token_offset, after }) => token_offset + after < token,
    );
    return token - (history?.token_offset ?? 0);
  }

  async #readClaims(token: number, near: DecidedEntry) {
    const index = this.#indexOf(token);
    const found = index === near.entry.index ? near : await this.#log.entry(index);
    const read =
      found === undefined
        ? { machine: '', claims: [] }
        : { machine: String(found.entry.data['node_id']), claims: resultsOf(found) };
    this.#claims.set(String(token), read);
    return read;
  }

  /** Returns the newest fact that passes `test` in the entries about `subject` from `from` to `to`. */
  async findNewest(
    subject: Subject,
    range: Pick<StorySearch, 'from' | 'to'>,
    test: (fact: AnyFact) => boolean,
  ): Promise<Occurrence | undefined> {
    for await (const { entries } of this.#log.search({
      subjects: [subject],
      ...range,
      newestFirst: true,
    })) {
      const [found] = entries.flatMap((decided) => occurrencesIn(decided, test).slice(-1));
      if (found !== undefined || this.#log.elapsed() > LOOKUP_MS) return found;
    }
    return undefined;
  }
}

export function occurrencesIn(
  decided: DecidedEntry,
  test: (fact: AnyFact) => boolean,
): readonly Occurrence[] {
  return factsOf(decided)
    .filter(test)
    .map((fact) => ({ ...decided, fact }));
}
