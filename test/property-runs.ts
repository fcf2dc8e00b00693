/** How often a property is tried: `npm test` takes a fifth of the runs, `npm run test:deep` all of them. */
const QUICK_SHARE = 5;

export function runs(all: number): { readonly numRuns: number } {
  return { numRuns: process.env['TEST_RUNS'] === 'all' ? all : Math.ceil(all / QUICK_SHARE) };
}
