/** Reads what the node has derived from its log, for a span of time that ends at the moment that the page shows. */
import { get, withQuery } from './api.ts';
import { type PollResult, useReads } from './hooks.ts';
import { isPast, shownTime } from './moment.ts';
import { readRoute } from './route.ts';

const DURATIONS = { hour: '1h', '6 hours': '6h', day: '1d', week: '7d' } as const;
export type Span = keyof typeof DURATIONS;
export const SPANS = Object.keys(DURATIONS) as Span[];

const REFRESH_MS = 5_000;

/** Returns the span that the address names. */
export function shownSpan(): Span {
  const named = readRoute(location.hash).query.get('span');
  return SPANS.find((span) => span === named) ?? 'hour';
}

/** Polls a route that takes `since` and `until`. */
export function useHistory<Answer>(
  route: string,
  query: Readonly<Record<string, string | undefined>>,
): PollResult<Answer> {
  const path = withQuery(route, { ...query, since: DURATIONS[shownSpan()] });
  const read = (): Promise<Answer> =>
    get(withQuery(path, { until: isPast() ? shownTime() : undefined }));
  return useReads(path, read, REFRESH_MS);
}
