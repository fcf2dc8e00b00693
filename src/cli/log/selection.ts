/** Selects entries by index range, type and count. */
import { TYPE_FILTER } from '../../api/validation/type-filter.ts';
import { decodeEntry } from '../../log/format/command.ts';
import type { AuditRecord } from '../../log/format/audit-record.ts';
import type { AuditSource } from '../../projections/history/audit-source.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';

export interface Selection {
  readonly from: number;
  readonly to: number;
  /** A comma-separated list of entry types, with `*` as a wildcard. */
  readonly type: string;
  readonly limit: number;
}

/** Yields the selected entries in order. Damage records within the range are yielded regardless of the type filter. */
export async function* selectEntries(
  evidence: AuditSource,
  { from, to, type, limit }: Selection,
): AsyncGenerator<AuditRecord> {
  const isMeant = createTypeFilter(type);
  let left = limit;
  for await (const sightings of evidence.read(Math.max(from, evidence.first))) {
    const meant = sightings.filter((seen) => seen.index <= to && isMeant(seen)).slice(0, left);
    yield* meant;
    left -= meant.length;
    if (left === 0 || sightings.some(({ index }) => index >= to)) return;
  }
}

const ANYTHING = '*';

function createTypeFilter(list: string): (seen: AuditRecord) => boolean {
  if (list === ANYTHING) return () => true;
  const filter = TYPE_FILTER.safeParse(list);
  if (!filter.success)
    throw new CommandError(EXIT.usage, `--type: ${filter.error.issues[0]?.message}`);
  return (seen) => seen.kind === 'damage' || filter.data.matches(decodeEntry(seen.frame).type);
}
