/** Builds the Bloom filter of one stretch of a log. A stretch consists of whole outcome pages. */
import { SUBJECT_KINDS } from '../../base/subject.ts';
import { buildFilter, hashKey, MATCH_ALL } from '../../log/format/bloom-filter.ts';
import { storedChecksumOf } from '../../log/format/checked-value.ts';
import { decodeEntry } from '../../log/format/command.ts';
import { unpack } from '../../log/format/message-pack.ts';
import { PAGE_ENTRIES, pageDigest } from '../../log/format/outcome-page.ts';
import type { StretchFilter } from '../../log/store/filter-files.ts';
import type { Outcome } from '../../projections/state-machine/outcome.ts';
import { type SubjectVisitor, visitSubjects } from '../../projections/subjects.ts';
import { actorKey } from './history-search.ts';
import type { RecordedEntry } from './history.ts';

/** A search reads a whole stretch for each hit, so a stretch ends with the page that reaches one of these limits. */
const STRETCH_ENTRIES = 4 * PAGE_ENTRIES;
const STRETCH_BYTES = 1024 * 1024;
/** A stretch with more distinct keys than this gets a filter that matches everything. It is 256 full batches twice. */
const KEYS_MAX = 2 ** 19;

const KIND_SEEDS = new Map(SUBJECT_KINDS.map((kind) => [kind, hashKey(`${kind}:`)]));
const ACTOR_SEED = hashKey(actorKey(''));

export class StretchBuilder {
  readonly first: number;
  /** The index of the next entry to add. */
  next: number;
  readonly #end: number;
  readonly #hashes = new Set<number>();
  #digest: Buffer;
  #page: Uint8Array[] = [];
  #bytes = 0;
  readonly #visit: SubjectVisitor = (kind, id) => this.#addKey(hashKey(id, KIND_SEEDS.get(kind)));

  /**
   * @param digest the outcome digest before `first`. The builder continues it over the outcomes that it receives.
   * @param end the last index that the stretch may include
   */
  constructor(first: number, digest: Buffer, end: number) {
    this.first = first;
    this.next = first;
    this.#digest = digest;
    this.#end = Math.min(end, first + STRETCH_ENTRIES - 1);
  }

  /** Adds the next entry. Returns the filter if the entry ends the stretch. */
  add({ index, frame, outcome }: RecordedEntry): StretchFilter | undefined {
    const entry = decodeEntry(frame);
    // The fields that a stored outcome omits are the JSON of users, which has no subjects.
    visitSubjects(entry, unpack(outcome) as Outcome, this.#visit);
    if (entry.actor !== undefined) this.#addKey(hashKey(entry.actor, ACTOR_SEED));
    this.#page.push(outcome);
    this.#bytes += frame.length + outcome.length;
    this.next = index + 1;
    return index % PAGE_ENTRIES === 0 ? this.#endPage(index, frame) : undefined;
  }

  #addKey(hash: number): void {
    if (this.#hashes.size <= KEYS_MAX) this.#hashes.add(hash);
  }

  #endPage(last: number, frame: Buffer): StretchFilter | undefined {
    this.#digest = pageDigest(this.#digest, this.#page);
    this.#page = [];
    if (last < this.#end && this.#bytes < STRETCH_BYTES) return undefined;
    const bits = this.#hashes.size > KEYS_MAX ? MATCH_ALL : buildFilter(this.#hashes);
    return {
      first: this.first,
      last,
      digest: this.#digest,
      frameChecksum: storedChecksumOf(frame),
      bits,
    };
  }
}
