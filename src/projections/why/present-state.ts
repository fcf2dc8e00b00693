/** Says in one sentence how the subject of a story stands now. */
import { formatCount, formatNames } from '../../base/format.ts';
import type { SubjectKind } from '../../base/subject.ts';
import { ASSIGNMENTS } from '../assignments/assignment-table.ts';
import { JOBS } from '../jobs/job-table.ts';
import { lineOf } from '../locks/lock-line.ts';
import { LOCKS, type LockState, lockStateOf } from '../locks/lock-table.ts';
import type { QueryMoment, ReadonlyTables } from '../state-machine/projection.ts';
import { barOf, NODES } from '../nodes/node-table.ts';
import { QUEUES, waitingIn } from '../work-queue/items/queues.ts';
import { WAITING, WORK } from '../work-queue/items/work-table.ts';
import { stateOf } from './dependency-reasons.ts';

type Describe = (tables: ReadonlyTables, id: string, moment: QueryMoment) => string | undefined;

/** Each returns the predicate of the sentence, or undefined if the subject has no row. */
const STATES: Partial<Record<SubjectKind, Describe>> = {
  work: (tables, id) => {
    const row = tables.of(WORK).get(id);
    if (row === undefined) return undefined;
    const isWaiting = WAITING.some((status) => status === row.status);
    return stateOf(row) + (isWaiting ? `; \`quorate work explain ${id}\` tells why` : '');
  },
  lock: (tables, id, moment) => {
    const state = lockStateOf(tables.of(LOCKS).get(id), moment);
    const waiters = [...lineOf(tables, id)].map(({ owner }) => owner);
    if (waiters.length === 0) return describeLock(state);
    return `${describeLock(state) ?? 'is free'}; in line: ${formatNames(waiters)}`;
  },
  assignment: (tables, id) => {
    const row = tables.of(ASSIGNMENTS).get(id);
    return row && `has the status ${row.status} on ${row.node_id}`;
  },
  job: (tables, id) => {
    const row = tables.of(JOBS).get(id);
    return row && `has the status ${row.status}`;
  },
  machine: (tables, id, moment) => {
    const row = tables.of(NODES).get(id);
    if (row === undefined) return undefined;
    const states = new Set([row.state, barOf(row, moment) ?? row.state]);
    return `is ${[...states].join(' and ')}`.replace('is left', 'has left');
  },
  queue: (tables, id) => {
    const row = tables.of(QUEUES).get(id);
    return (
      row &&
      `is ${row.paused ? 'paused' : 'open'}, with ${formatCount(waitingIn(tables, id), 'waiting item')}`
    );
  },
};

function describeLock(state: LockState): string | undefined {
  if (state.kind === 'free') return undefined;
  return state.kind === 'held'
    ? `is held by ${state.row.owner} with token ${state.row.token}`
    : 'is in its lock delay';
}

/** Returns null if the subject has no row, or if its kind has no state to tell. */
export function describePresentState(
  tables: ReadonlyTables,
  moment: QueryMoment,
  { kind, id }: { readonly kind: SubjectKind; readonly id: string },
): string | null {
  const state = STATES[kind]?.(tables, id, moment);
  if (state === undefined) return null;
  return `${kind === 'job' ? 'job ' : ''}${id} ${state}`;
}
