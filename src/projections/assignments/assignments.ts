/**
 * Job assignments. One node runs each job, and its commands are accepted only with the job's current fencing token.
 *
 * ```
 *  assign_job, place_job          start_job             complete_job_assignment
 *  ─────────────────────▶ assigned ────────▶ running ──────────────────────────▶ completed
 *                           ▲ │ └──────────────┼───────────────────────────────────▲
 *                           │ │                │       fail_job_assignment
 *            reassign_job   │ └────────────────┴───────────────────────────────▶ failed
 *            (a new token)  └──────────────────┘
 * ```
 *
 * The token comes from the entry that assigned the job to its node. After a reassignment, the previous node can neither
 * start nor end the job.
 */
import { z } from 'zod';
import { IDENTIFIER, OBJECT, TOKEN } from '../state-machine/fields.ts';
import { type Refusal, type RefusalReason, refuse, refuseFor } from '../state-machine/outcome.ts';
import {
  command,
  type Decision,
  projection,
  type ReadonlyTables,
  type RuleContext,
} from '../state-machine/projection.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import {
  ACTIVE_MAX,
  activeCount,
  type AssignmentRow,
  ASSIGNMENTS,
  retireAssignment,
  trimAssignments,
  updateAssignment,
} from './assignment-table.ts';
import {
  type Candidate,
  CANDIDATES_MAX,
  candidateSchema,
  findRuledOut,
  firstFit,
  PLACEMENTS,
  RULED_OUT_SINCE,
  type RuledOutNode,
} from './placement.ts';
import { chooseNextNode, findEligibleNodes } from './next-node.ts';
import { dueMoves, isGoneNode, STRANDED_MOVES_SINCE } from './stranded.ts';

/** Suggested retry delay when the table is full. Space frees up as jobs end. */
const RETRY_SECONDS = 10;

const COLUMN = ASSIGNMENTS.schema.shape;
const HOLDER = { job_id: COLUMN.job_id, node_id: COLUMN.node_id, token: TOKEN };
const RESULT = OBJECT.describe('The result of the job.');
const ERROR = z.string().max(10_000).describe('The reason for the failure.');

const FACTS = {
  job_assigned: fact('A new job was assigned to a node.', {
    ...HOLDER,
    job_type: COLUMN.job_type,
    board_type: COLUMN.board_type,
    num_players: COLUMN.num_players,
    config: COLUMN.config,
  }),
  job_placed: fact('The node of a new job was chosen among candidates.', {
    ...PLACEMENTS.schema.pick({ job_id: true, chosen: true, candidates: true }).shape,
    ruled_out: PLACEMENTS.schema.shape.ruled_out
      .exactOptional()
      .describe(
        'The candidates that could not take the job, and why. Absent under rules version 1.',
      ),
  }),
  job_started: fact('A node started its job.', HOLDER),
  job_assignment_completed: fact('A node completed its job.', { ...HOLDER, result: RESULT }),
  job_assignment_failed: fact('A node reported that its job failed.', { ...HOLDER, error: ERROR }),
  job_reassigned: fact('A job was assigned again, with a new token.', {
    ...HOLDER,
    from_node_id: IDENTIFIER.describe('The node that had the job before.'),
    reassigned_count: COLUMN.reassigned_count,
  }),
};
type Facts = FactOf<typeof FACTS>;

const NO_CANDIDATE = {
  code: 'conflict',
  remedy: 'name other candidates, or try again when one is free',
} as const;

const REFUSALS = {
  unfit: { ...NO_CANDIDATE, detail: 'no candidate may take the job' },
  ruledOut: { ...NO_CANDIDATE, detail: 'no candidate may take the job: %s' },
  assigned: {
    code: 'exists',
    detail: 'the job is assigned already',
    remedy: 'move it with reassign_job, or choose another job_id',
  },
} as const satisfies Record<string, RefusalReason>;

const jobSchema = z.object({
  job_id: COLUMN.job_id,
  job_type: COLUMN.job_type.default('selfplay'),
  board_type: COLUMN.board_type.default('square8'),
  num_players: COLUMN.num_players.max(1000).default(2),
  config: COLUMN.config.default({}),
});

/** Returns a refusal if the job id is already in use or too many assignments are active. */
function checkAssignable(job_id: string, tables: ReadonlyTables): Refusal | undefined {
  const row = tables.of(ASSIGNMENTS).get(job_id);
  if (row !== undefined) return refuseFor(REFUSALS.assigned, { node_id: row.node_id });
  return activeCount(tables) >= ACTIVE_MAX
    ? refuse('backpressure', 'too many jobs are assigned', {
        limit: ACTIVE_MAX,
        retry_after_seconds: RETRY_SECONDS,
      })
    : undefined;
}

const assignSchema = jobSchema.extend({ node_id: COLUMN.node_id });

function assign(ctx: RuleContext, job: z.output<typeof assignSchema>): Decision {
  const obstacle = checkAssignable(job.job_id, ctx.tables);
  if (obstacle !== undefined) return obstacle;
  ctx.emit<Facts>({ type: 'job_assigned', ...job, token: ctx.token });
  return undefined;
}

