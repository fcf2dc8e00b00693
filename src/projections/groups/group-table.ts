/**
 * The table of groups other than `main`, with the members and lifecycle state of each group.
 *
 * Ended groups are retained for queries, up to ENDED_MAX rows and for ENDED_KEPT_MS of log time. Folds trim them a few
 * at a time. A group that reuses a name replaces the old row.
 */
import { z } from 'zod';
import { assert } from '../../base/assert.ts';
import {
  CHANGED_INDEX,
  COUNT,
  IDENTIFIER,
  INDEX,
  TIME,
  timeWhen,
  TOKEN,
} from '../state-machine/fields.ts';
import type { Moment, ReadonlyTables, WritableTables } from '../state-machine/projection.ts';
import { JOB_COLUMN, JOB_ID } from '../jobs/job-table.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';

/** Maximum number of live groups. Creating another group is refused with `group-limit`. */
export const MAX_GROUPS = 10_000;
/** Maximum number of ended groups to retain. The oldest are trimmed first. */
export const ENDED_MAX = 10_000;
/** Retention of an ended group, in milliseconds of log time. */
export const ENDED_KEPT_MS = 24 * 60 * 60 * 1000;
/** Maximum number of rows that one fold trims. Must be at least two, so that trimming outpaces growth. */
const TRIM_MAX = 8;

export const GROUP_KINDS = ['job', 'gate'] as const;
export type GroupKind = (typeof GROUP_KINDS)[number];

export const GROUP_ID = z
  .string()
  .regex(/^(job|gate)\/[A-Za-z0-9._:-]{1,128}$/)
  .describe('The name of the group, such as `job/42`.');
/** The incarnation is part of the group's storage keys and messages, which isolates groups that share a name. */
export const INCARNATION = z
  .int()
  .min(1)
  .describe('The token of the entry that created the group, as in `<id>@<incarnation>`.');
export const GROUP_REF = { id: GROUP_ID, incarnation: INCARNATION };

/** Splits a name such as `job/7@41` into the id `job/7` and the incarnation 41. The incarnation is optional. */
export function parseGroupName(name: string): {
  readonly id: string;
  readonly incarnation?: number;
} {
  const [, id, incarnation] = /^(.+)@(\d+)$/.exec(name) ?? [];
  return id === undefined ? { id: name } : { id, incarnation: Number(incarnation) };
}

export function jobGroup(job_id: string): string {
  return `job/${job_id}`;
}

/** Returns the id of the job that a group is named after, or undefined for the group of a gate. */
export function jobOfGroup({ id, kind }: GroupRow): string | undefined {
  return kind === 'job' ? id.slice(jobGroup('').length) : undefined;
}

/** A group member as plain data, in the same shape that the log and the protocols use. */
export const MEMBER = z.object({
  id: IDENTIFIER.describe('The id of the node.'),
  store: z.string().max(64).describe('The id of its data directory.'),
  addresses: z
    .array(z.string().max(255))
    .max(16)
    .describe('The addresses of the node, best first.'),
});
export type GroupMember = z.output<typeof MEMBER>;

/** A job as the group of a gate reports it (`gate-jobs.ts`). */
export const GATE_JOB = z.object({
  group: GROUP_ID.describe('The group of the gate that has the job.'),
  job_id: JOB_ID,
  status: JOB_COLUMN.status,
  created_at: z.int().min(0).describe('When the job was added, in milliseconds since 1970.'),
  ended_at: z.int().min(0).nullable().describe('When the job ended, or null if it is not over.'),
  changed_index: TOKEN.describe('The entry of that group which last changed the job.'),
});

export const GROUPS = defineTable({
  name: 'groups',
  key: (row) => row.id,
  columns: {
    ...GROUP_REF,
    kind: z.enum(GROUP_KINDS).describe('Whether the group belongs to a job or to a gate.'),
    // If the creator named no voters, the list is empty until the group is founded.
    voters: z.array(IDENTIFIER).describe('The nodes that vote; empty: those of `main`.').readonly(),
    members: z.array(MEMBER).describe('The voters with which the group was founded.').readonly(),
    state: z.enum(['created', 'founded', 'sealed', 'destroyed']).describe('The lifecycle state.'),
    created_at: timeWhen('the group was created'),
    sealed_index: INDEX.nullable().describe('The entry that sealed its log, if any.'),
    sealed_root: z.string().nullable().describe('The digest of all outcomes up to the seal.'),
    ended_at: TIME.nullable().describe('When the group ended, in milliseconds since 1970.'),
    changed_index: CHANGED_INDEX,
    seal_after_seconds: COUNT.nullable().describe(
      'The time from the end of its last job to its seal; null: only an operator seals it.',
    ),
    job_status: JOB_COLUMN.status
      .nullable()
      .describe(
        'For `job/<id>`: the status of the job `<id>` in `main` or in the group of a gate, if it was cancelled or ended during the life of this group.',
      ),
    gate_job: GATE_JOB.omit({ job_id: true, status: true })
      .nullable()
      .describe('For `job/<id>`: the job `<id>` as the group of a gate last reported it.'),
  },
  later: {
    seal_after_seconds: { since: 3, before: null },
    job_status: { since: 3, before: null },
    gate_job: { since: 3, before: null },
  },
  indexes: {
    by_id: [],
    by_state: ['state', 'incarnation'],
    by_end: (row) => (row.ended_at === null ? [] : [[row.ended_at]]),
  },
  counters: { state: (row) => row.state },
});
export type GroupRow = RowOf<typeof GROUPS>;

export function hasGroupEnded({ ended_at }: GroupRow): boolean {
  return ended_at !== null;
}

export function liveCount(tables: ReadonlyTables): number {
  const groups = tables.of(GROUPS);
  return groups.size - groups.index('by_end').size;
}

/** Returns the group with this id, unless it has ended. */
export function liveGroup(tables: ReadonlyTables, id: string): GroupRow | undefined {
  const row = tables.of(GROUPS).get(id);
  return row === undefined || hasGroupEnded(row) ? undefined : row;
}

/** Like `liveGroup`, but the name may include an incarnation, as in `job/7@41`. */
export function liveGroupByName(tables: ReadonlyTables, name: string): GroupRow | undefined {
  const { id, incarnation } = parseGroupName(name);
  const row = liveGroup(tables, id);
  return incarnation === undefined || row?.incarnation === incarnation ? row : undefined;
}

/** Updates the given columns of a group. The row must exist. */
export function updateGroup(tables: WritableTables, id: string, columns: Partial<GroupRow>): void {
  const row = tables.of(GROUPS).get(id);
  assert(row !== undefined, 'a fact about a group speaks of a row');
  tables.of(GROUPS).put({ ...row, ...columns });
}

/** Removes ended groups that exceed the limits on count or age. */
export function trimGroups(tables: WritableTables, moment: Moment): void {
  for (const id of trimmableIds(tables, moment)) tables.of(GROUPS).remove(id);
}

function trimmableIds(tables: ReadonlyTables, moment: Moment): readonly string[] {
  const groups = tables.of(GROUPS);
  const surplus = Math.min(groups.index('by_end').size - ENDED_MAX, TRIM_MAX);
  const ids: string[] = [];
  for (const { id, ended_at } of groups.select('by_end', [])) {
    const isOld = Number(ended_at) + ENDED_KEPT_MS <= moment.at;
    if (ids.length >= (isOld ? TRIM_MAX : surplus)) break;
    ids.push(id);
  }
  return ids;
}
