/**
 * The lifecycle of groups. Entries of `main` create and end every other replicated log.
 *
 * ```
 *             create_group               found_group                 job_sealed
 *  (no row) ───────────────▶ created ─────────────────▶ founded ────────────────▶ sealed
 *                               │                          │
 *                               └───── destroy_group ──────┴────────────────────▶ destroyed
 * ```
 *
 * The creator of a group can name only nodes. The leader of `main` resolves the nodes to stores and records the result
 * once, in `found_group`. Every voter founds the group from that entry, so all voters use the same members, and a disk
 * that was wiped in the meantime is not a member.
 *
 * A group ends when the seal of its log is recorded here, or when it is destroyed together with its data. A sealed log
 * is retained (`sealed-logs.ts`).
 */
import { z } from 'zod';
import { isStopped } from '../dc-jobs/parts.ts';
import { NEEDS_VERSION_3 } from '../jobs/job-command.ts';
import type { JobStatus } from '../jobs/job-states.ts';
import { type Refusal, refuse } from '../state-machine/outcome.ts';
import {
  command,
  type Decision,
  projection,
  type ReadonlyTables,
  type RuleContext,
} from '../state-machine/projection.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { JOB_ID } from '../jobs/job-table.ts';
import { GATE_JOB_FACTS, GATE_JOB_FOLDS, noteGateJobs } from './gate-jobs.ts';
import {
  GROUP_ID,
  GROUP_REF,
  type GroupRow,
  GROUPS,
  INCARNATION,
  jobGroup,
  liveCount,
  liveGroup,
  MAX_GROUPS,
  trimGroups,
  updateGroup,
} from './group-table.ts';
import {
  deleteSealedLog,
  expiredLogs,
  keepLog,
  NO_SEALED_LOG,
  SEALED_LOG_FACTS,
  SEALED_LOG_FOLDS,
  SEALED_LOGS,
  SEALED_LOGS_SINCE,
} from './sealed-logs.ts';
import { GROUP_SUMMARIES, summarizeGroups, SUMMARY_FACTS, SUMMARY_FOLDS } from './summaries.ts';

/** A group may have as many voters as `main`. */
const VOTERS_MAX = 11;
const VOTERS_MAX_BEFORE_3 = 7;
/** Suggested retry delay at the group limit. Space frees up as jobs end. */
const RETRY_SECONDS = 10;
/** Ended jobs are deleted after a day, and the seal must come before that. */
const SEAL_AFTER_SECONDS_MAX = 12 * 60 * 60;
const SEAL_AFTER_SINCE = 3;

const COLUMN = GROUPS.schema.shape;
const SEAL_COLUMN = SEALED_LOGS.schema.shape;

const FACTS = {
  ...SEALED_LOG_FACTS,
  ...SUMMARY_FACTS,
  ...GATE_JOB_FACTS,
  group_created: fact('A group was created.', {
    ...GROUP_REF,
    kind: COLUMN.kind,
    voters: COLUMN.voters,
    seal_after_seconds: COLUMN.seal_after_seconds.exactOptional(),
  }),
  group_job_moved: fact('The job of a group was cancelled, ended or added again in `main`.', {
    id: GROUP_ID,
    job_id: JOB_ID,
    status: COLUMN.job_status,
  }),
  group_founded: fact('A group got its first members.', { ...GROUP_REF, members: COLUMN.members }),
  group_sealed: fact('A group ended because its log was sealed.', {
    ...GROUP_REF,
    sealed_index: SEAL_COLUMN.sealed_index,
    sealed_root: SEAL_COLUMN.sealed_root,
  }),
  group_destroyed: fact('A group was destroyed with its log.', GROUP_REF),
};
type Facts = FactOf<typeof FACTS>;

type GroupSpec = z.output<ReturnType<typeof groupSchema>>;

function create(ctx: RuleContext, { id, kind, voters, seal_after_seconds }: GroupSpec): Decision {
  const obstacle = checkCreatable(id, ctx.tables);
  if (obstacle !== undefined) return obstacle;
  // Use the token, not the index: a lost history may have created a group of this name at the same index.
  const incarnation = ctx.token;
  ctx.emit<Facts>({
    type: 'group_created',
    id,
    incarnation,
    kind,
    voters: [...new Set(voters)].sort(),
    ...(ctx.rules >= SEAL_AFTER_SINCE &&
      seal_after_seconds !== undefined && { seal_after_seconds }),
  });
  return { results: [{ group: id, incarnation }] };
}

