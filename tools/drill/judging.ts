/**
 * Applies one mutation to a copy of the tree, and searches for a check that fails.
 *
 * ```
 *   in the core   scenarios and seeds of cores ── nothing ──▶ unit tests of the core ── nothing ──▶ survived
 *   beyond it     the test files it names ────── nothing ──▶ seeds of whole nodes ─── nothing ──▶ survived
 * ```
 *
 * A recorded catcher is tried first. A check that also fails without the mutation does not count (`baseline.ts`).
 */
import type { Catcher } from './catchers.ts';
import { removeCopy, createMutant } from './copies.ts';
import { isOfCore, type Mutation } from './mutation.ts';
import {
  runAttempt,
  type AttemptFile,
  CORE_TESTS,
  CORES,
  runTests,
  type Detection,
  runCatcher,
  WHOLE_NODES,
  describeCatcher,
} from './checks.ts';
import type { Caught, Baseline } from './baseline.ts';
import { firstSeeds } from './attempt-protocol.ts';

/** The most seeds that are tried on a mutation. */
export interface Seeds {
  readonly cores: number;
  readonly wholeNodes: number;
}

export type Verdict =
  Caught | { readonly kind: 'excused'; readonly why: string } | { readonly kind: 'survived' };

type Search = () => Promise<Detection | undefined>;

/** @param known the recorded catcher of the mutation */
export async function judgeMutation(
  tree: Baseline,
  mutation: Mutation,
  seeds: Seeds,
  known?: Catcher,
): Promise<Verdict> {
  const folder = createMutant(tree.root, mutation);
  const file = isOfCore(mutation) ? CORES : WHOLE_NODES;
  const again: Search[] = known === undefined ? [] : [() => retryCatcher(folder, known, file)];
  try {
    for (const search of [...again, ...searches(folder, mutation, seeds)]) {
      const detection = await search();
      const caught = detection === undefined ? undefined : await tree.confirm(detection, file);
      if (caught !== undefined) return caught;
    }
    return unnoticed(mutation);
  } finally {
    removeCopy(folder);
  }
}

async function retryCatcher(
  folder: string,
  known: Catcher,
  file: AttemptFile,
): Promise<Detection | undefined> {
  const detection = await runCatcher(folder, known, file);
  // Running one recorded seed does not show how many seeds a search needs.
  return detection === undefined
    ? undefined
    : { ...detection, by: `again ${describeCatcher(known)}`, seeds: undefined };
}

/** Returns the searches in the order in which to try them. */
function searches(folder: string, mutation: Mutation, most: Seeds): readonly Search[] {
  if (isOfCore(mutation)) {
    const tries = { scenarios: 'all', seeds: firstSeeds(most.cores) } as const;
    return [() => runAttempt(folder, CORES, tries), () => runTests(folder, [CORE_TESTS])];
  }
  const tries = { scenarios: [], seeds: firstSeeds(most.wholeNodes) };
  return [
    () => runTests(folder, mutation.tests ?? []),
    () => runAttempt(folder, WHOLE_NODES, tries),
  ];
}

/** Returns the verdict for a mutation that no check detected. */
export function unnoticed({ excused }: Mutation): Exclude<Verdict, Caught> {
  return excused === undefined ? { kind: 'survived' } : { kind: 'excused', why: excused };
}