const placeSchema = jobSchema.extend({
  /** Sorted best first, as returned by `rankCandidates`. */
  candidates: z.array(candidateSchema).max(CANDIDATES_MAX).describe('The nodes to choose from.'),
});

/** Used under rules version 1, which has no `nodes` table and rules out no candidate. */
const NONE_RULED_OUT: { readonly ruled_out?: readonly RuledOutNode[] } = {};

function place(ctx: RuleContext, { candidates, ...job }: z.output<typeof placeSchema>): Decision {
  // Rules version 1 uses only the candidate data in the command.
  const known =
    ctx.rules < RULED_OUT_SINCE
      ? NONE_RULED_OUT
      : { ruled_out: findRuledOut(ctx.tables, candidates) };
  const chosen = firstFit(candidates, known.ruled_out);
  if (chosen === undefined) return refuseNoCandidate(candidates, known.ruled_out);
  const { node_id } = chosen;
  const obstacle = assign(ctx, Object.assign({}, job, { node_id }));
  if (obstacle !== undefined) return obstacle;
  const placed = { job_id: job.job_id, chosen: node_id, candidates };
  ctx.emit<Facts>({ type: 'job_placed', ...placed, ...known });
  return undefined;
}

function refuseNoCandidate(
  candidates: readonly Candidate[],
  ruled_out: readonly RuledOutNode[] = [],
): Refusal {
  const about = { candidates: candidates.length };
  if (ruled_out.length === 0) return refuseFor(REFUSALS.unfit, about);
  const reasons = ruled_out.map(({ node_id, reason }) => `${node_id} is ${reason}`).join(', ');
  return refuseFor(REFUSALS.ruledOut, { ...about, ruled_out }, reasons);
}

/** Maximum number of jobs that one entry moves off a node that died or left. */
const MOVED_MAX = 1000;

/**
 * Reassigns the jobs of a node that died or left to the next best nodes. A job that no node can take, or that exceeds
 * `MOVED_MAX`, stays assigned. Since rules version 3, a duty moves it later (`stranded.ts`).
 */
export function moveJobsOf(ctx: RuleContext, from_node_id: string): void {
  const { tables, token } = ctx;
  const jobs = ['assigned', 'running'].flatMap((status) => [
    ...tables.of(ASSIGNMENTS).select('by_node', [from_node_id, status]),
  ]);
  if (jobs.length === 0) return;
  const moving = jobs.slice(0, MOVED_MAX);
  const takers = findEligibleNodes(tables, moving.length);
  for (const { job_id, reassigned_count: count } of moving) {
    const node_id = chooseNextNode(tables, job_id, takers);
    if (node_id === undefined) continue;
    const moved = { job_id, node_id, token, from_node_id, reassigned_count: count + 1 };
    ctx.emit<Facts>({ type: 'job_reassigned', ...moved });
  }
}

const heldSchema = z.object({ job_id: COLUMN.job_id, token: TOKEN });
type Claim = z.output<typeof heldSchema>;
type HolderCheck = { readonly kind: 'held'; readonly row: AssignmentRow } | Refusal;

/** Returns the assignment if it is active and the caller's token is current. Otherwise returns a refusal. */
function checkHolder({ tables }: RuleContext, { job_id, token }: Claim): HolderCheck {
  const row = tables.of(ASSIGNMENTS).get(job_id);
  if (row === undefined) return refuse('not-found', 'no such assignment', { job_id });
  const { node_id: holder, token: current } = row;
  if (token !== current)
    return refuse('stale-token', `${holder} has the job with token ${current}`, {
      holder,
      token: current,
    });
  return row.completed_at === null ? { kind: 'held', row } : refuseEnded(row);
}

function refuseEnded({ status }: AssignmentRow): Refusal {
  return refuse('illegal-transition', `the job has ${status} already`, { status });
}

/** Calls `decide` if the caller holds the assignment, and refuses the command otherwise. */
function decideAsHolder(
  ctx: RuleContext,
  claim: Claim,
  decide: (row: AssignmentRow) => Decision,
): Decision {
  const grip = checkHolder(ctx, claim);
  return grip.kind === 'refused' ? grip : decide(grip.row);
}

function start(ctx: RuleContext, claim: Claim): Decision {
  return decideAsHolder(ctx, claim, ({ job_id, node_id, token, status }) => {
    if (status !== 'assigned')
      return refuse('illegal-transition', 'the job runs already', { status });
    ctx.emit<Facts>({ type: 'job_started', job_id, node_id, token });
    return undefined;
  });
}

const completeSchema = heldSchema.extend({ result: RESULT.default({}) });

function complete(ctx: RuleContext, claim: z.output<typeof completeSchema>): Decision {
  return decideAsHolder(ctx, claim, ({ job_id, node_id, token }) => {
    const { result } = claim;
    ctx.emit<Facts>({ type: 'job_assignment_completed', job_id, node_id, token, result });
    return undefined;
  });
}

const failSchema = heldSchema.extend({ error: ERROR.default('') });

