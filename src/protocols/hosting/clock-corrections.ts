/**
 * Has the logs this node leads say how far the wall clock is ahead of log time, after it jumped: the machine slept, or
 * somebody set its clock (`machine/real-time.ts`).
 */
import { clockCorrection } from '../../projections/machine/real-time.ts';
import type { Group } from '../group/group.ts';

export class ClockCorrections {
  readonly #onError: (group: string, error: unknown) => void;
  /** Without a majority, an entry may wait for long. */
  readonly #underWay = new Set<Group>();

  constructor(onError: (group: string, error: unknown) => void) {
    this.#onError = onError;
  }

  /** Looks at each, and does not wait for what it proposes. */
  look(groups: readonly Group[]): void {
    for (const group of groups)
      if (group.isLeader && !this.#underWay.has(group)) void this.#correct(group);
  }

  async #correct(group: Group): Promise<void> {
    const { machine } = group;
    const asked = { tables: machine.tables, ...machine.momentAt(group.now()) };
    const data = clockCorrection(asked, group.wallClock());
    if (data === undefined) return;
    this.#underWay.add(group);
    try {
      await group.propose({ type: 'correct_clock', data, actor: 'duty' }, 'control');
    } catch (error) {
      this.#onError(group.id.id, error);
    } finally {
      this.#underWay.delete(group);
    }
  }
}
