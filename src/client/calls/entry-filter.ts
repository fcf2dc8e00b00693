/** The filters that subscriptions and reads of the log share. */
import { isBare, parseDuration } from '../../base/quantities.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { FactPattern } from './types.ts';

/** A date, milliseconds since 1970, an ISO time with a zone, or a duration before now such as `2h`. */
export type PastTime = Date | number | string;

/** Selects entries. An entry must match every field that is given. */
export interface EntryFilter {
  /** Only entries with one of these facts. `*` is a wildcard. An entry keeps all its facts. */
  readonly facts?: readonly FactPattern[] | undefined;
  /** Only entries of these commands. `*` is a wildcard. To select by what happened, use `facts`. */
  readonly types?: readonly string[] | undefined;
  /** Only entries whose command or outcome names one of these, each as `kind:id`, such as `work:w1`. */
  readonly subject?: string | readonly string[] | undefined;
  /** Only entries of this caller. */
  readonly actor?: string | undefined;
  /** Only entries at or after this time. */
  readonly since?: PastTime | undefined;
}

/** A filter that names facts. The entries that it selects have typed facts. */
export interface ByFacts {
  readonly facts: readonly FactPattern[];
}

export const ENTRY_FILTER = [
  'facts',
  'types',
  'subject',
  'actor',
  'since',
] satisfies (keyof EntryFilter)[];

export function filterQuery({ facts, types, subject, actor, since }: EntryFilter) {
  return {
    fact: commaList(facts),
    type: commaList(types),
    subject: commaList(subject),
    actor,
    since: timeParameter(since),
  };
}

function commaList(names: string | readonly string[] | undefined): string | undefined {
  return names === undefined ? undefined : [names].flat().join(',');
}

export function timeParameter(time: PastTime | undefined): number | string | undefined {
  return time instanceof Date ? time.getTime() : time;
}

/** Like `filterQuery`, but turns a duration into a time. Repeated after an outage, a duration would skip entries. */
export function streamFilterQuery(filter: EntryFilter, now: Milliseconds) {
  return filterQuery({ ...filter, since: fixTime(filter.since, now) });
}

function fixTime(time: PastTime | undefined, now: Milliseconds): PastTime | undefined {
  const ago = typeof time === 'string' && !isBare(time) ? parseDuration(time) : undefined;
  return ago === undefined ? time : timeOrZero(now - ago);
}

/** A node takes a time of fewer than twelve digits for a mistake, unless it is 0. */
function timeOrZero(time: Milliseconds): Milliseconds {
  return time < 10 ** 11 ? 0 : Math.floor(time);
}
