/** A process of the pool. It runs each seed that the parent sends, and returns the result. */
import type { SeedResponse, SeedRequest } from './process-pool.ts';
import { KINDS } from './options.ts';

let seed = 0;

process.on('disconnect', () => process.exit());
// An unhandled rejection fails the current seed.
process.on('unhandledRejection', (error) => {
  console.error(`seed ${seed}: unhandled rejection:`, error);
  process.exit(1);
});
process.on('message', (task: SeedRequest) => {
  ({ seed } = task);
  void KINDS[task.kind].run(seed, task.wanted).then((result) => {
    process.send?.({ seed, result } satisfies SeedResponse);
  });
});
