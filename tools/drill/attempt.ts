/** Runs scenarios and seeds against the Raft core in a copy of the source tree, and prints the failures as JSON. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RaftCore } from '../../src/protocols/raft/core/core.ts';
import { play } from '../../test/support/conformance/scenario.ts';
import type { CoreMaker } from '../../test/support/simulation/raft-core/core-under-test.ts';
import { drawPlan } from '../../test/support/simulation/raft-core/plan.ts';
import { run } from '../../test/support/simulation/raft-core/run.ts';
import { type Attempt, printLine, announce, type Tries } from './attempt-protocol.ts';

const FOLDER = join(import.meta.dirname, '../../test/conformance/raft/scenarios');
const make: CoreMaker = (options, now) => new RaftCore(options, now);

function fails(file: string): boolean {
  announce({ scenario: file });
  try {
    play(readFileSync(join(FOLDER, file), 'utf8'), make);
    return false;
  } catch {
    return true;
  }
}

function attempt({ scenarios: wanted, seeds }: Tries): Attempt {
  const files = wanted === 'all' ? readdirSync(FOLDER) : wanted;
  const scenarios = files.filter(fails);
  for (const seed of seeds) {
    announce({ seed });
    const [violation] = run(drawPlan(seed), make).violations;
    if (violation !== undefined) return { scenarios, seed, law: violation.law };
  }
  return { scenarios };
}

printLine({ found: attempt(JSON.parse(process.argv[2] ?? '') as Tries) });
