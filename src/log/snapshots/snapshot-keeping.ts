/** Which snapshots of a group stay within their budget. */

interface Sized {
  readonly index: number;
  readonly bytes: number;
}

export interface KeptSnapshots {
  /** The newest so many are kept whatever their size. */
  readonly newest: number;
  /** What the older ones may take together, evenly spread. */
  readonly historyBytes: number;
}

/** What does not fit beside the newest. */
export function surplus<Snapshot extends Sized>(
  newestFirst: readonly Snapshot[],
  { newest, historyBytes }: KeptSnapshots,
): readonly Snapshot[] {
  const history = newestFirst.slice(newest);
  const removed: Snapshot[] = [];
  while (totalBytes(history) > historyBytes)
    removed.push(...history.splice(leastMissed(history), 1));
  return removed;
}

function totalBytes(snapshots: readonly Sized[]): number {
  return snapshots.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** The one whose neighbours are closest together: without it the rest is spread most evenly. */
function leastMissed(newestFirst: readonly Sized[]): number {
  const gaps = newestFirst.map((_, position) => gapWithout(newestFirst, position));
  return gaps.indexOf(Math.min(...gaps));
}

function gapWithout(newestFirst: readonly Sized[], position: number): number {
  const newer = newestFirst[position - 1];
  const older = newestFirst[position + 1];
  // An end is missed only when nothing else is left: between it and nothing lies everything.
  if (newer === undefined || older === undefined) return Number.MAX_SAFE_INTEGER;
  return newer.index - older.index;
}
