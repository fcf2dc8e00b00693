/**
 * Retries or cancels the items that match a filter. The items are listed first, so that the caller learns their number
 * and may decline. Only those items are changed, so the operation ends even if they fail again or more arrive.
 */
import { chunksOf } from '../../base/chunks.ts';
import {
  expandStatuses,
  FAILURES,
  HELD,
  isStatusName,
  type Status,
  type StatusName,
  WAITING,
} from '../../base/work-statuses.ts';
import type { ItemRefusal } from '../../api/responses/parts.ts';
import type { CallOptions } from '../connection/call.ts';
import type { Calls, ListOptions } from './calls.ts';
import { checkOptions } from '../connection/checks.ts';
import { QuorateError } from '../connection/errors.ts';
import type { WorkItem } from './types.ts';

/** Selects items. An item must match every field that is given. */
export interface WorkSelection {
  /** Statuses, or the groups `waiting`, `held`, `ended` and `failures`. */
  readonly status?: StatusName | readonly StatusName[] | undefined;
  readonly queue?: string | undefined;
  /** Selects the items held by this node. */
  readonly holder?: string | undefined;
  /** Selects the items that this node holds, or held when they ended. */
  readonly claimed_by?: string | undefined;
  readonly work_type?: string | undefined;
  /** Selects the items whose id begins with this text. */
  readonly prefix?: string | undefined;
  /** Selects the items whose id, type or error contains this text, in any letter case. */
  readonly search?: string | undefined;
  /** Selects the items whose error contains exactly this text. */
  readonly error?: string | undefined;
}

export interface WorkListing extends WorkSelection {
  /** `queue`, the default, lists by queue and then oldest first. The others list across queues by the time of adding. */
  readonly order?: 'queue' | 'oldest' | 'newest' | undefined;
}

/** A selection without any filter needs `all: true`. */
export type BulkSelection = WorkSelection & { readonly all?: boolean | undefined };

export type MatchedItem = Pick<WorkItem, 'work_id' | 'status'>;

export interface BulkProgress {
  readonly matched: number;
  /** The number of items that were changed or refused; undefined while the items are still being listed. */
  readonly done: number | undefined;
}

export interface BulkOptions extends CallOptions {
  /** Only lists the items. */
  readonly dryRun?: boolean | undefined;
  /** Called with the items, if there are any, before the first is changed. Unless it returns true, none is. */
  readonly confirm?: ((items: readonly MatchedItem[]) => boolean | Promise<boolean>) | undefined;
  readonly onProgress?: ((progress: BulkProgress) => void) | undefined;
}

export type BulkRefusal = Pick<ItemRefusal, 'work_id' | 'code' | 'detail'>;

export interface BulkOutcome {
  readonly matched: readonly MatchedItem[];
  /** The number of items that were changed. */
  readonly changed: number;
  /** The items that were gone, or in a status that is not selected, when their turn came. */
  readonly skipped: readonly BulkRefusal[];
  /** The items that could not be changed, for example because their queue is full. */
  readonly refused: readonly BulkRefusal[];
}

type Result = { readonly work_id: string; readonly ok: true } | ItemRefusal;

export interface BulkAction {
  readonly verb: string;
  /** The statuses to which the action applies, and those that it selects by default. */
  readonly possible: readonly Status[];
  readonly usual: readonly Status[];
  /** Dependencies are retried before their dependents, and cancelled after them, so that no dependent reacts in between. */
  readonly order: 'oldest' | 'newest';
  readonly apply: (batch: Batch, options: CallOptions) => Promise<readonly Result[]>;
}

interface Batch {
  readonly items: readonly MatchedItem[];
  readonly statuses: readonly Status[];
}

const OPTIONS = ['signal', 'timeoutMs', 'retry'] satisfies (keyof CallOptions)[];
const PAGE_SIZE = 1000;
const BATCH_SIZE = 250;
/** The number of held items that are cancelled at a time. */
const SINGLES_MAX = 25;
const MOVED_ON: ReadonlySet<string> = new Set(['not-found', 'illegal-transition']);

/** @throws QuorateError if a call fails. The items changed until then stay changed; repeat the operation for the rest. */
export async function changeAll(
  work: { each(which: WorkListing, options: ListOptions): AsyncGenerator<WorkItem> },
  action: BulkAction,
  selection: BulkSelection,
  { dryRun, confirm, onProgress = () => undefined, ...options }: BulkOptions,
): Promise<BulkOutcome> {
  checkOptions(options, OPTIONS);
  const { all: _all, ...filter } = checkSelection(selection);
  const statuses = statusesOf(action, selection);
  const listing = { ...options, limit: PAGE_SIZE, consistency: 'linearizable' } as const;
  const found = work.each({ ...filter, status: statuses, order: action.order }, listing);
  const matched = await collect(found, onProgress).catch(explainOlderNode);
  const results: Result[] = [];
  if (!(await isApproved(matched, { dryRun, confirm }))) return outcomeOf(matched, results);
  for (const items of chunksOf(matched, BATCH_SIZE)) {
    results.push(...(await action.apply({ items, statuses }, options)));
    onProgress({ matched: matched.length, done: results.length });
  }
  return outcomeOf(matched, results);
}

