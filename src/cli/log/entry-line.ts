/** Converts a stored entry and its outcome to JSON, in the same form as the API. */
import { type EntryJson, entryJson, recordedEntryJson } from '../../api/wire/entry.ts';
import { decodeEntry } from '../../log/format/command.ts';
import type { AuditEntry } from '../../log/format/audit-record.ts';

/** The fields of an entry's JSON that the command line reads. */
export interface PrintedEntry extends Pick<EntryJson, 'index' | 'term' | 'at' | 'type' | 'data'> {
  /** Null if the outcome was not recorded. */
  readonly outcome: EntryJson['outcome'] | null;
  readonly facts?: EntryJson['facts'];
  readonly results?: EntryJson['results'];
  readonly refusal?: EntryJson['refusal'];
  readonly actor?: string | undefined;
}

export function toPrintedEntry({ frame, outcome }: AuditEntry): PrintedEntry {
  const entry = decodeEntry(frame);
  if (outcome !== undefined) return recordedEntryJson(entry, outcome);
  // The outcome was not recorded. A replay would decide the entry again.
  const {
    outcome: _outcome,
    facts: _facts,
    ...said
  } = entryJson(entry, { kind: 'applied', facts: [] });
  return { ...said, outcome: null };
}

export function formatEntryLine(seen: AuditEntry): string {
  return JSON.stringify(toPrintedEntry(seen));
}
