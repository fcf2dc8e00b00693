/**
 * HTTP endpoints for job assignments. A request for a new job either names a node or lists candidates, in which case
 * the job is placed on the best eligible candidate.
 */
import { z } from 'zod';
import { IDENTIFIER } from '../../projections/state-machine/fields.ts';
import {
  assignmentStatistics,
  AssignmentStats,
  assignmentView,
  listAssignments,
} from '../../projections/assignments/assignment-queries.ts';
import {
  type AssignmentRow,
  ASSIGNMENTS as ASSIGNMENT_TABLE,
  STATUSES,
} from '../../projections/assignments/assignment-table.ts';
import {
  type Candidate,
  explainPlacement,
  Placement,
  rankCandidates,
} from '../../projections/assignments/placement.ts';
import { Assignment, AssignmentPage } from '../responses/assignments.ts';
import { type Endpoint, type EndpointRequest, ok } from '../endpoint/endpoint.ts';
import { withStrictChecks } from '../endpoint/strict-request.ts';
import { type Filter, fits, listQuery } from '../endpoint/list-query.ts';
import { tableSource } from '../endpoint/list-source.ts';
import { notFound, query, resourceOr404 } from '../endpoint/query.ts';
import { objectIn } from '../endpoint/request.ts';
import { command } from '../endpoint/write.ts';

const JOB = { job_id: Assignment.shape.job_id };
const NEW = { method: 'POST', path: '/v1/assignments', problems: ['exists'] } as const;

const assigning = withStrictChecks(command({ ...NEW, type: 'assign_job' }));

const placing = withStrictChecks(
  command({
    ...NEW,
    type: 'place_job',
    problems: ['exists', 'conflict'],
    // Rank the candidates before proposing, so that the log records the order used for the choice.
    revise: (data) => ({ ...data, candidates: rankCandidates(data['candidates'] as Candidate[]) }),
  }),
);

function bringsCandidates({ body }: EndpointRequest): boolean {
  const sent = objectIn(body);
  return sent.kind === 'read' && 'candidates' in sent.value;
}

const ASSIGN_OR_PLACE: Endpoint = {
  ...placing,
  operation: 'assignJob',
  summary: 'Assign a new job to a node, or to the best of several candidates.',
  body: z.union([assigning.body, placing.body].filter((body) => body !== undefined)),
  reply: (serving, incoming) =>
    (bringsCandidates(incoming) ? placing : assigning).reply(serving, incoming),
};

/** Maps each action in the path to its command type. */
const VERBS: Readonly<Record<string, string>> = {
  start: 'start_job',
  complete: 'complete_job_assignment',
  fail: 'fail_job_assignment',
  reassign: 'reassign_job',
};

const FILTERS = {
  node: IDENTIFIER.optional().describe('Only assignments of this node.'),
  status: z.enum(STATUSES).optional().describe('Only assignments in this status.'),
  job: IDENTIFIER.optional().describe('Only the assignment of this job.'),
};

function matcher({ node, status, job }: Filter<typeof FILTERS>): (row: AssignmentRow) => boolean {
  return (row) => fits(row.node_id, node) && fits(row.status, status) && fits(row.job_id, job);
}

const ENDPOINTS: readonly Endpoint[] = [
  listQuery({
    path: '/v1/assignments',
    operation: 'listAssignments',
    summary: 'List job assignments.',
    response: AssignmentPage,
    filters: FILTERS,
    page: ({ tables }, filter, request) => {
      const { node, status, job } = filter;
      if (job === undefined) return listAssignments(tables, { node_id: node, status }, request);
      const rows = [assignmentView(tables, job) ?? []].flat().filter(matcher(filter));
      return { rows, next: undefined };
    },
    matcher,
    key: (row) => row.job_id,
    source: tableSource(ASSIGNMENT_TABLE),
  }),
  query({
    path: '/v1/assignments/stats',
    operation: 'getAssignmentStats',
    summary: 'Count the assignments by status and by node.',
    response: AssignmentStats,
    consistency: 'local',
    reply: ({ group }) => ok(assignmentStatistics(group.machine.tables)),
  }),
  query({
    path: '/v1/assignments/{job_id}',
    operation: 'getAssignment',
    summary: 'Get the assignment of a job.',
    response: Assignment,
    params: JOB,
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: ({ group, params, incoming }) =>
      resourceOr404(
        `assignment of the job ${params.job_id}`,
        assignmentView(group.machine.tables, params.job_id),
        { group, incoming },
      ),
  }),
  query({
    path: '/v1/assignments/{job_id}/explain',
    operation: 'explainAssignment',
    summary: 'Explain why a job was placed on its node.',
    response: Placement,
    params: JOB,
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: ({ group, params }) => {
      const explanation = explainPlacement(group.machine.tables, params.job_id);
      return explanation === undefined
        ? notFound(
            `placement of the job ${params.job_id}: it was assigned to a node by name`,
            'only place_job records a placement',
          )
        : ok(explanation);
    },
  }),
  ASSIGN_OR_PLACE,
  ...Object.entries(VERBS).map(([verb, type]) => ({
    ...command({
      method: 'POST',
      path: `/v1/assignments/{job_id}/${verb}`,
      type,
      problems: ['not-found', 'stale-token', 'illegal-transition'],
    }),
    operation: `${verb}Assignment`,
  })),
];

export const ASSIGNMENTS = ENDPOINTS.map(withStrictChecks);
