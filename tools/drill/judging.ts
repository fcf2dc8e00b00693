/**
 * Applies one mutation to a copy of the tree, and searches for a check that fails.
 *
 * ```
 *   in the core   scenarios and seeds of cores ── nothing ──▶ unit tests of the core ── nothing ──▶ survived
 *   beyond it     the test files it names ────── nothing ──▶ seeds of whole nodes ─── nothing ──▶ survived
 * ```
 *
 * A recorded catcher is tried first. A check that also fails without the mutation does not count (`sound-tree.ts`).
 */
import type { Catcher } from './catchers.ts';
import { drop, createMutant } from './copies.ts';
import { isOfCore, type Mutation } from './mutation.ts';
import {
  attempted,
  type AttemptFile,
  CORE_TESTS,
  CORES,
  failing,
  type Noticed,
  runCatcher,
  WHOLE_NODES,
  describeCatcher,
} from './noticing.ts';
import type { Caught, SoundTree } from './sound-tree.ts';
import { firstSeeds } from './attempt-protocol.ts';

/** The most seeds that are tried on a mutation. */
export interface Seeds {
  readonly cores: number;
  readonly wholeNodes: number;
}

export type Verdict =
  Caught | { readonly kind: 'excused'; readonly why: string } | { readonly kind: 'survived' };

type Search = () => Promise<Noticed | undefined>;

/** @param known the recorded catcher of the mutation */
export async function judged(
  tree: SoundTree,
  mutation: Mutation,
  seeds: Seeds,
  known?: Catcher,
): Promise<Verdict> {
  const folder = createMutant(tree.root, mutation);
  const file = isOfCore(mutation) ? CORES : WHOLE_NODES;
  const again: Search[] = known === undefined ? [] : [() => retryCatcher(folder, known, file)];
  try {
    for (const search of [...again, ...searches(folder, mutation, seeds)]) {
      const noticed = await search();
      const caught = noticed === undefined ? undefined : await tree.believed(noticed, file);
      if (caught !== undefined) return caught;
    }
    return unnoticed(mutation);
  } finally {
    drop(folder);
  }
}

async function retryCatcher(
  folder: string,
  known: Catcher,
  file: AttemptFile,
): Promise<Noticed | undefined> {
  const noticed = await runCatcher(folder, known, file);
  // Running one recorded seed does not show how many seeds a search needs.
  return noticed === undefined
    ? undefined
    : { ...noticed, by: `again ${describeCatcher(known)}`, seeds: undefined };
}

/** Returns the searches in the order in which to try them. */
function searches(folder: string, mutation: Mutation, most: Seeds): readonly Search[] {
  if (isOfCore(mutation)) {
    const tries = { scenarios: 'all', seeds: firstSeeds(most.cores) } as const;
    return [() => attempted(folder, CORES, tries), () => failing(folder, [CORE_TESTS])];
  }
  const tries = { scenarios: [], seeds: firstSeeds(most.wholeNodes) };
  return [() => failing(folder, mutation.tests ?? []), () => attempted(folder, WHOLE_NODES, tries)];
}

/** Returns the verdict for a mutation that no check detected. */
export function unnoticed({ excused }: Mutation): Exclude<Verdict, Caught> {
  return excused === undefined ? { kind: 'survived' } : { kind: 'excused', why: excused };
}
