/**
 * Glob filters for names. `*` matches any sequence of characters, and all other characters match themselves. Callers
 * cannot supply regular expressions, so no pattern can cause slow matching.
 */
import { parseList } from '../../base/quantities.ts';

const GLOBS_MAX = 32;
const GLOB_LENGTH_MAX = 128;

export type NameMatcher = (name: string) => boolean;

/** Parses a comma-separated list of globs. Returns undefined if the list is invalid. */
export function parseGlobs(list: string): NameMatcher | undefined {
  const globs = parseList(list.toLowerCase());
  if (globs.length === 0 || globs.length > GLOBS_MAX || !globs.every(isGlob)) return undefined;
  const tests = globs.map(compileGlob);
  return (name) => tests.some((test) => test(name));
}

function isGlob(glob: string): boolean {
  return glob.length <= GLOB_LENGTH_MAX && /^[\w.:*-]+$/.test(glob);
}

function compileGlob(glob: string): NameMatcher {
  const [start = '', ...rest] = glob.split('*');
  const end = rest.pop();
  if (end === undefined) return (name) => name === start;
  return (name) => name.startsWith(start) && endsIn(name, start.length, [...rest, end]);
}

/** Matches each part at its earliest position and the last part at the end of the name, without backtracking. */
function endsIn(name: string, from: number, parts: readonly string[]): boolean {
  let place = from;
  for (const part of parts.slice(0, -1)) {
    const found = name.indexOf(part, place);
    if (found < 0) return false;
    place = found + part.length;
  }
  const end = parts.at(-1) as string;
  return name.length - end.length >= place && name.endsWith(end);
}
