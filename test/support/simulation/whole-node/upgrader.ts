/** Puts the newest rules in force from the time that the plan names, and tries again until a leader has applied them. */
import { RULES_VERSION, rulesInForce } from '../../../../src/projections/state-machine/rules.ts';
import type { SimulatedNode } from './node.ts';
import type { World } from './world.ts';

const RETRY_MS = 100;

/** The version that a node has applied; 1 while it is down. */
export function rulesAt({ running }: SimulatedNode): number {
  return running === undefined ? 1 : rulesInForce(running.main.machine.tables);
}

export class Upgrader {
  readonly #world: World;
  #isPending = false;

  constructor(world: World) {
    this.#world = world;
    const { upgradeAt } = world.plan;
    if (Number.isFinite(upgradeAt)) world.loop.after(upgradeAt, () => void this.#upgrade());
  }

  /** An upgrade that has begun must finish when the faults end. */
  missing(): readonly string[] {
    return this.#isPending ? ['the newest rules are not in force'] : [];
  }

  async #upgrade(): Promise<void> {
    this.#isPending = true;
    while (!this.#world.nodes.some((node) => rulesAt(node) === RULES_VERSION)) {
      const { leader, clients } = this.#world;
      if (leader !== undefined) {
        const data = { version: rulesAt(leader) + 1 };
        await clients.command(leader, { type: 'raise_rules_version', data, actor: 'upgrade' });
      }
      await this.#world.sleep(RETRY_MS);
    }
    this.#isPending = false;
  }
}
