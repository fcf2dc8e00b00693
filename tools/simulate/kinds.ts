/** One interface for both simulators: whole nodes, and the cores of one Raft group. */
import { RaftCore } from '../../src/protocols/raft/core/core.ts';
import type { CoreMaker } from '../../test/support/simulation/raft-core/core-under-test.ts';
import * as cores from '../../test/support/simulation/raft-core/plan.ts';
import { run as runCores } from '../../test/support/simulation/raft-core/run.ts';
import { shrink as shrinkCores } from '../../test/support/simulation/raft-core/shrink.ts';
import type { Violation } from '../../test/support/simulation/raft-core/laws.ts';
import type { Wanted as WantedOf } from '../../test/support/simulation/plan-in-common.ts';
import type { Figures } from '../../test/support/simulation/story.ts';
import { told as toldCores } from '../../test/support/simulation/raft-core/trouble.ts';
import * as wholeNodes from '../../test/support/simulation/whole-node/plan.ts';
import { run as runNodes } from '../../test/support/simulation/whole-node/run.ts';
import { toldStory } from '../../test/support/simulation/shrinking.ts';
import { shrink as shrinkNodes } from '../../test/support/simulation/whole-node/shrink.ts';

export type Wanted = WantedOf;

export interface RunResult {
  readonly isBroken: boolean;
  /** A hash of the run, for checking determinism. */
  readonly fingerprint: number;
  readonly figures: readonly (readonly [what: string, count: number])[];
}

/** The result of a run, with its event log. */
export interface TracedResult extends RunResult {
  /** A description of the plan. */
  readonly told: string;
  readonly lines: readonly string[];
}

export interface Simulator {
  readonly faults: readonly string[];
  run(seed: number, wanted: Wanted): Promise<RunResult>;
  told(seed: number, wanted: Wanted): Promise<TracedResult>;
  /** Shrinks a failing run, and returns its formatted events. */
  shrunk(seed: number, wanted: Wanted, lines: number): Promise<string>;
}

/** The result fields that both simulators share. */
interface Outcome {
  readonly violations: readonly Violation[];
  readonly fingerprint: number;
  readonly figures: Figures;
  readonly lines: readonly string[];
  readonly committed: number;
}

const make: CoreMaker = (options, now) => new RaftCore(options, now);

function planOfCores(seed: number, { faults, ...wanted }: Wanted): cores.Plan {
  const meant = cores.FAULTS.filter((fault) => faults?.includes(fault));
  return cores.drawPlan(seed, { ...wanted, faults: faults === undefined ? undefined : meant });
}

function planOfNodes(seed: number, { faults, ...wanted }: Wanted): wholeNodes.Plan {
  const meant = wholeNodes.FAULTS.filter((fault) => faults?.includes(fault));
  return wholeNodes.drawPlan(seed, { ...wanted, faults: faults === undefined ? undefined : meant });
}

function resultOf({ violations, fingerprint, figures, committed }: Outcome): RunResult {
  return {
    isBroken: violations.length > 0,
    fingerprint,
    figures: [['entries committed', committed], ...figures.entries()],
  };
}

function tracedResultOf(told: string, outcome: Outcome): TracedResult {
  const broken = outcome.violations.map(({ law, how }) => `✗ ${law}: ${how}`);
  return { ...resultOf(outcome), told, lines: [...outcome.lines, ...broken] };
}

export const CORES: Simulator = {
  faults: cores.FAULTS,
  run: (seed, wanted) => Promise.resolve(resultOf(runCores(planOfCores(seed, wanted), make))),
  told: (seed, wanted) => {
    const plan = planOfCores(seed, wanted);
    return Promise.resolve(tracedResultOf(toldCores(plan), runCores(plan, make, true)));
  },
  shrunk: async (seed, wanted, lines) =>
    toldStory(await shrinkCores(planOfCores(seed, wanted), make), toldCores, lines),
};

export const WHOLE_NODES: Simulator = {
  faults: wholeNodes.FAULTS,
  run: async (seed, wanted) => resultOf(await runNodes(planOfNodes(seed, wanted))),
  told: async (seed, wanted) => {
    const plan = planOfNodes(seed, wanted);
    return tracedResultOf(wholeNodes.told(plan), await runNodes(plan, {}, true));
  },
  shrunk: async (seed, wanted, lines) =>
    toldStory(await shrinkNodes(planOfNodes(seed, wanted)), wholeNodes.told, lines),
};
