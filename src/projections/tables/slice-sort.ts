/**
 * An incremental sort that lets other work run in between. It sorts short runs first, then merges them lazily through a
 * tree of two-way merges. The sort is stable and ascending by key, in UTF-16 code units.
 */

/** Number of rows sorted between two yields. A run takes well under 2 ms on a slow core. */
const RUN = 2048;

export interface Keyed<Item> {
  readonly key: string;
  readonly item: Item;
}

type Sorted<Item> = Iterator<Keyed<Item>, void>;

/**
 * Sorts the items in runs, and yields after each run. `keys[i]` is the key of `items[i]`.
 * @returns an iterator that merges all runs
 */
export function* sortInSlices<Item>(
  keys: readonly string[],
  items: readonly Item[],
): Generator<void, Sorted<Item>> {
  const runs: Sorted<Item>[] = [];
  for (let start = 0; start < keys.length; start += RUN) {
    const run = keys
      .slice(start, start + RUN)
      .map((key, place) => ({ key, item: items[start + place] as Item }));
    runs.push(run.sort((left, right) => (left.key < right.key ? -1 : 1)).values());
    yield;
  }
  return mergeAll(runs);
}

/** Merges the runs through a balanced tree, so each item passes through O(log runs) merges. */
function mergeAll<Item>(runs: readonly Sorted<Item>[]): Sorted<Item> {
  const middle = runs.length >> 1;
  if (middle === 0) return runs[0] ?? [].values();
  return merge(mergeAll(runs.slice(0, middle)), mergeAll(runs.slice(middle)));
}

function* merge<Item>(left: Sorted<Item>, right: Sorted<Item>): Generator<Keyed<Item>, void> {
  let [one, other] = [left.next(), right.next()];
  while (one.done !== true && other.done !== true) {
    if (other.value.key < one.value.key) {
      yield other.value;
      other = right.next();
    } else {
      yield one.value;
      one = left.next();
    }
  }
  yield* remaining(one, left);
  yield* remaining(other, right);
}

function* remaining<Item>(
  first: IteratorResult<Keyed<Item>, void>,
  rest: Sorted<Item>,
): Generator<Keyed<Item>, void> {
  for (let next = first; next.done !== true; next = rest.next()) yield next.value;
}
