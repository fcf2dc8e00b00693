/** Runs a plan: the fault phase, recovery, and a graceful stop of every node. */
import type { Violation } from '../raft-core/laws.ts';
import type { Figures } from '../story.ts';
import { MAIN, type Seams, type SimulatedNode } from './node.ts';
import type { Plan } from './plan.ts';
import { Recovery } from './recovery.ts';
import { formatError } from './format-error.ts';
import { LINGERS_MS } from './trouble.ts';
import { World } from './world.ts';

/** The deadline for all nodes to stop. */
const EXIT_MS = 30_000;

export interface Outcome {
  readonly violations: readonly Violation[];
  readonly events: number;
  /** A hash of the run's events. The same plan always gives the same hash. */
  readonly fingerprint: number;
  readonly lines: readonly string[];
  readonly figures: Figures;
  readonly committed: number;
}

export async function run(plan: Plan, seams: Seams = {}, recorded = false): Promise<Outcome> {
  const world = new World(plan, seams, recorded);
  await world.runUntil(plan.milliseconds);
  if (!world.broken) await new Recovery(world).run();
  if (!world.broken) world.laws.tell('ended');
  if (!world.broken) await exit(world);
  return {
    violations: world.laws.violations,
    events: world.loop.events,
    fingerprint: world.story.fingerprint,
    lines: world.story.lines,
    figures: world.story.figures,
    committed: world.chronicles.of(MAIN).last,
  };
}

/** Stops every node, and reports the results to `laws/clean-exit.ts`. */
async function exit(world: World): Promise<void> {
  const { nodes, loop } = world;
  const running = new Set(nodes.map(({ id }) => id));
  const stopped = (node: SimulatedNode): void => {
    running.delete(node.id);
    world.laws.tell('stopped', node, node.life);
  };
  for (const node of nodes)
    node.life.run(() => {
      node.stop().then(
        () => loop.after(LINGERS_MS, () => stopped(node)),
        (error: unknown) => world.laws.tell('stopFailed', node, formatError(error)),
      );
    });
  const began = loop.now;
  await world.runUntil(began + EXIT_MS, () => running.size === 0);
  if (world.broken) return;
  for (const node of nodes.filter(({ id }) => running.has(id)))
    world.laws.tell('stopsNever', node, began);
}
