/**
 * Suggests a correction for a misspelled word. The suggestion is the nearest known word by Levenshtein distance. If
 * none is near enough, it is a word that shares a part, such as `idempotency_key` for `key`.
 */

/**
 * The maximum edit distance of a suggestion, as a fraction of the word's length. A transposition counts as two edits.
 */
const NEAR_SHARE = 0.5;

/** Returns the number of insertions, deletions and substitutions needed to turn one word into the other. */
export function distance(one: string, other: string): number {
  const row = Array.from({ length: other.length + 1 }, (_, at) => at);
  for (let place = 0; place < one.length; place++) advance(row, one.charCodeAt(place), other);
  return cell(row, other.length);
}

/**
 * Computes the next row of the distance matrix in place, because one websocket frame may contain thousands of unknown
 * names.
 */
function advance(row: number[], letter: number, other: string): void {
  let diagonal = cell(row, 0);
  row[0] = diagonal + 1;
  for (let at = 0; at < other.length; at++) {
    const above = cell(row, at + 1);
    const replaced = diagonal + Number(letter !== other.charCodeAt(at));
    row[at + 1] = Math.min(replaced, above + 1, cell(row, at) + 1);
    diagonal = above;
  }
}

function cell(row: readonly number[], at: number): number {
  return row[at] ?? Number.POSITIVE_INFINITY;
}

export function findNearest(word: string, known: readonly string[]): string | undefined {
  const reach = word.length * NEAR_SHARE;
  const ranked = known
    .filter((name) => Math.abs(name.length - word.length) <= reach || sharePart(name, word))
    .map((name) => ({ name, distance: distance(word, name) }))
    .sort((one, other) => one.distance - other.distance);
  const near = ranked.find(({ distance: far }) => far <= reach);
  return (near ?? ranked.find(({ name }) => sharePart(name, word)))?.name;
}

export function findNearestIgnoringCase(
  word: string,
  known: readonly string[],
): string | undefined {
  const names = new Map(known.map((name) => [name.toLowerCase(), name]));
  return names.get(findNearest(word.toLowerCase(), [...names.keys()]) ?? '');
}

function sharePart(one: string, other: string): boolean {
  return isPart(one, other) || isPart(other, one);
}

/** Reports whether `name` is one of the underscore-separated parts of `of`. */
function isPart(name: string, of: string): boolean {
  return `_${of}_`.includes(`_${name}_`);
}
