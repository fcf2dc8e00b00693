/**
 * How often a test repeats itself with other seeds or generated cases. `npm run test:release` runs all repetitions of
 * the files that `vitest.config.ts` lists in `REPEATED`. The other sets run a fixed share, by default a fifth.
 */
export function repetitions(all: number, few = Math.ceil(all / 5)): number {
  return process.env['TEST_RUNS'] === 'all' ? all : few;
}

/** Returns the number of cases as an option of fast-check. */
export function runs(all: number): { readonly numRuns: number } {
  return { numRuns: repetitions(all) };
}

/** Returns one seed for each repetition, starting at 1. */
export function seeds(all: number, few?: number): readonly number[] {
  return Array.from({ length: repetitions(all, few) }, (_, at) => at + 1);
}
