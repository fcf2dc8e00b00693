/** The order of sorted lists, which the node and the dashboard share. */
import { type Status, WAITING } from './work-statuses.ts';

export type SortValue = string | number | null;

/** Compares digits by their value, so that gpu-9 comes before gpu-10. */
let natural: Intl.Collator | undefined;

/** Null comes last in both directions. */
export function compareValues(one: SortValue, other: SortValue, isDescending: boolean): number {
  if (one === null || other === null) return Number(one === null) - Number(other === null);
  return isDescending ? compareAscending(other, one) : compareAscending(one, other);
}

function compareAscending(one: string | number, other: string | number): number {
  if (one === other) return 0;
  if (typeof one === 'number') return one - Number(other);
  // Creating a collator loads locale data, which most processes never need.
  natural ??= new Intl.Collator('en', { numeric: true });
  return natural.compare(one, String(other));
}

interface Timed {
  readonly status: Status;
  readonly claimed_at: number | null;
  readonly ended_at: number | null;
}

/** Returns how long the newest attempt of an item took or has taken, or null if the item waits or never ran. */
export function durationAt({ status, claimed_at, ended_at }: Timed, now: number): number | null {
  if (claimed_at === null || (WAITING as readonly Status[]).includes(status)) return null;
  return (ended_at ?? now) - claimed_at;
}
