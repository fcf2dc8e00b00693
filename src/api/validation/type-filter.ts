/** Filters entries by command type. Shared by the log endpoints, the stream and the CLI. */
import { z } from 'zod';
import { GROUP_PROJECTIONS, MAIN_PROJECTIONS } from '../../projections/registry.ts';
import { type NameMatcher, parseGlobs } from './glob.ts';
import { parseList } from '../../base/quantities.ts';

/** All command types known to this build. */
const KNOWN_TYPES = [
  ...new Set([
    // The consensus engines write these two types.
    'no_op',
    'configuration',
    ...[MAIN_PROJECTIONS, ...Object.values(GROUP_PROJECTIONS)]
      .flat()
      .flatMap(({ commands }) => Object.keys(commands)),
  ]),
].sort();

/**
 * Aliases for patterns from the first release's manual. They would match nothing, since command names begin with a
 * verb.
 */
const SUBJECTS: ReadonlyMap<string, string> = new Map([
  ['work_*', '*_work,*_work_*'],
  ['lock_*', '*_lock*'],
]);

function patternsIn(list: string): readonly string[] {
  return parseList(list.toLowerCase()).map((pattern) => SUBJECTS.get(pattern) ?? pattern);
}

/** Parses a filter. Returns an error message if the list is invalid or a pattern matches no command. */
function readFilter(list: string): NameMatcher | string {
  const patterns = patternsIn(list);
  const matches = parseGlobs(patterns.join(','));
  if (matches === undefined)
    return 'send a comma-separated list of up to 32 patterns, such as *_work,*_lock';
  const futile = patterns.find((pattern) => !KNOWN_TYPES.some(parseGlobs(pattern) as NameMatcher));
  return futile === undefined
    ? matches
    : `no command matches ${futile}; names begin with a verb, as in *_work. There are: ${KNOWN_TYPES.join(', ')}`;
}

export const TYPE_FILTER = z
  .string()
  .max(4096)
  .transform((text, context): { readonly text: string; readonly matches: NameMatcher } => {
    const read = readFilter(text);
    if (typeof read !== 'string') return { text, matches: read };
    context.addIssue({ code: 'custom', message: read });
    return z.NEVER;
  });
