/**
 * The leader's periodic membership task. It proposes an entry whenever the failure detector disagrees with the `nodes`
 * table. Nodes that change state at the same time are batched into one entry.
 *
 * A node can outlive one of its processes, for example when a worker restarts. This task ends the claims of the dead
 * process.
 *
 * A new leader has received no heartbeats yet, so its detector measures timeouts from the start of its leadership.
 */
import { type NodeLevel, type NodeRow, NODES } from '../../projections/nodes/node-table.ts';
import { DUTIES_MAX, type ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import {
  CLAIM_PROCESSES,
  type ClaimProcessRow,
} from '../../projections/work-queue/holders/claim-processes.ts';
import { isKept } from '../../projections/work-queue/holders/kept-claims.ts';
import type { FailureDetector } from './failure-detector.ts';

/** The maximum number of node events per entry. Remaining events are proposed in the next run. */
export const EVENTS_MAX = 1000;
/** The rules version from which the leader logs every suspicion that the detector reports. */
const SUSPICIONS_SINCE = 3;
/** The maximum number of level changes per run. Each change is a separate entry. */
const LEVELS_MAX = 100;

/** The part of the `main` group that `MembershipDuty` uses. */
export interface MembershipGroup {
  readonly machine: { readonly tables: ReadonlyTables };
  readonly isLeader: boolean;
  /** Returns the current log time. */
  now(): number;
}

export interface MembershipDutyOptions {
  readonly group: MembershipGroup;
  readonly detector: FailureDetector;
  /** Proposes a command and resolves when the command has been applied or rejected. */
  readonly propose: (type: string, data: Readonly<Record<string, unknown>>) => Promise<unknown>;
}

interface Event {
  readonly node_id: string;
  readonly event: string;
  readonly incarnation: number;
  readonly source: string;
  readonly observers: readonly string[];
}

export class MembershipDuty {
  readonly #options: MembershipDutyOptions;
  #led = false;

  constructor(options: MembershipDutyOptions) {
    this.#options = options;
  }

  /** Proposes entries for the differences between the detector and the tables. Does nothing on a follower. */
  async reconcile(): Promise<void> {
    const { group, detector } = this.#options;
    if (group.isLeader && !this.#led) detector.onBecameLeader();
    this.#led = group.isLeader;
    if (!this.#led) return;
    const rows = [...group.machine.tables.of(NODES).rows()].filter(({ reports }) => reports);
    await this.#proposeEvents(rows);
    await this.#endClaims();
    await this.#proposeLevels(rows);
  }

  async #proposeEvents(rows: readonly NodeRow[]): Promise<void> {
    this.#options.detector.refresh?.();
    const changes = rows.flatMap((row) => this.#eventOf(row) ?? []).slice(0, EVENTS_MAX);
    // Suspicions come first, so that a death that gossip found within one round follows its suspicion.
    const events = [...this.#suspicions(rows), ...changes];
    for (let from = 0; from < events.length; from += EVENTS_MAX)
      await this.#options.propose('node_membership_event', {
        events: events.slice(from, from + EVENTS_MAX),
      });
  }

  /** Returns the new suspicions and their refutations. The detector bounds their number. */
  #suspicions(rows: readonly NodeRow[]): readonly Event[] {
    const { group, detector } = this.#options;
    if (rulesInForce(group.machine.tables) < SUSPICIONS_SINCE) return [];
    return rows
      .filter(({ state }) => state === 'alive')
      .flatMap((row) =>
        (detector.takeSuspicion?.(row) ?? []).map((event) => ({ node_id: row.node_id, ...event })),
      );
  }

  #eventOf(row: NodeRow): Event | undefined {
    const { group, detector } = this.#options;
    const opinion = detector.assess(row, group.now());
    if (
      opinion === undefined ||
      opinion.event === row.state ||
      isDeathAfterLeave(row, opinion.event)
    )
      return undefined;
    return { node_id: row.node_id, ...opinion };
  }

  async #endClaims(): Promise<void> {
    const items = this.#abandoned().map(({ work_id, token }) => ({ work_id, token }));
    if (items.length > 0) await this.#options.propose('end_claims', { items });
  }

  /** Returns up to `DUTIES_MAX` claims held by dead processes. Remaining claims are handled in the next run. */
  #abandoned(): readonly ClaimProcessRow[] {
    const found: ClaimProcessRow[] = [];
    for (const row of this.#options.group.machine.tables.of(CLAIM_PROCESSES).rows()) {
      if (found.length === DUTIES_MAX) break;
      if (this.#isAbandoned(row)) found.push(row);
    }
    return found;
  }

  #isAbandoned({ work_id, node_id, process }: ClaimProcessRow): boolean {
    const { group, detector } = this.#options;
    const node = group.machine.tables.of(NODES).get(node_id);
    if (node?.reports !== true) return false;
    return isKept(group.machine.tables, work_id)
      ? detector.isProcessKnownGone(node, process, group.now())
      : detector.isProcessGone(node, process, group.now());
  }

  async #proposeLevels(rows: readonly NodeRow[]): Promise<void> {
    const changes = rows.flatMap((row) => this.#levelOf(row) ?? []).slice(0, LEVELS_MAX);
    await Promise.all(changes.map((change) => this.#options.propose('node_level_changed', change)));
  }

  #levelOf(row: NodeRow): { readonly node_id: string; readonly level: NodeLevel } | undefined {
    const level = this.#options.detector.levelOf(row);
    return level === undefined || level === row.level ? undefined : { node_id: row.node_id, level };
  }
}

/** Reports whether the event would mark a node as dead after it has left. Such events are skipped. */
function isDeathAfterLeave({ state }: NodeRow, event: Event['event']): boolean {
  return state === 'left' && event === 'dead';
}
