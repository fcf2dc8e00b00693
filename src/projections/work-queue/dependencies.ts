/**
 * Dependencies between items. An item waits until all its dependencies are completed. If a dependency fails, is
 * cancelled or is removed, the item's `on_dependency_failure` decides whether it keeps waiting, runs anyway or fails.
 *
 * Items in a batch may reference each other in any order. They are added in topological order, so each dependency has
 * already been added or rejected. Items in a cycle are rejected.
 */
import { type Refusal, refuse, refuseFor } from '../state-machine/outcome.ts';
import type { ReadonlyTables, RuleContext } from '../state-machine/projection.ts';
import { isAwaited, isCompleted, UNMEETABLE } from './items/dependency-failures.ts';
import { type Facts, emitWorkFact } from './facts.ts';
import type { WorkItem } from './items/work-item.ts';
import { isReady, waitingStatus, WORK, type WorkRow, workRow } from './items/work-table.ts';

/** The maximum number of items that may ever wait for one item. Bounds the rows that its completion updates. */
export const DEPENDENTS_MAX = 10_000;

export const DEPENDENCY_REFUSALS = {
  tooManyDependents: {
    code: 'conflict',
    detail: 'too many items wait for %s',
    remedy: 'let the others depend on an item in between',
  },
} as const;

/** Returns the item's dependencies that are not completed, without duplicates. */
export function unmetDependenciesOf(tables: ReadonlyTables, item: WorkItem): readonly string[] {
  if (item.depends_on.length === 0) return item.depends_on;
  return [...new Set(item.depends_on)].filter((id) => !isCompleted(tables, id));
}

/** Returns a refusal if an unmet dependency is unknown, has too many dependents or could form a cycle. */
export function checkDependencies(tables: ReadonlyTables, item: WorkItem): Refusal | undefined {
  const unmet = unmetDependenciesOf(tables, item);
  if (unmet.length === 0) return undefined;
  const veto = unmet.map((id) => checkDependency(tables, id)).find(Boolean);
  return veto ?? checkReusedId(tables, item);
}

function checkDependency(tables: ReadonlyTables, work_id: string): Refusal | undefined {
  const row = tables.of(WORK).get(work_id);
  if (row === undefined)
    return refuse('unknown-dependency', `there is no work ${work_id}`, { work_id });
  if (row.dependents < DEPENDENTS_MAX) return undefined;
  const about = { work_id, limit: DEPENDENTS_MAX };
  return refuseFor(DEPENDENCY_REFUSALS.tooManyDependents, about, work_id);
}

/**
 * Rejects an item with unmet dependencies if others still wait for a removed item with the same id. The new item's
 * dependencies could be among those waiters, which would form a cycle.
 */
function checkReusedId(tables: ReadonlyTables, { work_id }: WorkItem): Refusal | undefined {
  const waiter = tables.of(WORK).index('by_dependency').first([work_id]);
  if (waiter === undefined) return undefined;
  return refuseCycle('others wait for an earlier item of this name', [work_id]);
}

export function refuseCycle(detail: string, work_ids: readonly string[]): Refusal {
  return refuse('dependency-cycle', detail, { work_ids });
}

/** Returns the ids of the items that wait for `work_id`. Must be called before that item is completed. */
export function waitersFor(tables: ReadonlyTables, work_id: string): readonly string[] {
  if (!isAwaited(tables, work_id)) return [];
  return [...tables.of(WORK).select('by_dependency', [work_id])].map((row) => row.work_id);
}

/** Activates the given items that are ready to run. Skips missing ids, because an ended item may have been trimmed. */
export function activateReady(ctx: RuleContext, work_ids: readonly string[]): void {
  const work = ctx.tables.of(WORK);
  for (const work_id of work_ids.filter((id) => work.has(id))) {
    const row = workRow(ctx.tables, work_id);
    if (isReady(row, ctx)) emitWorkFact(ctx, row.queue, { type: 'work_activated', work_id });
  }
}

