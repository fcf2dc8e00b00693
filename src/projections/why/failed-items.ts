/** Groups the items that failed for good in the last day by the cause in their errors. */
import { formatCount } from '../../base/format.ts';
import type { ReadonlyTables } from '../machine/projection.ts';
import { ENDED_KEPT_MS } from '../work-queue/retention.ts';
import type { WorkRow } from '../work-queue/work-table.ts';
import { createAlert } from './alert.ts';
import { causeOf, signatureOf } from './error-signature.ts';
import { type AlertItem, type ItemAlert, itemOf, subjectOf } from './item-groups.ts';
import { type Sliced, visitRows } from './slices.ts';

/** The number of signatures that are told apart, and the number that get an alert of their own. */
const SIGNATURES_MAX = 5000;
const REPEATED_MAX = 10;
/** The signature of all errors beyond `SIGNATURES_MAX`. No error has it, because digits are masked. */
const OVERFLOW = '0';
/** The characters of an error that take as long to examine as reading a row. */
const CHARACTERS_PER_EFFORT = 100;

interface Group {
  readonly signature: string;
  readonly items: AlertItem[];
  /** The last machines of the items. Two are enough to know that there are several. */
  readonly machines: Set<string | null>;
  newest: { readonly work_id: string; readonly cause: string; readonly at: number };
}

export function* findFailedItems(
  tables: ReadonlyTables,
  now: number,
): Sliced<readonly ItemAlert[]> {
  const groups = new Map<string, Group>();
  yield* visitRows(tables, ['failed', 'dead', 'timeout'], (row) => {
    if (Number(row.ended_at) > now - ENDED_KEPT_MS) addTo(groups, row);
    return 2 + (row.error ?? '').length / CHARACTERS_PER_EFFORT;
  });
  const all = [...groups.values()].sort((one, other) => other.items.length - one.items.length);
  const repeated = all
    .filter(({ items, signature }) => items.length > 1 && signature !== OVERFLOW)
    .slice(0, REPEATED_MAX);
  const others = all.filter((group) => !repeated.includes(group));
  return [...repeated.map(repeatedAlert), ...otherAlerts(others, repeated.length > 0)];
}

function addTo(groups: Map<string, Group>, row: WorkRow): void {
  const { work_id, error, ended_at, claimed_by } = row;
  const newest = { work_id, cause: causeOf(error ?? ''), at: Number(ended_at) };
  const group = groupFor(groups, newest);
  group.items.push(itemOf(row));
  if (group.machines.size < 2) group.machines.add(claimed_by);
  if (newest.at >= group.newest.at) group.newest = newest;
}

function groupFor(groups: Map<string, Group>, newest: Group['newest']): Group {
  const own = signatureOf(newest.cause, newest.work_id);
  const signature = groups.has(own) || groups.size < SIGNATURES_MAX ? own : OVERFLOW;
  const group = groups.get(signature) ?? { signature, items: [], machines: new Set(), newest };
  groups.set(signature, group);
  return group;
}

function fieldsOf({ work_id, cause, at }: Group['newest'], items: readonly AlertItem[]) {
  return {
    about: 'items',
    count: items.length,
    detail: cause === '' ? 'no error was given' : cause,
    remedy: `\`quorate work logs ${work_id}\` shows the output of the newest; correct the cause, then retry or purge the items`,
    at,
  } as const;
}

function repeatedAlert({ signature, items, machines, newest }: Group): ItemAlert {
  const [machine] = machines;
  const where = machines.size === 1 && typeof machine === 'string' ? `, all on ${machine}` : '';
  const summary = `${formatCount(items.length, 'item')} failed with the same error${where}`;
  const fields = { ...fieldsOf(newest, items), summary };
  return { alert: createAlert('error-repeated', fields, subjectOf(signature)), items };
}

function otherAlerts(groups: readonly Group[], isRest: boolean): readonly ItemAlert[] {
  const [newest] = groups.map((group) => group.newest).sort((one, other) => other.at - one.at);
  if (newest === undefined) return [];
  const items = groups.flatMap((group) => group.items);
  const summary = `${formatCount(items.length, isRest ? 'other item' : 'item')} failed`;
  return [{ alert: createAlert('items-failed', { ...fieldsOf(newest, items), summary }), items }];
}
