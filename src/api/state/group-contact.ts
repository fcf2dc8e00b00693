/**
 * Decides whether this node is cut off from the majority of a group. A node that is cut off applies no entries, and to a
 * waiting client that looks like an idle log.
 *
 * ```
 *  in contact ── no evidence ─▶ in doubt ── 3 s without a leader, or 10 s in all ─▶ cut off
 *      ▲                            │                                                  │
 *      └── an entry is applied, a heartbeat arrives, or the leader confirms a read ◀───┘
 * ```
 *
 * The limits count checks, not time, so a stall of this process ends no wait.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Group } from '../../protocols/group/group.ts';
import { problem } from '../wire/problem.ts';

export const CHECK_MS: Milliseconds = 500;
/** Longer than an election. */
const LEADERLESS_CHECKS_MAX = 7;
/** The limit while a leader is still known: a learner never gives up its leader, and an election timeout may be long. */
const SILENT_CHECKS_MAX = 20;
/** An idle group besides `main` sends no heartbeats. Its leader is asked to confirm a read at this interval. */
const PROBE_MS: Milliseconds = 5_000;

export const CUT_OFF = problem(
  'no-leader',
  'this node has lost contact with the majority and may miss entries; ask another node, or check the network and that a majority of the voters is running',
);

/** The contact of this node with the majority of one group, as waiting requests use it. */
export interface Contact {
  isCutOff(): boolean;
  /** Calls `listener` at each check that finds the node cut off. @returns a function that removes the listener */
  onCutOff(listener: () => void): () => void;
}

/** The contact of a group that needs no other node. */
export const SELF_SUFFICIENT: Contact = { isCutOff: () => false, onCutOff: () => () => undefined };

export type CheckedGroup = Pick<Group, 'id' | 'leader' | 'machine' | 'read' | 'status'>;

interface GroupContactOptions {
  readonly group: CheckedGroup;
  readonly clock: Clock;
  /** Requests calls of `check`, until `isNeeded` is false. */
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

  /** A doubt outlasts its listeners. Otherwise a series of short polls would never reach a limit. */
  get isNeeded(): boolean {
    return this.#listeners.size > 0 || this.isInDoubt;
  }

  isCutOff(): boolean {
    this.#onUse(this);
    // Contact may have returned since the last check.
    return this.#isOverLimit && !this.#hasHeartbeat;
  }

  onCutOff(listener: () => void): () => void {
    this.#onUse(this);
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** @param isNodeInDoubt whether `main` is in doubt; an idle group is probed at once then */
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
    // The clock of an idle leader stands still, so the age counts only in `main`. A stopped group misses nothing.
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

  /** A read needs a majority. It also wakes an idle group, which then notices a lost leader or majority. */
  async #probe(): Promise<void> {
    if (this.#isProbing) return;
    this.#isProbing = true;
    const point = await this.#group.read();
    this.#isProbing = false;
    if (point.kind === 'at' && point.index <= this.#group.machine.position.index) this.#confirm();
  }
}
