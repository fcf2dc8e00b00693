/** A short history in a state machine of its own. It yields real facts as examples. */
import type { Fact } from '../../src/projections/state-machine/outcome.ts';
import type { Projection } from '../../src/projections/state-machine/projection.ts';
import { decodeOutcome } from '../../src/projections/state-machine/stored-outcome.ts';
import { World } from '../../test/support/projections/world.ts';

export interface Example {
  /** The command that led to the fact. */
  readonly command: string;
  readonly fact: Fact;
}

export class Scene {
  readonly #world: World;

  constructor(projections: readonly Projection[]) {
    this.#world = new World({ projections }).raiseRules();
  }

  get now(): number {
    return this.#world.now;
  }

  /** Returns all facts so far, in order. */
  get examples(): readonly Example[] {
    const { entries, outcomes } = this.#world;
    return entries.flatMap(({ type, data }, place) => {
      const outcome = decodeOutcome(outcomes[place] as Uint8Array, data);
      return outcome.kind === 'applied'
        ? outcome.facts.map((fact) => ({ command: type, fact }))
        : [];
    });
  }

  /** Applies a command, and returns its index. That is also the token, session or incarnation that it grants. */
  do(type: string, data: object = {}): number {
    this.#world.do(type, data);
    return this.#world.machine.position.index;
  }

  /** Lets time pass, and applies the duties that are then due. */
  wait(seconds: number): void {
    this.#world.pass(seconds * 1000).duties();
  }

  elect(leader_id: string): void {
    this.#world.elect();
    this.do('no_op', { leader_id });
  }
}
