/**
 * Interns two-part map keys such as `default pending`. A newly concatenated string must be flattened and hashed before
 * a map lookup, but an interned string is already flat and hashed. A claim needs ten such keys.
 */

/** The cache is cleared at this size. Clearing is always safe, because a key depends only on its parts. */
const NAMES_MAX = 4096;

type Part = string | number;

const kept = new Map<string, Map<Part, string>>();
let count = 0;

/** Returns both parts joined by a space. */
export function internKey(first: string, second: Part): string {
  return kept.get(first)?.get(second) ?? keep(first, second);
}

function keep(first: string, second: Part): string {
  count = (count + 1) % NAMES_MAX;
  if (count === 0) kept.clear();
  const name = `${first} ${second}`;
  kept.set(first, (kept.get(first) ?? new Map<Part, string>()).set(second, name));
  return name;
}
