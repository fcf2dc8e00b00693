/**
 * Restores the state machine of a group from a snapshot, at startup and for replays.
 *
 * ```
 *  newest intact snapshot ── the log continues from its index ─▶ start
 *    │ damaged                └ the log begins later or ends earlier: damaged, because entries are missing
 *    ▼
 *  the next older snapshot, or the whole log if there is none
 * ```
 *
 * A snapshot is not checked in advance, because reading it verifies its checksum.
 */
import { damageError, isDamage, LogError } from '../../log/format/log-error.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import type { SnapshotInfo } from '../../log/snapshots/snapshot-file.ts';
import type { StateMachine } from '../../projections/state-machine/state-machine.ts';
import { restoreSnapshot } from '../../projections/state-machine/snapshot.ts';

/**
 * The number of replay starting points to try. Wrong tables are usually detected within one or two snapshots, and each
 * older starting point needs a longer replay.
 */
const BASES_MAX = 3;

export interface StateRestorerOptions {
  readonly log: Log;
  readonly group: GroupId;
  /** Called with a message to log when a snapshot is damaged. */
  readonly onError: (error: unknown) => void;
}

/** A snapshot and the state machine restored from it. */
export interface RestoredSnapshot extends SnapshotInfo {
  readonly machine: StateMachine;
}

export class StateRestorer {
  readonly #options: StateRestorerOptions;

  constructor(options: StateRestorerOptions) {
    this.#options = options;
  }

  /**
   * Restores the newest intact snapshot. Returns undefined if the whole log must be replayed.
   * @throws LogError `damaged` if entries are missing before or after the snapshot.
   */
  async newest(fresh: () => StateMachine): Promise<RestoredSnapshot | undefined> {
    const { log, group } = this.#options;
    const listed = await log.snapshots(group).settleHeld(log.floor(group).index);
    if (listed[0] !== undefined) this.#assertLogReaches(listed[0].index);
    const restored = await this.#newestIntact(listed, fresh);
    this.#assertLogGoesOnFrom(restored?.index ?? 0);
    return restored;
  }

  /**
   * Restores the newest intact snapshot with an index less than `below`. Returns an empty state machine if there is
   * none.
   */
  async below(below: number, fresh: () => StateMachine): Promise<StateMachine> {
    const { log, group } = this.#options;
    const listed = await log.snapshots(group).list();
    const older = listed.filter(({ index }) => index < below);
    return (await this.#newestIntact(older, fresh))?.machine ?? fresh();
  }

  /** Returns the indexes from which the log can be replayed up to `index`, newest first. 0 is the start of the log. */
  async bases(index: number): Promise<readonly number[]> {
    const { log, group } = this.#options;
    const listed = await log.snapshots(group).list();
    const { index: floor } = log.floor(group);
    const bases = [...listed.map((snapshot) => snapshot.index), 0];
    return bases.filter((base) => base >= floor && base <= index).slice(0, BASES_MAX);
  }

  /**
   * Restores the state at an index from `bases`. If the snapshot is damaged, reports the error and returns undefined.
   */
  async at(base: number, fresh: () => StateMachine): Promise<StateMachine | undefined> {
    const { log, group, onError } = this.#options;
    const machine = fresh();
    if (base === 0) return machine;
    try {
      await restoreSnapshot(machine, await log.snapshots(group).open(base));
      return machine;
    } catch (error) {
      if (!isDamage(error)) throw error;
      onError(error);
      return undefined;
    }
  }

  /**
   * Restores the newest intact snapshot in the list. A damaged snapshot can be skipped, because an older one with a
   * longer replay gives the same state.
   */
  async #newestIntact(
    newestFirst: readonly SnapshotInfo[],
    fresh: () => StateMachine,
  ): Promise<RestoredSnapshot | undefined> {
    const instead = [...newestFirst.slice(1).map(({ index }) => index), 0];
    for (const [place, snapshot] of newestFirst.entries()) {
      const machine = fresh();
      if (await this.#tryRestore(snapshot, machine, instead[place] as number))
        return { ...snapshot, machine };
    }
    return undefined;
  }

  async #tryRestore(
    snapshot: SnapshotInfo,
    machine: StateMachine,
    instead: number,
  ): Promise<boolean> {
    const { log, group } = this.#options;
    try {
      await restoreSnapshot(machine, await log.snapshots(group).open(snapshot.index));
      return true;
    } catch (error) {
      await this.#skipDamaged(error, snapshot, instead);
      return false;
    }
  }

  /**
   * Moves a damaged snapshot aside and reports it.
   * @param from the index to restore from instead.
   * @throws if the error is not damage, or if the log begins after `from`.
   */
  async #skipDamaged(error: unknown, { index }: SnapshotInfo, from: number): Promise<void> {
    if (!isDamage(error)) throw error;
    const { log, group, onError } = this.#options;
    const floor = log.floor(group).index;
    if (from < floor)
      throw new LogError(
        'damaged',
        `${error.message}, and no older snapshot can replace it, because the log begins after entry ${floor}`,
        { cause: error },
      );
    const path = await log.snapshots(group).discard(index, 'damaged');
    const instead = from === 0 ? 'the whole log' : `the snapshot of entry ${from} and the log`;
    onError(
      new Error(
        `${error.message}: it was moved to ${path}, and the state is restored from ${instead}`,
      ),
    );
  }

  /**
   * Checks that the log reaches a snapshot's index. A snapshot is finished only after its entries are durable, so a
   * shorter log has lost entries.
   */
  #assertLogReaches(index: number): void {
    const { last } = this.#options.log.bounds(this.#options.group);
    if (last >= index) return;
    throw damageError(
      `the log of group ${this.#options.group.id} ends at entry ${last}, but there is a snapshot of entry ${index}: ` +
        'acknowledged entries are missing',
    );
  }

  /**
   * Checks that there is no gap between a snapshot and the start of the log. The entries in a gap cannot be recovered
   * locally.
   */
  #assertLogGoesOnFrom(index: number): void {
    const { log, group } = this.#options;
    const floor = log.floor(group).index;
    if (index >= floor) return;
    const instead =
      index === 0 ? 'there is no snapshot' : `the newest snapshot is of entry ${index}`;
    throw new LogError(
      'damaged',
      `the log of group ${group.id} begins after entry ${floor}, but ${instead}: the entries between them are missing`,
    );
  }
}