function fail(ctx: RuleContext, claim: z.output<typeof failSchema>): Decision {
  return decideAsHolder(ctx, claim, ({ job_id, node_id, token }) => {
    const { error } = claim;
    ctx.emit<Facts>({ type: 'job_assignment_failed', job_id, node_id, token, error });
    return undefined;
  });
}

const reassignSchema = heldSchema.extend({ node_id: COLUMN.node_id });

function reassign(ctx: RuleContext, claim: z.output<typeof reassignSchema>): Decision {
  return decideAsHolder(ctx, claim, (row) => {
    ctx.emit<Facts>({
      type: 'job_reassigned',
      job_id: row.job_id,
      node_id: claim.node_id,
      token: ctx.token,
      from_node_id: row.node_id,
      reassigned_count: row.reassigned_count + 1,
    });
    return undefined;
  });
}

function assignmentChanged(tables: ReadonlyTables, data: { readonly job_id: string }): number {
  return tables.of(ASSIGNMENTS).get(data.job_id)?.changed_index ?? 0;
}

export const assignments = projection({
  name: 'assignments',
  summary: 'The assignment of jobs to nodes.',
  tables: [ASSIGNMENTS, PLACEMENTS],
  commands: {
    assign_job: command({
      summary: 'Assign a new job to a node.',
      role: 'operator',
      traffic: 'dispatch',
      whenFull: 'refuse',
      schema: assignSchema,
      changed: assignmentChanged,
      decide: assign,
    }),
    place_job: command({
      summary: 'Assign a new job to the first of the ranked candidates that can take it.',
      role: 'operator',
      traffic: 'dispatch',
      whenFull: 'refuse',
      schema: placeSchema,
      changed: assignmentChanged,
      decide: place,
    }),
    start_job: command({
      summary: 'Mark an assigned job as running.',
      traffic: 'control',
      whenFull: 'accept',
      fenced: true,
      schema: heldSchema,
      changed: assignmentChanged,
      decide: start,
    }),
    complete_job_assignment: command({
      summary: 'Complete a job.',
      traffic: 'control',
      whenFull: 'accept',
      fenced: true,
      schema: completeSchema,
      changed: assignmentChanged,
      decide: complete,
    }),
    fail_job_assignment: command({
      summary: 'Report that a job failed.',
      traffic: 'control',
      whenFull: 'accept',
      fenced: true,
      schema: failSchema,
      changed: assignmentChanged,
      decide: fail,
    }),
    reassign_job: command({
      summary: 'Assign a job that has not ended to another node, with a new token.',
      role: 'operator',
      traffic: 'dispatch',
      whenFull: 'accept',
      schema: reassignSchema,
      changed: assignmentChanged,
      decide: reassign,
    }),
    move_assignments: command({
      summary: 'Move the jobs that are still assigned to a node that died or left.',
      origin: 'duty',
      traffic: 'control',
      whenFull: 'accept',
      since: STRANDED_MOVES_SINCE,
      schema: z.object({ node_id: IDENTIFIER.describe('The node that died or left.') }),
      decide: (ctx, { node_id }) => {
        if (isGoneNode(ctx.tables, node_id)) moveJobsOf(ctx, node_id);
        return undefined;
      },
    }),
  },
  due: dueMoves,
  refusals: REFUSALS,
  facts: FACTS,
  folds: {
    job_assigned: (tables, { type: _type, ...assigned }, moment) => {
      tables.of(ASSIGNMENTS).put({
        status: 'assigned',
        assigned_index: moment.index,
        assigned_at: moment.at,
        started_at: null,
        completed_at: null,
        reassigned_count: 0,
        result: null,
        error: null,
        changed_index: moment.token,
        ...assigned,
      });
      trimAssignments(tables, moment);
    },
    job_placed: (tables, { type: _type, ...placed }, moment) =>
      tables
        .of(PLACEMENTS)
        .put({ placed_index: moment.index, ruled_out: [], is_ended: false, ...placed }),
    job_started: (tables, { job_id }, { at, token }) =>
      updateAssignment(tables, job_id, { status: 'running', started_at: at, changed_index: token }),
    job_assignment_completed: (tables, { job_id, result }, moment) => {
      const { at, token } = moment;
      updateAssignment(tables, job_id, {
        status: 'completed',
        completed_at: at,
        result,
        changed_index: token,
      });
      retireAssignment(tables, job_id, moment);
    },
    job_assignment_failed: (tables, { job_id, error }, moment) => {
      const { at, token } = moment;
      updateAssignment(tables, job_id, {
        status: 'failed',
        completed_at: at,
        error,
        changed_index: token,
      });
      retireAssignment(tables, job_id, moment);
    },
    job_reassigned: (tables, { job_id, node_id, token, reassigned_count }, moment) =>
      updateAssignment(tables, job_id, {
        node_id,
        token,
        status: 'assigned',
        assigned_index: moment.index,
        assigned_at: moment.at,
        started_at: null,
        reassigned_count,
        changed_index: moment.token,
      }),
  },
});
