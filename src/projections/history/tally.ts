/** Statistics of a log: entries by type and by term, total bytes, and the time span. */
import type { Entry } from '../../log/format/command.ts';
import type { AuditEntry } from '../../log/format/audit-record.ts';

export interface LogCounts {
  readonly entries: number;
  /** Total size of all frames. */
  readonly bytes: number;
  /** Number of entries without a recorded outcome. A replay decides these entries again. */
  readonly unrecorded: number;
  /** The oldest and newest readable entries. Both are undefined for an empty log. */
  readonly oldest: Entry | undefined;
  readonly newest: Entry | undefined;
  readonly types: ReadonlyMap<string, number>;
  readonly terms: ReadonlyMap<number, number>;
}

function countOne<Key>(counts: Map<Key, number>, key: Key): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}

export class Tally implements LogCounts {
  readonly types = new Map<string, number>();
  readonly terms = new Map<number, number>();
  entries = 0;
  bytes = 0;
  unrecorded = 0;
  oldest: Entry | undefined;
  newest: Entry | undefined;

  /** Counts a frame, whether or not it can be decoded. */
  countFrame({ frame, outcome }: AuditEntry): void {
    this.entries += 1;
    this.bytes += frame.length;
    this.unrecorded += Number(outcome === undefined);
  }

  /** Counts a decoded entry by type and term. */
  countEntry(entry: Entry): void {
    countOne(this.types, entry.type);
    countOne(this.terms, entry.term);
    this.oldest ??= entry;
    this.newest = entry;
  }
}