/** The maximum number of dependents that one entry unblocks or fails. */
const SETTLED_MAX = 1000;

interface Unmeetable {
  readonly items: readonly { readonly work_id: string }[];
}

/**
 * Applies `on_dependency_failure` to the dependents of items that ended without completing. Dependents beyond
 * `SETTLED_MAX` are left to the next entry.
 */
export function settleDependents(ctx: RuleContext, { items }: Unmeetable): undefined {
  let left = SETTLED_MAX;
  for (const { work_id } of items.filter((item) => ctx.tables.of(UNMEETABLE).has(item.work_id))) {
    const told = dependentsToSettle(ctx.tables, work_id, left);
    for (const row of told) settleDependent(ctx, row, work_id);
    left -= told.length;
    if (left === 0) break;
    ctx.emit<Facts>({ type: 'work_dependents_settled', work_id });
  }
  return undefined;
}

function dependentsToSettle(
  tables: ReadonlyTables,
  work_id: string,
  most: number,
): readonly WorkRow[] {
  const rows: WorkRow[] = [];
  for (const row of tables.of(WORK).select('by_dependency', [work_id])) {
    if (rows.length === most) break;
    if (needsSettling(row)) rows.push(row);
  }
  return rows;
}

function needsSettling({ status, on_dependency_failure }: WorkRow): boolean {
  return status === 'scheduled' && on_dependency_failure !== 'wait';
}

function settleDependent(ctx: RuleContext, row: WorkRow, dependency: string): void {
  const { work_id, queue, not_before } = row;
  const waiting_on = row.waiting_on.filter((id) => id !== dependency);
  const status =
    row.on_dependency_failure === 'fail'
      ? 'failed'
      : waitingStatus({ not_before, waiting_on }, ctx);
  emitWorkFact(ctx, queue, { type: 'work_dependency_failed', work_id, dependency, status });
}

/** The batch positions of a strongly connected component. Has a single element unless the items form a cycle. */
export type Component = readonly [number, ...number[]];

/** Returns all batch positions grouped into components, with dependencies before their dependents. */
export function inDependencyOrder(items: readonly WorkItem[]): readonly Component[] {
  return new ComponentSearch(items).components();
}

/** Reports whether the component is a cycle, including a single item that depends on itself. */
export function isCycle(items: readonly WorkItem[], component: Component): boolean {
  const [place, ...others] = component;
  const item = items[place];
  return others.length > 0 || item?.depends_on.includes(item.work_id) === true;
}

/** Finds strongly connected components, in reverse topological order (Tarjan 1972). */
class ComponentSearch {
  readonly #edges: readonly (readonly number[])[];
  readonly #components: Component[] = [];
  readonly #foundAt = new Map<number, number>();
  readonly #open: number[] = [];

  constructor(items: readonly WorkItem[]) {
    const places = new Map<string, number>();
    // Iterate backwards, so that a duplicate id resolves to its first item.
    for (const [place, item] of [...items.entries()].reverse()) places.set(item.work_id, place);
    this.#edges = items.map((item) => item.depends_on.flatMap((id) => places.get(id) ?? []));
  }

  components(): readonly Component[] {
    for (const place of this.#edges.keys()) if (!this.#foundAt.has(place)) this.#search(place);
    return this.#components;
  }

  /** Visits an item and returns its low-link. A low-link below the item's own discovery number indicates a cycle. */
  #search(place: number): number {
    const found = this.#foundAt.size;
    this.#foundAt.set(place, found);
    const depth = this.#open.push(place);
    const reached = (this.#edges[place] ?? []).map((next) => this.#reach(next));
    const earliest = Math.min(found, ...reached);
    if (earliest === found)
      this.#components.push(this.#open.splice(depth - 1) as [number, ...number[]]);
    return earliest;
  }

  #reach(place: number): number {
    const found = this.#foundAt.get(place);
    if (found === undefined) return this.#search(place);
    return this.#open.includes(place) ? found : Number.POSITIVE_INFINITY;
  }
}
