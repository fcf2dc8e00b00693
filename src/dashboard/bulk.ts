/** Retries or cancels many items. The client's actions decide how a batch is sent, and in which order. */
import { chunksOf } from '../base/chunks.ts';
import { expandStatuses, isStatusName, type Status } from '../base/work-statuses.ts';
import type { Calls } from '../client/calls/calls.ts';
import { QuorateError } from '../client/connection/errors.ts';
import { type BulkAction, cancelAction, retryAction } from '../client/calls/work-bulk.ts';
import { type ApiProblem, get, send, withQuery } from './api.ts';
import { formatNumber, formatCount } from './format.ts';
import type { List, Work } from './responses.ts';
import { isIn, type Verb } from './work-facts.ts';

const BATCH = 250;
/** The most items that one action changes. */
const FOUND_MAX = 1_000_000;

function cancelOne(id: string): Promise<unknown> {
  return send('POST', `/v1/work/~${encodeURIComponent(id)}/cancel`, {}).catch((error: unknown) => {
    const { body, message } = error as ApiProblem;
    throw body.code === undefined
      ? error
      : new QuorateError({ code: body.code as QuorateError['code'], detail: message });
  });
}

// The casts are safe because the actions call only these methods, and ignore what `cancel` returns.
const CALLS = { command: send } as unknown as Calls;
const ACTIONS: Readonly<Record<Verb['name'], BulkAction>> = {
  retry: retryAction(CALLS, undefined),
  cancel: cancelAction(CALLS, { cancel: cancelOne }, undefined),
};

export type Filters = Readonly<Record<string, string | undefined>>;
type Found = Pick<Work, 'work_id' | 'status' | 'added_index' | 'position'>;

/** The rows of a list. Without `filters`, its path takes no parameters but those of paging. */
export interface Source {
  readonly path: string;
  readonly filters?: Filters | undefined;
}

export interface Run {
  readonly signal: AbortSignal;
  readonly report: (text: string) => void;
}

/** Returns the statuses that "all that match" stands for. Cancelled items are retried only if the filter names them. */
export function statusesFor(verb: Verb, { filters }: Source): readonly Status[] {
  const status = filters?.['status'];
  if (status === undefined) return ACTIONS[verb.name].usual;
  const wanted = expandStatuses(
    status
      .toLowerCase()
      .split(/\s*,\s*/)
      .filter(isStatusName),
  );
  return verb.statuses.filter((one) => wanted.includes(one));
}

/** Returns all items of the list that have one of the statuses. */
export async function findAll(
  { path, filters }: Source,
  statuses: readonly Status[],
  { signal, report }: Run,
): Promise<readonly Found[]> {
  const asked = withQuery(path, {
    ...(filters && { ...filters, status: statuses.join(',') }),
    limit: 1000,
  });
  const found = new Map<string, Found>();
  for (let next: string | null = ''; next !== null && found.size < FOUND_MAX;) {
    report(`Finding the items: ${formatNumber(found.size)}`);
    const { items, cursor }: List<Work> = await get(withQuery(asked, { cursor: next }), signal);
    items
      .filter((item) => isIn(statuses, item))
      .forEach(({ work_id, status, added_index, position }) =>
        found.set(work_id, { work_id, status, added_index, position }),
      );
    next = cursor;
  }
  return [...found.values()];
}

/** Changes the items that still have one of the statuses, and reports the count after each batch. */
export async function changeAll(
  verb: Verb,
  { found, statuses }: { readonly found: readonly Found[]; readonly statuses: readonly Status[] },
  { signal, report }: Run,
): Promise<void> {
  const { apply, order } = ACTIONS[verb.name];
  const sign = order === 'oldest' ? 1 : -1;
  const ordered = found.toSorted(
    (one, other) => sign * (one.added_index - other.added_index || one.position - other.position),
  );
  const refused: string[] = [];
  let done = 0;
  for (const items of chunksOf(ordered, BATCH)) {
    if (signal.aborted) return;
    const results = await apply({ items, statuses }, {});
    refused.push(...results.flatMap((one) => (one.ok ? [] : `${one.work_id}: ${one.detail}`)));
    done += items.length;
    report(
      `${verb.done} ${formatNumber(done - refused.length)} of ${formatCount(found.length, 'item')}.${describeRefused(refused)}`,
    );
  }
}

function describeRefused([first, ...more]: readonly string[]): string {
  return first === undefined
    ? ''
    : ` ${formatNumber(more.length + 1)} left unchanged, such as ${first}`;
}
