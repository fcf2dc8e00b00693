/** Selects the entries for a subscriber, and their form. */
import type { Milliseconds } from '../../../base/time.ts';
import {
  createDecodedMatcher,
  type DecodedMatcher,
  type EntryCriteria,
} from '../../../projections/history/entry-matcher.ts';
import { criteriaOf, type EntryQuery } from '../../endpoint/entry-query.ts';
import { resolveTime } from '../../endpoint/time-field.ts';

/** Filters with the same `text` are equivalent. */
export interface Filter {
  readonly text: string;
  /** The test of `criteria`, or undefined to match all entries. The hub runs it once for each entry and audience. */
  readonly matches: DecodedMatcher | undefined;
  readonly criteria?: EntryCriteria;
  /** Filters with the same `audience` have the same `criteria`. Default: `text`. */
  readonly audience?: string;
  /** A further test of the entries that match, which may differ within an audience. */
  readonly admits?: DecodedMatcher;
  /** `admits` rejects the entries before this time. */
  readonly since?: Milliseconds;
  /** Whether entries are sent whole, even if they exceed the usual size of a frame. */
  readonly isWhole?: boolean;
}

export const EVERYTHING: Filter = { text: '*', matches: undefined };

interface FilterContext {
  /** The log time from which a relative `since` counts back. */
  readonly now: Milliseconds;
  readonly isWhole: boolean;
}

export function createFilter(query: EntryQuery, { now, isWhole }: FilterContext): Filter {
  const criteria = criteriaOf(query);
  const { type, fact, subject, actor } = query;
  const audience = JSON.stringify([type?.text, fact, subject?.toSorted(), actor]);
  const matches = createDecodedMatcher(criteria);
  const filter = { text: `${isWhole} ${audience}`, audience, criteria, matches, isWhole };
  return query.since === undefined ? filter : startingAt(resolveTime(query.since, now), filter);
}

function startingAt(since: Milliseconds, filter: Filter): Filter {
  const admits: DecodedMatcher = ({ entry }) => entry.at >= since;
  return { ...filter, text: `${since} ${filter.text}`, since, admits };
}
