/**
 * Groups items by the cause in their errors: those that failed for good in the last day, and those that are tried again.
 * A row has only the error of its last failed attempt, and loses it when the item completes.
 */
import { formatCount, formatNumber } from '../../base/format.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { ENDED_KEPT_MS } from '../work-queue/items/retention.ts';
import { HELD, isEnded, isGranted, WAITING, type WorkRow } from '../work-queue/items/work-table.ts';
import { createAlert } from './alert.ts';
import { causeOf, signatureOf } from './error-signature.ts';
import { type AlertItem, type ItemAlert, itemOf, subjectOf } from './item-groups.ts';
import { type Sliced, visitRows } from './slices.ts';

/** The number of signatures that are told apart, and the number that get an alert of their own. */
const SIGNATURES_MAX = 5000;
const REPEATED_MAX = 10;
/** The failed attempts from which one item that is tried again gets an alert. */
const FAILURES_ALONE = 3;
/** The signature of all errors beyond `SIGNATURES_MAX`. No error has it, because digits are masked. */
const OVERFLOW = '0';
/** The characters of an error that take as long to examine as reading a row. */
const CHARACTERS_PER_EFFORT = 100;
/** The effort of a row of which only the error is read. */
const PASSED_EFFORT = 0.5;

interface Group {
  readonly signature: string;
  readonly ended: AlertItem[];
  readonly retried: AlertItem[];
  /** The most failed attempts of an item in `retried`. */
  failures: number;
  /** The last machines of the items. Two are enough to know that there are several. */
  readonly machines: Set<string | null>;
  /** `at` is 0 for an item that is tried again, because its row does not have the time of the failure. */
  newest: { readonly work_id: string; readonly cause: string; readonly at: number };
}

export function* findFailedItems(
  tables: ReadonlyTables,
  now: number,
): Sliced<readonly ItemAlert[]> {
  const groups = new Map<string, Group>();
  yield* visitRows(tables, ['failed', 'dead', 'timeout'], (row) => {
    if (Number(row.ended_at) > now - ENDED_KEPT_MS) addTo(groups, row);
    return effortOf(row);
  });
  yield* visitRows(tables, [...WAITING, ...HELD], (row) => {
    if (!isRetried(row)) return PASSED_EFFORT;
    addTo(groups, row);
    return effortOf(row);
  });
  const all = [...groups.values()].sort((one, other) => sizeOf(other) - sizeOf(one));
  const repeated = all.filter(isRepeated).slice(0, REPEATED_MAX);
  const others = all.filter((group) => group.ended.length > 0 && !repeated.includes(group));
  return [...repeated.map(repeatedAlert), ...otherAlerts(others, repeated.length > 0)];
}

function effortOf({ error }: WorkRow): number {
  return 2 + (error ?? '').length / CHARACTERS_PER_EFFORT;
}

/** The error of an item that is being cancelled is the reason for that. */
function isRetried({ error, directive }: WorkRow): boolean {
  return error !== null && directive !== 'cancel';
}

function sizeOf({ ended, retried }: Group): number {
  return ended.length + retried.length;
}

function isRepeated(group: Group): boolean {
  return group.signature !== OVERFLOW && (sizeOf(group) > 1 || group.failures >= FAILURES_ALONE);
}

function addTo(groups: Map<string, Group>, row: WorkRow): void {
  const { work_id, error, ended_at } = row;
  const newest = { work_id, cause: causeOf(error ?? ''), at: Number(ended_at) };
  const group = groupFor(groups, newest);
  (isEnded(row) ? addEnded : addRetried)(group, row);
  if (newest.at >= group.newest.at) group.newest = newest;
}

function addEnded({ ended, machines }: Group, row: WorkRow): void {
  ended.push(itemOf(row));
  if (machines.size < 2) machines.add(row.claimed_by);
}

/** The row no longer names the machine that failed, and its attempts include one that is under way. */
function addRetried(group: Group, row: WorkRow): void {
  group.retried.push(itemOf(row));
  group.machines.add(null);
  group.failures = Math.max(group.failures, row.attempts - Number(isGranted(row)));
}

function groupFor(groups: Map<string, Group>, newest: Group['newest']): Group {
  const own = signatureOf(newest.cause, newest.work_id);
  const signature = groups.has(own) || groups.size < SIGNATURES_MAX ? own : OVERFLOW;
  const group = groups.get(signature) ?? {
    signature,
    ended: [],
    retried: [],
    failures: 0,
    machines: new Set(),
    newest,
  };
  groups.set(signature, group);
  return group;
}

function fieldsOf({ work_id, cause, at }: Group['newest'], items: readonly AlertItem[]) {
  return {
    about: 'items',
    count: items.length,
    detail: cause === '' ? 'no error was given' : cause,
    ...(at === 0
      ? {
          remedy: `\`quorate why work ${work_id}\` shows the attempts of one; correct the cause, or pause its queue`,
        }
      : {
          remedy: `\`quorate work logs ${work_id}\` shows the output of the newest; correct the cause, then retry or purge the items`,
          at,
        }),
  } as const;
}

function summaryOf(group: Group): string {
  if (sizeOf(group) === 1)
    return `${group.newest.work_id} failed ${group.failures} times, and is tried again`;
  return `${formatCount(sizeOf(group), 'item')} failed with the same error${describeRetried(group)}${describeMachine(group)}`;
}

function describeRetried({ ended, retried: { length } }: Group): string {
  if (ended.length === 0) return ', and are tried again';
  if (length === 0) return '';
  return `, ${length === 1 ? 'and 1 is' : `and ${formatNumber(length)} are`} tried again`;
}

function describeMachine({ machines }: Group): string {
  const [machine] = machines;
  return machines.size === 1 && typeof machine === 'string' ? `, all on ${machine}` : '';
}

function repeatedAlert(group: Group): ItemAlert {
  const { signature, ended, retried, newest } = group;
  const items = [...ended, ...retried];
  const fields = { ...fieldsOf(newest, items), summary: summaryOf(group) };
  return { alert: createAlert('error-repeated', fields, subjectOf(signature)), items };
}

function otherAlerts(groups: readonly Group[], isRest: boolean): readonly ItemAlert[] {
  const [newest] = groups.map((group) => group.newest).sort((one, other) => other.at - one.at);
  if (newest === undefined) return [];
  const items = groups.flatMap((group) => group.ended);
  const summary = `${formatCount(items.length, isRest ? 'other item' : 'item')} failed`;
  return [{ alert: createAlert('items-failed', { ...fieldsOf(newest, items), summary }), items }];
}
