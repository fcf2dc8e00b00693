/** Parses a filter by the types of facts. Shared by the log endpoints, the stream and the CLI. */
import { z } from 'zod';
import { findNearest } from '../../base/nearest.ts';
import { parseList } from '../../base/quantities.ts';
import { ALL_FACTS } from '../../projections/registry.ts';
import { type NameMatcher, parseGlobs } from './glob.ts';

const KNOWN_FACTS = [...ALL_FACTS.keys()].sort();

/** Returns the types of facts that a list matches, or an error message. */
function expand(list: string): readonly string[] | string {
  const patterns = parseList(list.toLowerCase());
  const matchers = patterns.map(parseGlobs).filter((matches) => matches !== undefined);
  if (patterns.length === 0 || matchers.length < patterns.length)
    return 'send a comma-separated list of facts, such as work_failed,lock_*';
  const futile = patterns.find((_, at) => !KNOWN_FACTS.some(matchers[at] as NameMatcher));
  return futile === undefined
    ? KNOWN_FACTS.filter((name) => matchers.some((matches) => matches(name)))
    : `no fact matches ${futile}; ${suggestFor(futile)}`;
}

function suggestFor(pattern: string): string {
  const meant = findNearest(pattern, pattern.includes('*') ? patternsLike(pattern) : KNOWN_FACTS);
  return meant === undefined ? `there are: ${KNOWN_FACTS.join(', ')}` : `did you mean ${meant}?`;
}

/** Returns the patterns for the first word of each fact, or for the last word if `pattern` begins with a wildcard. */
function patternsLike(pattern: string): readonly string[] {
  return KNOWN_FACTS.map((name) =>
    pattern.startsWith('*') ? name.replace(/^.*_/, '*_') : name.replace(/_.*$/, '_*'),
  );
}

/** Its output is the sorted list of the matching types. */
export const FACT_FILTER = z
  .string()
  .max(4096)
  .transform((text, context): readonly string[] => {
    const read = expand(text);
    if (typeof read !== 'string') return read;
    context.addIssue({ code: 'custom', message: read });
    return z.NEVER;
  });
