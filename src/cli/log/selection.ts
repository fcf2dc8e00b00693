/** Which entries are meant: a range, types, how many. */
import { TYPE_FILTER } from '../../api/validation/type-filter.ts';
import { decodeEntry } from '../../log/format/command.ts';
import type { Sighting } from '../../log/format/audit-record.ts';
import type { Evidence } from '../../projections/history/evidence.ts';
import { CommandFault, EXIT } from '../terminal/exit.ts';

export interface Selection {
  readonly from: number;
  readonly to: number;
  /** A comma-separated list of types, in which `*` stands for anything. */
  readonly type: string;
  readonly limit: number;
}

/** Everything of the selection in order; damage within its range is always part of it. */
export async function* selected(
  evidence: Evidence,
  { from, to, type, limit }: Selection,
): AsyncGenerator<Sighting> {
  const isMeant = matching(type);
  let left = limit;
  for await (const sightings of evidence.read(Math.max(from, evidence.first))) {
    const meant = sightings.filter((seen) => seen.index <= to && isMeant(seen)).slice(0, left);
    yield* meant;
    left -= meant.length;
    if (left === 0 || sightings.some(({ index }) => index >= to)) return;
  }
}

const ANYTHING = '*';

function matching(list: string): (seen: Sighting) => boolean {
  if (list === ANYTHING) return () => true;
  const filter = TYPE_FILTER.safeParse(list);
  if (!filter.success)
    throw new CommandFault(EXIT.usage, `--type: ${filter.error.issues[0]?.message}`);
  return (seen) => seen.kind === 'damage' || filter.data.matches(decodeEntry(seen.frame).type);
}
