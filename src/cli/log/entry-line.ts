/** Formats an entry and its outcome as one line of JSON, in the same form as the API. */
import { entryJson, recordedEntryJson } from '../../api/wire/entry.ts';
import { decodeEntry } from '../../log/format/command.ts';
import type { AuditEntry } from '../../log/format/audit-record.ts';

export function formatEntryLine({ frame, outcome }: AuditEntry): string {
  const entry = decodeEntry(frame);
  if (outcome !== undefined) return JSON.stringify(recordedEntryJson(entry, outcome));
  // The outcome was not recorded. A replay would decide the entry again.
  const {
    outcome: _outcome,
    facts: _facts,
    ...said
  } = entryJson(entry, { kind: 'applied', facts: [] });
  return JSON.stringify({ ...said, outcome: null });
}