function checkCreatable(id: string, tables: ReadonlyTables): Refusal | undefined {
  const known = liveGroup(tables, id);
  if (known !== undefined)
    return refuse('exists', `the group ${id} is there`, { incarnation: known.incarnation });
  if (liveCount(tables) < MAX_GROUPS) return undefined;
  return refuse('group-limit', 'there are as many groups as may be', {
    limit: MAX_GROUPS,
    retry_after_seconds: RETRY_SECONDS,
  });
}

function destroy(ctx: RuleContext, id: string): Decision {
  const row = liveGroup(ctx.tables, id);
  if (row === undefined) return noSuchGroup(id);
  ctx.emit<Facts>({ type: 'group_destroyed', id, incarnation: row.incarnation });
  return undefined;
}

function noSuchGroup(id: string): Refusal {
  return refuse('not-found', `there is no group ${id}`);
}

/** Returns the group if its incarnation matches. Commands from an engine may arrive late or twice. */
function findIncarnation(
  { tables }: RuleContext,
  { id, incarnation }: Pick<GroupRow, 'id' | 'incarnation'>,
): GroupRow | undefined {
  const row = tables.of(GROUPS).get(id);
  return row?.incarnation === incarnation ? row : undefined;
}

const FOUND = z.object({
  group: GROUP_ID,
  incarnation: INCARNATION,
  members: COLUMN.members.unwrap().min(1).max(VOTERS_MAX),
});

/** Records the founding members of a group. Only the first such command takes effect. */
function foundGroup(
  ctx: RuleContext,
  { group: id, incarnation, members }: z.output<typeof FOUND>,
): Decision {
  const row = findIncarnation(ctx, { id, incarnation });
  if (row === undefined) return noSuchGroup(id);
  if (row.state !== 'created') return undefined;
  ctx.emit<Facts>({ type: 'group_founded', id, incarnation, members });
  return undefined;
}

const SEALED = z.object({
  group: GROUP_ID,
  incarnation: INCARNATION,
  index: SEAL_COLUMN.sealed_index,
  root: SEAL_COLUMN.sealed_root,
  kept: z
    .object({
      term: SEAL_COLUMN.sealed_term,
      retention_ms: z.int().min(0).describe('How long the log is kept.'),
    })
    .optional()
    .describe('Left out before rules version 2, where a sealed log is deleted.'),
});

/** Records that the log of a group was sealed. A repeated command changes nothing. */
function recordSeal(ctx: RuleContext, said: z.output<typeof SEALED>): Decision {
  const { group: id, incarnation, index: sealed_index, root: sealed_root } = said;
  const row = findIncarnation(ctx, { id, incarnation });
  if (row === undefined) return noSuchGroup(id);
  if (row.state !== 'founded') return undefined;
  ctx.emit<Facts>({ type: 'group_sealed', id, incarnation, sealed_index, sealed_root });
  retainSealedLog(ctx, said);
  return undefined;
}

function retainSealedLog(
  ctx: RuleContext,
  { group: id, incarnation, index, root, kept }: z.output<typeof SEALED>,
): void {
  if (ctx.rules < SEALED_LOGS_SINCE || kept === undefined) return;
  const seal = {
    sealed_index: index,
    sealed_term: kept.term,
    sealed_root: root,
    sealed_at: ctx.at,
  };
  keepLog(ctx, { id, incarnation, ...seal, kept_until: ctx.at + kept.retention_ms });
}

function groupChanged(tables: ReadonlyTables, { id }: { readonly id: string }): number {
  return tables.of(GROUPS).get(id)?.changed_index ?? 0;
}

function jobChanged(tables: ReadonlyTables, { job_id }: { readonly job_id: string }): number {
  return groupChanged(tables, { id: jobGroup(job_id) });
}

/**
 * Notes in the row of `job/<id>` that `main` has cancelled or ended the job, or has added it again. The leader of the
 * group then stops the parts that its log has (`following.ts`).
 */
export function noteJobInGroup(ctx: RuleContext, job_id: string, moved: JobStatus): void {
  const row = liveGroup(ctx.tables, jobGroup(job_id));
  const status = isStopped(moved) ? moved : null;
  if (row !== undefined && row.job_status !== status)
    ctx.emit<Facts>({ type: 'group_job_moved', id: row.id, job_id, status });
}

const SEAL_AFTER = z
  .int()
  .min(0)
  .max(SEAL_AFTER_SECONDS_MAX)
  .optional()
  .describe(
    'Seal the group this many seconds after its jobs have ended; by default, only `seal` does. Needs rules version 3.',
  );

function groupSchema(votersMax: number, seal_after_seconds: z.ZodOptional<z.ZodType<number>>) {
  return z
    .object({
      id: GROUP_ID,
      kind: COLUMN.kind,
      voters: COLUMN.voters.unwrap().max(votersMax).default([]),
      seal_after_seconds,
    })
    .refine(({ id, kind }) => id.startsWith(`${kind}/`), {
      path: ['id'],
      message: 'it does not match kind; begin it with the kind and a slash, like job/7',
    })
    .refine((group) => group.kind === 'job' || group.seal_after_seconds === undefined, {
      path: ['seal_after_seconds'],
      message: 'the group of a gate outlives its jobs; leave it out, and seal the group yourself',
    });
}

