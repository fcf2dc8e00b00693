/**
 * Takes the snapshots that an operator requests, and erases the history that the operator has given up.
 *
 * ```
 *  snapshot   snapshot ─▶ trim as LOG_RETENTION allows ─▶ erase the trimmed entries from the files
 *  forget     fill the outcome page ─▶ snapshot ─▶ trim everything ─▶ erase, without a budget for older snapshots
 * ```
 *
 * Periodic snapshots do not erase, because erasing rewrites tables however little it frees.
 */
import { timestampOf } from '../../log/format/frame.ts';
import { PAGE_ENTRIES } from '../../log/format/outcome-page.ts';
import type { Log } from '../../log/log.ts';
import type { Retention } from '../../log/snapshots/retention.ts';
import type { Command } from '../../log/format/command.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { StateMachine } from '../../projections/state-machine/state-machine.ts';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import type { ProposalResponse } from './proposal-response.ts';
import type { Snapshots } from './snapshots.ts';

/** How long each entry that fills an outcome page may wait for a leader. */
const FILL_TIMEOUT_MS: Milliseconds = 5_000;

export interface HistoryEraserOptions {
  readonly id: GroupId;
  readonly log: Log;
  readonly retention: Retention;
  readonly historyBytes: number;
}

/** The parts of a group that the eraser uses. */
interface ErasedGroup {
  readonly machine: StateMachine;
  readonly snapshots: Snapshots;
  propose(command: Command, traffic: 'control', timeout: Milliseconds): Promise<ProposalResponse>;
}

export interface ErasedHistory {
  /** The index of the snapshot. */
  readonly index: number;
  /** The last entry that was erased, or 0 if the log is untrimmed. */
  readonly upTo: number;
  /** Descriptions of what still holds history that was given up. */
  readonly remaining: readonly string[];
}

export class HistoryEraser {
  readonly #options: HistoryEraserOptions;
  readonly #group: ErasedGroup;

  constructor(options: HistoryEraserOptions, group: ErasedGroup) {
    this.#options = options;
    this.#group = group;
  }

  /** Whether the node keeps its whole log. Such a node would copy forgotten entries back from its peers. */
  get keepsAll(): boolean {
    return this.#options.retention.kind === 'all';
  }

  /** Takes a snapshot, and erases what retention has trimmed. */
  async snapshot(): Promise<ErasedHistory> {
    const { id: group, log, historyBytes } = this.#options;
    const index = await this.#group.snapshots.take();
    if (this.keepsAll) return { index, upTo: 0, remaining: [] };
    // If the snapshot existed already, nothing has been trimmed yet.
    await this.#group.snapshots.takeIfDue();
    const { index: floor } = log.floor(group);
    if (floor === 0) return { index, upTo: 0, remaining: [] };
    const quarantinedBefore = await this.#retainedSince(floor);
    const erasure = { group, floor, historyBytes, quarantinedBefore, isWholeStore: false };
    const remaining = await log.erase(erasure);
    return { index, upTo: floor, remaining: [...remaining, ...describeOpenPage(floor)] };
  }

  /**
   * Erases every entry that was committed before the call, including those that are retained for retries. Returns
   * undefined if the group has no leader.
   */
  async forget(): Promise<ErasedHistory | undefined> {
    const { id: group, log } = this.#options;
    const upTo = await this.#fillPage();
    if (upTo === undefined) return undefined;
    const index = await this.#snapshotAfter(upTo);
    await log.trim(group, index);
    const { index: floor } = log.floor(group);
    const everything = { historyBytes: 0, quarantinedBefore: Infinity, isWholeStore: true };
    const remaining = await log.erase({ group, floor, ...everything });
    const untrimmed = floor < upTo ? [`the entries ${floor + 1} to ${upTo}; try again`] : [];
    return { index, upTo: Math.min(floor, upTo), remaining: [...remaining, ...untrimmed] };
  }

  /** Returns the time of the oldest retained entry. A quarantined store belongs to the node, so only `main` counts. */
  async #retainedSince(floor: number): Promise<Milliseconds> {
    const { id, log } = this.#options;
    if (id.incarnation !== 0) return Number.NEGATIVE_INFINITY;
    const frame = await log.frame(id, floor + 1);
    return frame === undefined ? this.#group.machine.position.at : timestampOf(frame);
  }

  /**
   * Completes the current outcome page, and returns the index at which it ends. The digest needs all outcomes of the
   * unfinished page, so each snapshot contains them.
   */
  async #fillPage(): Promise<number | undefined> {
    const first = await this.#proposeFiller();
    if (first === undefined) return undefined;
    const end = Math.ceil(first / PAGE_ENTRIES) * PAGE_ENTRIES;
    await Promise.all(Array.from({ length: end - first }, () => this.#proposeFiller()));
    // The log is trimmed by whole blocks. After the flush, the next entry begins a new block.
    await this.#options.log.flush();
    const last = await this.#proposeFiller();
    return Number(last) > end ? end : undefined;
  }

  /** Appends an entry that changes nothing under any rules, and returns its index once this node has applied it. */
  async #proposeFiller(): Promise<number | undefined> {
    const data = { version: rulesInForce(this.#group.machine.tables) };
    const command = { type: 'raise_rules_version', data, actor: 'forget' };
    const response = await this.#group.propose(command, 'control', FILL_TIMEOUT_MS);
    return response.kind === 'answered' ? response.index : undefined;
  }

  /** Takes a second snapshot if the first call only joined one that was in progress. */
  async #snapshotAfter(index: number): Promise<number> {
    const { snapshots } = this.#group;
    const taken = await snapshots.take();
    return taken > index ? taken : snapshots.take();
  }
}

function describeOpenPage(floor: number): readonly string[] {
  const count = floor % PAGE_ENTRIES;
  return count === 0
    ? []
    : [`the outcomes of the entries ${floor - count + 1} to ${floor}, without their commands`];
}
