/** Rules for adding work, as a single item or as a batch with one result per item. */
import { refuse, type Refusal } from '../state-machine/outcome.ts';
import type { Decision, ReadonlyTables, RuleContext } from '../state-machine/projection.ts';
import {
  refuseCycle,
  type Component,
  inDependencyOrder,
  isCycle,
  checkDependencies,
  unmetDependenciesOf,
} from './dependencies.ts';
import { emitWorkFact } from './facts.ts';
import { checkQueueCapacity } from './items/queues.ts';
import type { WorkItem } from './items/work-item.ts';
import { waitingStatus, WORK } from './items/work-table.ts';

/** The result for one item of a batch. */
export type ItemResult =
  | { readonly work_id: string; readonly ok: true }
  | ({ readonly work_id: string; readonly ok: false } & Omit<Refusal, 'kind'>);

export function toItemRefusal(work_id: string, { kind: _kind, ...why }: Refusal): ItemResult {
  return { work_id, ok: false, ...why };
}

type AdmissionCheck = (tables: ReadonlyTables, item: WorkItem) => Refusal | undefined;

/** The admission checks. The caller receives the refusal of the first check that fails. */
const ADMISSION_CHECKS: readonly AdmissionCheck[] = [
  checkIdFree,
  checkUniqueKey,
  checkDependencies,
  (tables, { queue }) => checkQueueCapacity(tables, queue),
];

function checkIdFree(tables: ReadonlyTables, { work_id }: WorkItem): Refusal | undefined {
  const row = tables.of(WORK).get(work_id);
  if (row === undefined) return undefined;
  return refuse('exists', `there is work ${work_id}`, { work_id, status: row.status });
}

/** Returns a refusal if an item that has not ended has the same `unique_key`. */
export function checkUniqueKey(
  tables: ReadonlyTables,
  { unique_key }: Pick<WorkItem, 'unique_key'>,
): Refusal | undefined {
  if (unique_key === null) return undefined;
  const [other] = tables.of(WORK).select('by_unique_key', [unique_key]);
  if (other === undefined) return undefined;
  const { work_id, status } = other;
  return refuse('unique-conflict', `${work_id} has this key`, { unique_key, work_id, status });
}

/** Adds the item, or returns the refusal of the first failed check. */
function admit(ctx: RuleContext, item: WorkItem, position: number): Refusal | undefined {
  for (const obstacle of ADMISSION_CHECKS) {
    const refusal = obstacle(ctx.tables, item);
    if (refusal !== undefined) return refusal;
  }
  const waiting_on = unmetDependenciesOf(ctx.tables, item);
  const status = waitingStatus({ not_before: item.not_before, waiting_on }, ctx);
  emitWorkFact(ctx, item.queue, {
    type: 'work_added',
    work_id: item.work_id,
    queue: item.queue,
    position,
    waiting_on,
    status,
  });
  return undefined;
}

export function addWork(ctx: RuleContext, item: WorkItem): Decision {
  return isCycle([item], [0]) ? refuseComponent([item], [0]) : admit(ctx, item, 0);
}

function refuseComponent(items: readonly WorkItem[], places: Component): Refusal {
  const circle = places.flatMap((place) => items[place]?.work_id ?? []).sort();
  return refuseCycle('these items depend on each other', circle);
}

export function addWorkBatch(
  ctx: RuleContext,
  { items }: { readonly items: readonly WorkItem[] },
): Decision {
  const results = new Map<number, ItemResult>();
  for (const component of inDependencyOrder(items))
    for (const [place, result] of addComponent(ctx, items, component)) results.set(place, result);
  return { results: items.map((_item, place) => results.get(place)) };
}

function addComponent(
  ctx: RuleContext,
  items: readonly WorkItem[],
  component: Component,
): readonly (readonly [number, ItemResult])[] {
  const refusal = isCycle(items, component) ? refuseComponent(items, component) : undefined;
  return component.flatMap((place) => {
    const item = items[place];
    return item === undefined
      ? []
      : [[place, toItemResult(item, refusal ?? admit(ctx, item, place))]];
  });
}

function toItemResult({ work_id }: WorkItem, refusal: Refusal | undefined): ItemResult {
  return refusal === undefined ? { work_id, ok: true } : toItemRefusal(work_id, refusal);
}
