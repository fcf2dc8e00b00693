/**
 * Mutation testing: removes one safeguard at a time, and checks that a scenario, a simulation or a test fails.
 *
 *     npm run drill
 *     npm run drill -- --only vote --seeds 2000
 *     npm run drill -- --bug B20
 *     npm run drill -- --record               records the check that detected each mutation
 *     npm run drill -- --tier build           tries the recorded check first
 *
 * Mutations are applied to temporary copies of the tree. `bugs.ts` lists the known bugs that they recreate.
 */
import { performance } from 'node:perf_hooks';
import { markdownTable, plainTable, seconds } from '../table.ts';
import { type Catcher, type Catchers, record, readCatchers } from './catchers.ts';
import { copyTree, removeCopy } from './copies.ts';
import { judgeMutation, unnoticed } from './judging.ts';
import type { Mutation } from './mutation.ts';
import { MUTATIONS } from './mutations.ts';
import { selectMutations, type Options, parseOptions } from './options.ts';
import { Baseline } from './baseline.ts';
import {
  bugsTable,
  closingLines,
  type Judged,
  judgedTable,
  unmutatedBugsTable,
  rowOf,
} from './table.ts';

/** Processes the items with at most `most` at a time. After an error, waits for the running calls and then throws. */
async function forEachConcurrently<Item>(
  items: readonly Item[],
  most: number,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  const waiting = [...items];
  const worker = async (): Promise<void> => {
    for (let item = waiting.shift(); item !== undefined; item = waiting.shift())
      await work(item).catch((error: unknown) => {
        waiting.length = 0;
        throw error;
      });
  };
  const ended = await Promise.allSettled(Array.from({ length: most }, worker));
  for (const end of ended) if (end.status === 'rejected') throw end.reason;
}

async function runDrill(options: Options, chosen: readonly Mutation[]): Promise<readonly Judged[]> {
  const { tier, seeds, wholeNodes, processes } = options;
  const known: Catchers = tier === 'build' ? readCatchers() : new Map<string, Catcher>();
  // The build tier skips excused mutations that have no recorded catcher.
  const isLeftOut = ({ name, excused }: Mutation): boolean =>
    tier === 'build' && excused !== undefined && !known.has(name);
  const tried = chosen.filter((mutation) => !isLeftOut(mutation));
  const verdicts: Judged[] = chosen
    .filter(isLeftOut)
    .map((mutation) => [mutation, unnoticed(mutation)]);
  // Work from one copy, because the source may be edited during the drill.
  const tree = new Baseline(copyTree(), (what) =>
    console.error(`${what} also fails without the mutation, so it is ignored`),
  );
  try {
    await tree.verify(tried, known);
    await forEachConcurrently(tried, processes, async (mutation) => {
      const most = { cores: seeds, wholeNodes };
      const verdict = await judgeMutation(tree, mutation, most, known.get(mutation.name));
      verdicts.push([mutation, verdict]);
      // Record each result at once, because a long drill may be interrupted.
      if (options.record === true && verdict.kind === 'caught')
        record(new Map([[mutation.name, verdict.catcher]]));
      console.error(
        `${verdicts.length} of ${chosen.length}  ${mutation.name}: ${rowOf(verdict).join(', seeds: ')}`,
      );
    });
  } finally {
    removeCopy(tree.root);
  }
  return verdicts;
}

const options = parseOptions();
const print = options.markdown === true ? markdownTable : plainTable;
if (options.bugs === true) {
  console.log(print(bugsTable()));
  process.exit();
}

const began = performance.now();
const chosen = selectMutations(options);
const verdicts = await runDrill(options, chosen);
console.log(print(judgedTable(verdicts)));
if (chosen.length === MUTATIONS.length) console.log(`\n${print(unmutatedBugsTable())}`);
console.log(`\n${closingLines(verdicts).join('\n')}\nin ${seconds(performance.now() - began)}`);
process.exitCode = verdicts.some(([, { kind }]) => kind === 'survived') ? 1 : 0;
