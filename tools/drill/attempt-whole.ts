/** Simulates whole nodes in a copy of the source tree, and prints as JSON the first seed that violates an invariant. */
import { drawPlan } from '../../test/support/simulation/whole-node/plan.ts';
import { run } from '../../test/support/simulation/whole-node/run.ts';
import { printLine, announce, type Tries } from './attempt-protocol.ts';

const { seeds } = JSON.parse(process.argv[2] ?? '') as Tries;
let seed = 0;
// An unhandled rejection also counts as detection.
process.on('unhandledRejection', () => {
  printLine({ found: { scenarios: [], seed, law: 'no unhandled rejection' } });
  process.exit(0);
});

let law: string | undefined;
for (seed of seeds) {
  announce({ seed });
  const { violations } = await run(drawPlan(seed));
  law = violations[0]?.law;
  if (law !== undefined) break;
}
printLine({ found: law === undefined ? { scenarios: [] } : { scenarios: [], seed, law } });
