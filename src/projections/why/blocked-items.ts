/**
 * Finds the waiting items that will not start until someone acts, and groups them by queue and reason.
 *
 * The machines are judged once for each shape of item. Failed dependencies are followed forwards, from the failed item
 * to all that wait for it, so a chain of any length is visited once.
 */
import { formatCount } from '../../base/format.ts';
import type { Moment, ReadonlyTables } from '../state-machine/projection.ts';
import { NODES } from '../nodes/node-table.ts';
import { shapeOf } from '../work-queue/items/shape.ts';
import { TEMPORARY_EXCLUSIONS } from '../work-queue/scheduling/temporary-exclusions.ts';
import { HELD, isEnded, WAITING, WORK, type WorkRow } from '../work-queue/items/work-table.ts';
import { createAlert } from './alert.ts';
import { brokenReason } from './dependency-reasons.ts';
import { findBlock } from './explain.ts';
import type { ReasonCode, WaitReason } from './explanation.ts';
import { type AlertItem, type ItemAlert, itemOf, subjectOf } from './item-groups.ts';
import type { WaitingClaim } from './machine-verdicts.ts';
import { type Sliced, visitRows } from './slices.ts';

/** The effort that may be spent on judging shapes, about a second. It is enough for 2 000 shapes on 50 machines. */
export const JUDGING_MAX = 600_000;
const EFFORT_PER_MACHINE = 5;
const EFFORT_PER_SHAPE = 20;

/** Items with the same reason are grouped apart if they differ in what they ask for. */
const ASKED: Partial<Record<ReasonCode, (row: WorkRow) => unknown>> = {
  'target-node': (row) => row.target_node,
  'work-type': (row) => row.work_type,
  capabilities: (row) => row.requires.capabilities,
  'gpu-model': (row) => row.requires.gpu_models,
};

interface Group {
  readonly queue: string;
  /** The reason of the first item. */
  readonly reason: WaitReason;
  readonly items: AlertItem[];
}

export class BlockedItems {
  /** True if some shapes were not judged. */
  isPartial = false;
  readonly #tables: ReadonlyTables;
  readonly #moment: Moment;
  readonly #claims: readonly WaitingClaim[];
  readonly #groups = new Map<string, Group>();
  /** Null for a shape that can start. */
  readonly #byShape = new Map<string, Group | null>();
  /** The items that wait for a failed item, with the reason of the item that depends on it directly. */
  readonly #stranded = new Map<string, WaitReason>();
  #judging = 0;

  constructor(tables: ReadonlyTables, moment: Moment, claims: readonly WaitingClaim[]) {
    this.#tables = tables;
    this.#moment = moment;
    this.#claims = claims;
  }

  *find(): Sliced<readonly ItemAlert[]> {
    yield* visitRows(this.#tables, ['scheduled'], (row) => this.#checkDependencies(row));
    // The loop also visits the entries that it adds.
    for (const [work_id, reason] of this.#stranded) yield this.#strandDependents(work_id, reason);
    yield* visitRows(this.#tables, WAITING, (row) => this.#classify(row));
    return [...this.#groups].map(([key, group]) => alertOf(key, group));
  }

  #checkDependencies({ work_id, waiting_on }: WorkRow): number {
    const broken = waiting_on.find((id) => {
      const dependency = this.#tables.of(WORK).get(id);
      return dependency === undefined || isEnded(dependency);
    });
    const reason = broken === undefined ? undefined : brokenReason(this.#tables, broken, broken);
    if (reason !== undefined) this.#stranded.set(work_id, reason);
    return 1 + waiting_on.length;
  }

  #strandDependents(work_id: string, reason: WaitReason): number {
    const dependents = [...this.#tables.of(WORK).select('by_dependency', [work_id])];
    for (const row of dependents)
      if (row.status === 'scheduled' && !this.#stranded.has(row.work_id))
        this.#stranded.set(row.work_id, reason);
    return 1 + dependents.length;
  }

  #classify(row: WorkRow): number {
    const before = this.#judging;
    const stranded = this.#stranded.get(row.work_id);
    const group = stranded === undefined ? this.#groupByShape(row) : this.#groupOf(row, stranded);
    group?.items.push(itemOf(row));
    return 1 + this.#judging - before;
  }

  #groupByShape(row: WorkRow): Group | null {
    const shape = shapeOf(row) + String(this.#tables.of(TEMPORARY_EXCLUSIONS).has(row.work_id));
    const known = this.#byShape.get(shape);
    if (known !== undefined) return known;
    this.isPartial = this.#judging >= JUDGING_MAX;
    if (this.isPartial) return null;
    const group = this.#judge(row);
    this.#byShape.set(shape, group);
    return group;
  }

  #judge(row: WorkRow): Group | null {
    const tables = this.#tables;
    const machines = tables.of(NODES).size + this.#claims.length;
    const held = HELD.reduce((sum, status) => sum + tables.of(WORK).count('status', status), 0);
    this.#judging += EFFORT_PER_SHAPE + EFFORT_PER_MACHINE * machines + Math.ceil(held / 4);
    const reason = findBlock({ tables, moment: this.#moment, row }, this.#claims);
    return reason === undefined ? null : this.#groupOf(row, reason);
  }

  #groupOf(row: WorkRow, reason: WaitReason): Group {
    const key = JSON.stringify([row.queue, reason.code, ASKED[reason.code]?.(row)]);
    const group = this.#groups.get(key) ?? { queue: row.queue, reason, items: [] };
    this.#groups.set(key, group);
    return group;
  }
}

function alertOf(key: string, { queue, reason, items }: Group): ItemAlert {
  const fields = {
    about: 'items',
    count: items.length,
    summary: `${formatCount(items.length, 'item')} in ${queue} cannot start`,
    detail: reason.detail,
    remedy: reason.remedy,
    queue,
    reason: reason.code,
  } as const;
  return { alert: createAlert('items-blocked', fields, subjectOf(key)), items };
}
