/**
 * The moment that the page shows. It is part of the address, as `at` (an entry) or `at_time`, so that links keep it and
 * the address can be shared. Without either, the page shows the present.
 */

/** The query parameters that name the moment, as the API takes them. Empty for the present. */
export type Moment = Readonly<{ at?: string; at_time?: string }>;

export function readMoment(hash = location.hash): Moment {
  const query = new URLSearchParams(hash.split('?', 2)[1]);
  const named = ['at', 'at_time'].find((name) => query.get(name));
  return named === undefined ? {} : { [named]: String(query.get(named)) };
}

export function isPast(): boolean {
  return Object.keys(readMoment()).length > 0;
}

/** Parses milliseconds since 1970 or an ISO date with a time. Returns NaN for anything else. */
export function parseTime(text: string): number {
  if (/^\d{12,14}$/.test(text)) return Number(text);
  return /^\d{4}-\d\d-\d\dT/.test(text) ? Date.parse(text) : Number.NaN;
}

/** The time of the entry that an address named last. */
let entryTime: number | undefined;

export function setEntryTime(time: number): void {
  entryTime = time;
}

/** Returns the time that the page shows, in milliseconds since 1970. Views use it instead of `Date.now()`. */
export function shownTime(): number {
  const { at, at_time } = readMoment();
  if (at_time !== undefined) return parseTime(at_time);
  return (at === undefined ? undefined : entryTime) ?? Date.now();
}

export function momentAt(time: number): Moment {
  return { at_time: new Date(time).toISOString().replace('.000Z', 'Z') };
}
