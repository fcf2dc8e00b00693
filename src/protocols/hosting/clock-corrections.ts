/**
 * Records how far the wall clock is ahead of log time, in each group that this node leads. The wall clock jumps when
 * the machine is suspended or its clock is set (`projections/state-machine/real-time.ts`).
 */
import { clockCorrection } from '../../projections/state-machine/real-time.ts';
import type { Group } from '../group/group.ts';

export class ClockCorrections {
  readonly #onError: (group: string, error: unknown) => void;
  /** Groups with a correction in flight. Without a quorum, a proposal can wait for a long time. */
  readonly #underWay = new Set<Group>();

  constructor(onError: (group: string, error: unknown) => void) {
    this.#onError = onError;
  }

  /** Checks each group, without waiting for the resulting proposals. */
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
