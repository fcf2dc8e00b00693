/**
 * Names that are made of two parts, such as `default pending`, as keys of maps. A string that was just put together has to be
 * copied and hashed before a map finds it; one that is kept has not. A claim needs ten of them.
 */

/** A name follows from its parts alone, so all can be forgotten at any time. */
const NAMES_MAX = 4096;

type Part = string | number;

const kept = new Map<string, Map<Part, string>>();
let count = 0;

/** Both, with a space between them. */
export function joined(first: string, second: Part): string {
  return kept.get(first)?.get(second) ?? keep(first, second);
}

function keep(first: string, second: Part): string {
  count = (count + 1) % NAMES_MAX;
  if (count === 0) kept.clear();
  const name = `${first} ${second}`;
  kept.set(first, (kept.get(first) ?? new Map<Part, string>()).set(second, name));
  return name;
}