const OPERATORS = { role: 'operator', traffic: 'dispatch' } as const;
const ENGINES = { origin: 'engine', role: 'admin', traffic: 'control' } as const;

export const groups = projection({
  name: 'groups',
  summary: 'The groups besides `main`, with their members and their ends.',
  tables: [GROUPS, SEALED_LOGS, GROUP_SUMMARIES],
  due: expiredLogs,
  refusals: { NO_SEALED_LOG },
  commands: {
    create_group: command({
      ...OPERATORS,
      whenFull: 'refuse',
      summary: 'Create a group. By default, its voters are those of `main`.',
      schema: groupSchema(VOTERS_MAX, SEAL_AFTER),
      former: [{ until: 3, schema: groupSchema(VOTERS_MAX_BEFORE_3, NEEDS_VERSION_3) }],
      changed: groupChanged,
      decide: create,
    }),
    destroy_group: command({
      ...OPERATORS,
      whenFull: 'accept',
      summary: 'Destroy a group and its log.',
      schema: z.object({ id: GROUP_ID }),
      changed: groupChanged,
      decide: (ctx, { id }) => destroy(ctx, id),
    }),
    create_job_raft: command({
      ...OPERATORS,
      whenFull: 'refuse',
      summary: 'Create the group `job/<job_id>`, under the name that the source system uses.',
      schema: z.object({ job_id: JOB_ID, seal_after_seconds: SEAL_AFTER }),
      former: [
        { until: 3, schema: z.object({ job_id: JOB_ID, seal_after_seconds: NEEDS_VERSION_3 }) },
      ],
      changed: jobChanged,
      decide: (ctx, { job_id, ...rest }) =>
        create(ctx, { ...rest, id: jobGroup(job_id), kind: 'job', voters: [] }),
    }),
    destroy_job_raft: command({
      ...OPERATORS,
      whenFull: 'accept',
      summary: 'Destroy the group `job/<job_id>`, under the name that the source system uses.',
      schema: z.object({ job_id: JOB_ID }),
      changed: jobChanged,
      decide: (ctx, { job_id }) => destroy(ctx, jobGroup(job_id)),
    }),
    found_group: command({
      ...ENGINES,
      summary: 'Record the data directories with which a new group begins.',
      schema: FOUND,
      former: [
        {
          until: 3,
          schema: FOUND.extend({
            members: COLUMN.members.unwrap().min(1).max(VOTERS_MAX_BEFORE_3),
          }),
        },
      ],
      decide: foundGroup,
    }),
    job_sealed: command({
      ...ENGINES,
      summary: 'Record the entry that sealed the log of a group, and the digest of that log.',
      schema: SEALED,
      decide: recordSeal,
    }),
    delete_sealed_log: deleteSealedLog,
    summarize_groups: summarizeGroups,
    note_gate_jobs: noteGateJobs,
  },
  facts: FACTS,
  folds: {
    ...SEALED_LOG_FOLDS,
    ...SUMMARY_FOLDS,
    ...GATE_JOB_FOLDS,
    group_created: (tables, { type: _type, ...created }, moment) => {
      tables.of(GROUPS).put({
        members: [],
        state: 'created',
        created_at: moment.at,
        sealed_index: null,
        sealed_root: null,
        ended_at: null,
        changed_index: moment.token,
        seal_after_seconds: null,
        job_status: null,
        gate_job: null,
        ...created,
      });
      trimGroups(tables, moment);
    },
    group_job_moved: (tables, { id, status }) =>
      updateGroup(tables, id, { job_status: status, gate_job: null }),
    group_founded: (tables, { id, members }, { token }) =>
      updateGroup(tables, id, {
        members,
        voters: members.map((member) => member.id),
        state: 'founded',
        changed_index: token,
      }),
    group_sealed: (tables, { id, sealed_index, sealed_root }, moment) => {
      const ended = { state: 'sealed', ended_at: moment.at, changed_index: moment.token } as const;
      updateGroup(tables, id, { ...ended, sealed_index, sealed_root });
      trimGroups(tables, moment);
    },
    group_destroyed: (tables, { id, incarnation }, moment) => {
      tables.of(GROUP_SUMMARIES).remove(String(incarnation));
      const ended_at = moment.at;
      updateGroup(tables, id, { state: 'destroyed', ended_at, changed_index: moment.token });
      trimGroups(tables, moment);
    },
  },
});
