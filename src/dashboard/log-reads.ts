/** Reads a page of the log, up to the moment that the page shows. */
import { withQuery } from './api.ts';
import type { Getter } from './hooks.ts';
import type { LogPage } from './live.ts';
import { isPast, readMoment, shownTime } from './moment.ts';
import type { Entry } from './responses.ts';

export const PAGE_ENTRIES = 100;

export type LogFilters = Readonly<
  Partial<Record<'fact' | 'type' | 'subject' | 'actor', string | undefined>>
>;

export interface LogExtent {
  readonly oldest: number;
  readonly applied: number;
}

export interface EntryPage {
  /** Oldest first. */
  readonly entries: readonly Entry[];
  readonly after: number;
  readonly covered: number;
  readonly hasOlder: boolean;
  readonly hasNewer: boolean;
}

/** Returns the last entry of the moment that the page shows. */
async function lastIndex(get: Getter, { applied }: LogExtent): Promise<number> {
  if (!isPast()) return applied;
  const { at } = readMoment();
  if (at !== undefined) return Number(at);
  const { items } = await get<LogPage>(withQuery('/v1/log', { since: shownTime() + 1, limit: 1 }));
  const [next] = items;
  return next === undefined ? applied : next.index - 1;
}

/** Reads the matching entries after an index. Without one, it reads the last entries of the moment. */
export async function readEntryPage(
  get: Getter,
  filters: LogFilters,
  wanted: number | undefined,
): Promise<EntryPage> {
  const extent = await get<LogExtent>('/v1/log/stats');
  const last = await lastIndex(get, extent);
  const after = Math.max(extent.oldest - 1, wanted ?? last - PAGE_ENTRIES);
  const entries: Entry[] = [];
  let covered = after;
  // A response ends early if it grows large, or if its search takes long.
  while (covered < last && entries.length < PAGE_ENTRIES) {
    const limit = PAGE_ENTRIES - entries.length;
    const page = await get<LogPage>(withQuery('/v1/log', { ...filters, after: covered, limit }));
    entries.push(...page.items.filter(({ index }) => index <= last));
    covered = Math.max(page.covered, covered + 1);
  }
  return { entries, after, covered, hasOlder: after >= extent.oldest, hasNewer: covered < last };
}
