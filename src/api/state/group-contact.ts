/**
 * Detects whether this node is cut off from the quorum of a group. A node that is cut off applies no entries, which a
 * waiting client cannot distinguish from an idle log.
 *
 * ```
 *  in contact ── no evidence ─▶ in doubt ── 3 s without a leader, or 10 s in all ─▶ cut off
 *      ▲                            │                                                  │
 *      └── an entry is applied, a heartbeat arrives, or the leader confirms a read ◀───┘
 * ```
 *
 * The limits count checks instead of elapsed time, so a pause of this process does not end any wait.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Group } from '../../protocols/group/group.ts';
import { problem } from '../wire/problem.ts';
import { IF_MAJORITY_LOST } from '../wire/lost-majority.ts';

export const CHECK_MS: Milliseconds = 500;
/** The number of checks without a leader before the node is cut off. It spans more than one election. */
const LEADERLESS_CHECKS_MAX = 7;
/** The limit while a leader is still known. A learner never forgets its leader, and an election timeout can be long. */
const SILENT_CHECKS_MAX = 20;
/** The interval for probing the leader with a read. Idle groups other than `main` send no heartbeats. */
const PROBE_MS: Milliseconds = 5_000;

export const CUT_OFF = problem(
  'no-leader',
  `this node has lost contact with the majority and may miss entries; ask another node, or check the network and that a majority of the voters is running; ${IF_MAJORITY_LOST}`,
);

/** Reports to waiting requests whether this node is in contact with the quorum of one group. */
export interface Contact {
  isCutOff(): boolean;
  /** Calls `listener` on each check that finds the node cut off. Returns a function that removes the listener. */
  onCutOff(listener: () => void): () => void;
}

/** The contact of an unreplicated group, which is never cut off. */
export const ALWAYS_IN_CONTACT: Contact = {
  isCutOff: () => false,
  onCutOff: () => () => undefined,
};

export type CheckedGroup = Pick<Group, 'id' | 'leader' | 'machine' | 'read' | 'status'>;

interface GroupContactOptions {
  readonly group: CheckedGroup;
  readonly clock: Clock;
  /** Schedules periodic calls to `check` until `isNeeded` is false. */
  readonly onUse: (contact: GroupContact) => void;
}

export class GroupContact implements Contact {
  readonly #group: CheckedGroup;
  readonly #clock: Clock;
  readonly #onUse: GroupContactOptions['onUse'];
  readonly #listeners = new Set<() => void>();
  /** The applied index at the last check. */
  #applied: number;
  #confirmedAt: Milliseconds;
  #silentChecks = 0;
  #leaderlessChecks = 0;
  #isProbing = false;

  constructor({ group, clock, onUse }: GroupContactOptions) {
    this.#group = group;
    this.#clock = clock;
    this.#onUse = onUse;
    this.#applied = group.machine.position.index;
    this.#confirmedAt = clock.monotonic();
  }

  get isInDoubt(): boolean {
    return this.#silentChecks > 0;
  }

  /**
   * Checks continue while contact is in doubt, even without listeners. Otherwise short polls would never reach a limit.
   */
  get isNeeded(): boolean {
    return this.#listeners.size > 0 || this.isInDoubt;
  }

  isCutOff(): boolean {
    this.#onUse(this);
    // Contact may have been restored since the last check.
    return this.#isOverLimit && !this.#hasHeartbeat;
  }

  onCutOff(listener: () => void): () => void {
    this.#onUse(this);
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** @param isNodeInDoubt whether contact in `main` is in doubt. If so, an idle group is probed immediately. */
  check(isNodeInDoubt: boolean): void {
    if (this.#hasEvidence) this.#confirm();
    else if (isNodeInDoubt || !this.#mayBeIdle) this.#doubt();
    this.#applied = this.#group.machine.position.index;
  }

  get #isMain(): boolean {
    return this.#group.id.incarnation === 0;
  }

  get #isOverLimit(): boolean {
    return (
      this.#leaderlessChecks >= LEADERLESS_CHECKS_MAX || this.#silentChecks >= SILENT_CHECKS_MAX
    );
  }

  get #hasHeartbeat(): boolean {
    return this.#group.status().age_ms <= CHECK_MS;
  }

  get #hasEvidence(): boolean {
    if (this.#group.machine.position.index > this.#applied) return true;
    // An idle leader's clock does not tick, so the age is valid only in `main`. A stopped group cannot miss entries.
    return this.#isMain ? this.#hasHeartbeat : this.#group.status().role === 'stopped';
  }

  get #mayBeIdle(): boolean {
    if (this.#isMain || this.isInDoubt || this.#group.leader === undefined) return false;
    return this.#clock.monotonic() - this.#confirmedAt < PROBE_MS;
  }

  #confirm(): void {
    this.#confirmedAt = this.#clock.monotonic();
    this.#silentChecks = 0;
    this.#leaderlessChecks = 0;
  }

  #doubt(): void {
    this.#silentChecks += 1;
    if (this.#group.leader === undefined) this.#leaderlessChecks += 1;
    else void this.#probe();
    if (this.isCutOff()) this.#notify();
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }

  /**
   * Probes with a read, which needs a quorum. The read also wakes an idle group, which then detects a lost leader or
   * quorum.
   */
  async #probe(): Promise<void> {
    if (this.#isProbing) return;
    this.#isProbing = true;
    const point = await this.#group.read();
    this.#isProbing = false;
    if (point.kind === 'at' && point.index <= this.#group.machine.position.index) this.#confirm();
  }
}