async function collect(
  items: AsyncIterable<WorkItem>,
  onProgress: (progress: BulkProgress) => void,
): Promise<readonly MatchedItem[]> {
  const matched: MatchedItem[] = [];
  for await (const { work_id, status } of items) {
    matched.push({ work_id, status });
    if (matched.length % PAGE_SIZE === 0) onProgress({ matched: matched.length, done: undefined });
  }
  return matched;
}

function explainOlderNode(error: unknown): never {
  const isOlder =
    error instanceof QuorateError && error.faults.some(({ pointer }) => pointer === '/query/order');
  if (!isOlder) throw error;
  const detail =
    'this node cannot change items in bulk; finish the upgrade, or name one item at a time';
  throw new QuorateError({ code: 'upgrade-required', detail, cause: error });
}

async function isApproved(
  items: readonly MatchedItem[],
  { dryRun, confirm = () => true }: BulkOptions,
): Promise<boolean> {
  return dryRun !== true && items.length > 0 && confirm(items);
}

function outcomeOf(matched: readonly MatchedItem[], results: readonly Result[]): BulkOutcome {
  const refusals = results
    .filter((result) => !result.ok)
    .map(({ work_id, code, detail }) => ({ work_id, code, detail }));
  return {
    matched,
    changed: results.length - refusals.length,
    skipped: refusals.filter(({ code }) => MOVED_ON.has(code)),
    refused: refusals.filter(({ code }) => !MOVED_ON.has(code)),
  };
}

function invalid(detail: string): QuorateError {
  return new QuorateError({ code: 'validation-failed', detail: `${detail}; nothing was changed` });
}

/** An empty text is refused by the service. */
function checkSelection(selection: BulkSelection): BulkSelection {
  const { all, ...filter } = selection;
  if (all === true || Object.values(filter).some((value) => value !== undefined)) return selection;
  throw invalid('the filter is empty; select some items, or pass { all: true }');
}

function statusesOf(
  { verb, possible, usual }: BulkAction,
  { status = usual }: WorkSelection,
): readonly Status[] {
  const names = [status].flat();
  const statuses = expandStatuses(names).filter((one) => possible.includes(one));
  if (statuses.length > 0 && names.every(isStatusName)) return statuses;
  throw invalid(
    `${verb} applies to items that are ${possible.join(', ')}, not to "${names.join(',')}"`,
  );
}

async function sendBatch(
  calls: Calls,
  verb: string,
  body: object,
  options: CallOptions,
): Promise<readonly Result[]> {
  return (await calls.command<{ results: Result[] }>('POST', `/v1/work/${verb}`, body, options))
    .results;
}

/** Items that somebody cancelled are retried only if their status is named. */
export function retryAction(
  calls: Calls,
  excluded_nodes: readonly string[] | undefined,
): BulkAction {
  return {
    verb: 'retry',
    possible: [...FAILURES, 'cancelled'],
    usual: FAILURES,
    order: 'oldest',
    apply: ({ items, statuses }, options) => {
      const work_ids = items.map(({ work_id }) => work_id);
      return sendBatch(calls, 'retry', { work_ids, statuses, excluded_nodes }, options);
    },
  };
}

/** Held items are cancelled one by one, because workers watch the log only for that command. */
export function cancelAction(
  calls: Calls,
  work: { cancel(work_id: string, reason?: string, options?: CallOptions): Promise<unknown> },
  reason: string | undefined,
): BulkAction {
  const cancelOne = (work_id: string, options: CallOptions): Promise<Result> =>
    work.cancel(work_id, reason, options).then(
      () => ({ work_id, ok: true }),
      (error: unknown) => refusalOf(work_id, error),
    );
  return {
    verb: 'cancel',
    possible: [...WAITING, ...HELD],
    usual: [...WAITING, ...HELD],
    order: 'newest',
    apply: async ({ items, statuses }, options) => {
      const work_ids = items.filter(({ status }) => !isHeld(status)).map(({ work_id }) => work_id);
      const body = { work_ids, statuses: statuses.filter((one) => !isHeld(one)), reason };
      const batch = work_ids.length === 0 ? [] : await sendBatch(calls, 'cancel', body, options);
      const results = batch.filter((result) => !isHeldNow(result, statuses));
      const held = [
        ...items.filter(({ status }) => isHeld(status)),
        ...batch.filter((result) => isHeldNow(result, statuses)),
      ];
      for (const some of chunksOf(held, SINGLES_MAX))
        results.push(
          ...(await Promise.all(some.map(({ work_id }) => cancelOne(work_id, options)))),
        );
      return results;
    },
  };
}

function isHeld(status: Status): boolean {
  return status === 'claimed' || status === 'running';
}

/** Reports whether an item was claimed after it was listed, and is selected all the same. */
function isHeldNow(result: Result, statuses: readonly Status[]): boolean {
  const status = Object(result).about?.status as Status;
  return isHeld(status) && statuses.includes(status);
}

function refusalOf(work_id: string, error: unknown): Result {
  if (!(error instanceof QuorateError) || !MOVED_ON.has(error.code)) throw error;
  return { work_id, ok: false, code: error.code, detail: error.detail };
}
