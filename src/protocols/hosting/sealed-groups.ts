/**
 * Manages the sealed groups of a node. Every node keeps every log in the `sealed_logs` table of `main`, even if it was
 * not a voter in that group. The logs therefore outlive the nodes that wrote them, and any node can serve an audit.
 *
 * A sealed group is loaded only while it is being read. Incomplete local logs are completed in the background, one at a
 * time.
 */
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import {
  SEALED_LOGS,
  sealedLog,
  sealedLogByName,
  type SealedLogRow,
} from '../../projections/groups/sealed-logs.ts';
import type { NodeRpc } from '../transport/router.ts';
import { ConcurrencyLimit, type Urgency } from '../../base/concurrency-limit.ts';
import type { Group } from '../group/group.ts';
import { HostedGroup, NO_DIRECTORY } from './hosted-group.ts';
import { rowBytes } from '../group/node-memory.ts';
import { CopyUnavailableError, serveCopies } from './sealed-copy.ts';
import { isComplete, openSealed } from './sealed-log.ts';

/** The number of concurrent opens: one for background completion, and the rest for readers. */
const OPENINGS_MAX = 3;
/** A node with a smaller memory limit opens one group at a time. */
const SMALL_LIMIT_BYTES = 512 * 1024 * 1024;
/** The number of idle groups that stay cached. Groups with an open stream do not count. */
const IDLE_MAX = 16;
/** The share of the node's memory limit that the rows of idle groups may use. */
const IDLE_SHARE = 1 / 8;

export interface SealedGroupsOptions {
  readonly nodeId: string;
  readonly main: Group;
  readonly log: Log;
  readonly clock: Clock;
  readonly questions: NodeRpc | undefined;
  readonly yieldTurn: () => Promise<void>;
  /** How long a group stays in memory after its last reader. */
  readonly rest: Milliseconds;
  /** The retry delay for a log that could not be completed. */
  readonly retry: Milliseconds;
  /** Returns false if the log may already have been deleted by an entry that `main` has not replayed yet. */
  readonly mayHave: (id: GroupId) => boolean;
  /** Stops the engine of the group, if it still runs. */
  readonly release: (id: GroupId) => Promise<void>;
  readonly onError: (group: string, error: unknown) => void;
}

export class SealedGroups {
  readonly #options: SealedGroupsOptions;
  readonly #openings: ConcurrencyLimit;
  /** The open groups by incarnation, least recently used first. */
  readonly #open = new Map<number, HostedGroup>();
  #completing: Promise<void> | undefined;
  /** The monotonic time of the next attempt to complete logs. */
  #completeAt = Number.POSITIVE_INFINITY;
  #stopped = false;

  constructor(options: SealedGroupsOptions) {
    this.#options = options;
    this.#openings = new ConcurrencyLimit(
      options.main.memory.limit < SMALL_LIMIT_BYTES ? 1 : OPENINGS_MAX,
    );
    if (options.questions !== undefined) serveCopies(options.questions, options.log);
  }

  inMemory(name: string): Group | undefined {
    const row = sealedLogByName(this.#options.main.machine.tables, name);
    return row && this.#open.get(row.incarnation)?.group;
  }

  /** Returns a sealed group, or undefined if there is no such log or no reachable node has it. */
  async group(name: string): Promise<Group | undefined> {
    const row = sealedLogByName(this.#options.main.machine.tables, name);
    return row && this.#wake(row, 'urgent');
  }

  /** Schedules a completion pass. Call this when the table of sealed logs may have changed. */
  changed(): void {
    this.#completeAt = 0;
  }

  /** Unloads idle groups and starts a completion pass if one is due. The host calls this in every round. */
  look(): void {
    const { clock, rest } = this.#options;
    for (const hosted of this.#open.values()) this.#evictIfIdle(hosted, rest);
    if (this.#completing !== undefined || clock.monotonic() < this.#completeAt) return;
    this.#completeAt = Number.POSITIVE_INFINITY;
    this.#completing = this.#completeAll().finally(() => (this.#completing = undefined));
  }

  /** Closes a group. Once this resolves, nothing writes to the group's log. */
  async close({ incarnation }: GroupId): Promise<void> {
    await this.#open.get(incarnation)?.end();
    this.#open.delete(incarnation);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all([...this.#open.values()].map(({ id }) => this.close(id)));
    await this.#completing;
  }

  async #completeAll(): Promise<void> {
    const { main, log, clock, retry } = this.#options;
    const isMissing = (row: SealedLogRow): boolean => !isComplete(log, row);
    const rows = [...main.machine.tables.of(SEALED_LOGS).rows()].filter(isMissing);
    for (const row of rows) await this.#wake(row, 'patient');
    if (rows.some(isMissing))
      this.#completeAt = Math.min(this.#completeAt, clock.monotonic() + retry);
  }

  async #wake(row: SealedLogRow, urgency: Urgency): Promise<Group | undefined> {
    if (!this.#isWanted(row)) return undefined;
    const hosted = this.#open.get(row.incarnation) ?? this.#hosted(row);
    this.#open.delete(row.incarnation);
    this.#makeRoom();
    this.#open.set(row.incarnation, hosted);
    return hosted.wake(urgency);
  }

  #isWanted(row: SealedLogRow): boolean {
    const { main, mayHave } = this.#options;
    return !this.#stopped && sealedLog(main.machine.tables, row) !== undefined && mayHave(row);
  }

  /**
   * Evicts idle groups beyond the cache limits. A read-only group needs no stopping, and requests that reference it can
   * finish.
   */
  #makeRoom(): void {
    const idle = [...this.#open.values()].filter(({ group }) => group?.isQuiet === true);
    let room = IDLE_SHARE * this.#options.main.memory.limit;
    for (const [place, { id, group }] of idle.toReversed().entries()) {
      room -= rowBytes((group as Group).machine);
      if (room < 0 || place >= IDLE_MAX - 1) this.#open.delete(id.incarnation);
    }
  }

  #evictIfIdle(hosted: HostedGroup, idle: Milliseconds): void {
    hosted.unloadIfIdle(idle);
    if (hosted.kind === 'asleep') this.#open.delete(hosted.id.incarnation);
  }

  #hosted(row: SealedLogRow): HostedGroup {
    const { clock, release } = this.#options;
    const id = { id: row.id, incarnation: row.incarnation };
    const onError = (error: unknown): void => {
      if (!(error instanceof CopyUnavailableError)) this.#options.onError(row.id, error);
    };
    const isWanted = (): boolean => this.#isWanted(row);
    const open = async (): Promise<Group> => {
      await release(id);
      if (!isWanted()) throw new CopyUnavailableError('the log was deleted meanwhile');
      // Other groups may have been opened while this one was queued.
      this.#makeRoom();
      return openSealed({ ...this.#options, id, row, peers: this.#peers(), isWanted, onError });
    };
    return new HostedGroup({
      id,
      clock,
      exchange: NO_DIRECTORY,
      openings: this.#openings,
      open,
      onError,
    });
  }

  #peers(): readonly string[] {
    const { main, nodeId } = this.#options;
    const { voters, learners } = main.members();
    return [...voters, ...learners].map(({ id }) => id).filter((id) => id !== nodeId);
  }
}
