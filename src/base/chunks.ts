/** Splits a list into consecutive lists of `size` elements. The last may be shorter. */
export function chunksOf<Element>(list: readonly Element[], size: number): Element[][] {
  const length = Math.ceil(list.length / size);
  return Array.from({ length }, (_, at) => list.slice(at * size, (at + 1) * size));
}
