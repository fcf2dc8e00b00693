/** Filters of entries by the types of their commands, for the log, the stream and the command line alike. */
import { z } from 'zod';
import { GROUP_PROJECTIONS, MAIN_PROJECTIONS } from '../projections/registry.ts';
import { type Matches, readGlobs } from './glob.ts';

/** Every command that an entry can hold, as far as this build knows. */
const KNOWN_TYPES = [
  ...new Set([
    // Those of the engines.
    'no_op',
    'configuration',
    ...[MAIN_PROJECTIONS, ...Object.values(GROUP_PROJECTIONS)]
      .flat()
      .flatMap(({ commands }) => Object.keys(commands)),
  ]),
].sort();

/** Why a filter would never find anything; undefined where it can. */
function futile(list: string): string | undefined {
  const matches = readGlobs(list);
  if (matches === undefined) return 'a comma-separated list such as *_work,*_lock';
  return KNOWN_TYPES.some(matches)
    ? undefined
    : `no command matches ${list}; names begin with a verb, as in *_work. There are: ${KNOWN_TYPES.join(', ')}`;
}

export const TYPE_FILTER = z
  .string()
  .max(4096)
  .transform((text, context): { readonly text: string; readonly matches: Matches } => {
    const message = futile(text);
    if (message === undefined) return { text, matches: readGlobs(text) ?? z.NEVER };
    context.addIssue({ code: 'custom', message });
    return z.NEVER;
  });
