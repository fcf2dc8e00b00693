/** What the list of items and the page of an item both derive from an item. */
import { durationAt } from '../base/sort-values.ts';
import { FAILURES, HELD, type Status, WAITING } from '../base/work-statuses.ts';
import { shownTime } from './moment.ts';
import type { Work } from './responses.ts';
import type { Role } from './session.tsx';

export interface Verb {
  readonly name: 'cancel' | 'retry';
  readonly role: Role;
  /** The statuses of the items that it applies to. */
  readonly statuses: readonly Status[];
  readonly title: string;
  readonly done: string;
}

export const RETRY: Verb = {
  name: 'retry',
  role: 'operator',
  statuses: [...FAILURES, 'cancelled'],
  title: 'Retry',
  done: 'Retried',
};
export const CANCEL: Verb = {
  name: 'cancel',
  role: 'worker',
  statuses: [...WAITING, ...HELD],
  title: 'Cancel',
  done: 'Cancelled',
};

export function isIn(statuses: readonly Status[], { status }: Pick<Work, 'status'>): boolean {
  return statuses.includes(status);
}

export function durationOf(item: Work): number | null {
  return durationAt(item, shownTime());
}

/** A line such as `ValueError: …` or `Error: …`. */
const EXCEPTION = /^[\w.]*(?:Error|Exception)\b/;

/** Returns the line of an error that says most: the last exception of a traceback, or else the first line. */
export function gistOf(error: string): string {
  const lines = error.trim().split('\n');
  return lines.findLast((line) => EXCEPTION.test(line)) ?? String(lines[0]);
}
