/**
 * Returns the first integer from `first` to `last` that passes `test`, or `last + 1` if none does. Once an integer
 * passes, all greater integers must pass too.
 */
export async function findFirst(
  first: number,
  last: number,
  test: (index: number) => Promise<boolean>,
): Promise<number> {
  let low = first;
  let high = last + 1;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (await test(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
