/** Reads the story of a subject from the log. */
import type { Story } from '../../projections/why/story.ts';
import { type Calls, type ListOptions, path } from './calls.ts';
import { checkOptions } from '../connection/checks.ts';

/** A date, milliseconds since 1970, or a duration before now such as `2h`. */
type PastTime = Date | number | string;

export interface StoryRange {
  /** The group whose log is read, also a sealed one. Default: `main`. */
  readonly group?: string | undefined;
  readonly since?: PastTime | undefined;
  readonly until?: PastTime | undefined;
}

const RANGE = ['group', 'since', 'until'] satisfies (keyof StoryRange)[];

export function timeOf(time: PastTime | undefined): number | string | undefined {
  return time instanceof Date ? time.getTime() : time;
}

export async function readStory(
  calls: Calls,
  { kind, id }: Pick<Story, 'kind' | 'id'>,
  range: StoryRange,
  options: ListOptions = {},
): Promise<Story> {
  checkOptions(range, RANGE);
  const { limit, cursor } = options;
  const query = {
    group: range.group,
    since: timeOf(range.since),
    until: timeOf(range.until),
    limit,
    cursor,
  };
  return calls.read(path`/v1/why/${kind}/${id}`, options, query);
}
