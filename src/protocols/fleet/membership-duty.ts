/**
 * The leader's duty about nodes: what a detector says, and the table `nodes` does not yet, is proposed. Nodes that
 * change together share one entry.
 *
 * A node may live on without one of its processes, such as a worker that was started again. The claims of that process end.
 *
 * A new leader has not heard the nodes itself, so its detector counts from the moment in which it began to lead.
 */
import { type NodeLevel, type NodeRow, NODES } from '../../projections/nodes/node-table.ts';
import { DUTIES_MAX, type ReadonlyTables } from '../../projections/machine/projection.ts';
import {
  CLAIM_PROCESSES,
  type ClaimProcessRow,
} from '../../projections/work-queue/claim-processes.ts';
import type { Detector } from './detector.ts';

/** Nodes in one entry; the others follow at the next look. */
export const EVENTS_MAX = 1000;
/** Level changes of one look: each is an entry. */
const LEVELS_MAX = 100;

/** What the duty needs of the group `main`. */
export interface MembershipGroup {
  readonly machine: { readonly tables: ReadonlyTables };
  readonly isLeader: boolean;
  /** Log time. */
  now(): number;
}

export interface MembershipDutyOptions {
  readonly group: MembershipGroup;
  readonly detector: Detector;
  /** Proposes a command and resolves when it was applied or refused. */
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

  /** Compares the table with what was seen, if this node leads. */
  async look(): Promise<void> {
    const { group, detector } = this.#options;
    if (group.isLeader && !this.#led) detector.led();
    this.#led = group.isLeader;
    if (!this.#led) return;
    const rows = [...group.machine.tables.of(NODES).rows()].filter(({ reports }) => reports);
    await this.#proposeEvents(rows);
    await this.#endClaims();
    await this.#proposeLevels(rows);
  }

  async #proposeEvents(rows: readonly NodeRow[]): Promise<void> {
    this.#options.detector.refresh?.();
    const events = rows.flatMap((row) => this.#eventOf(row) ?? []).slice(0, EVENTS_MAX);
    if (events.length > 0) await this.#options.propose('node_membership_event', { events });
  }

  #eventOf(row: NodeRow): Event | undefined {
    const { group, detector } = this.#options;
    const opinion = detector.opinionOf(row, group.now());
    if (opinion === undefined || opinion.event === row.state || isOver(row, opinion.event))
      return undefined;
    return { node_id: row.node_id, ...opinion };
  }

  async #endClaims(): Promise<void> {
    const items = this.#abandoned().map(({ work_id, token }) => ({ work_id, token }));
    if (items.length > 0) await this.#options.propose('end_claims', { items });
  }

  /** The claims of processes that are gone; beyond the bound, at the next look. */
  #abandoned(): readonly ClaimProcessRow[] {
    const found: ClaimProcessRow[] = [];
    for (const row of this.#options.group.machine.tables.of(CLAIM_PROCESSES).rows()) {
      if (found.length === DUTIES_MAX) break;
      if (this.#isAbandoned(row)) found.push(row);
    }
    return found;
  }

  #isAbandoned({ node_id, process }: ClaimProcessRow): boolean {
    const { group, detector } = this.#options;
    const node = group.machine.tables.of(NODES).get(node_id);
    return node?.reports === true && detector.isProcessGone(node, process, group.now());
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

/** One that has left is not found dead later. */
function isOver({ state }: NodeRow, event: Event['event']): boolean {
  return state === 'left' && event === 'dead';
}
