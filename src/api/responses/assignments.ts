/** Response schemas for job assignments. */
import { z } from 'zod';
import { STATUSES } from '../../projections/assignments/assignment-table.ts';
import { COUNT, INDEX, OBJECT, TIME, TOKEN } from '../../projections/state-machine/fields.ts';
import { pageOf } from './parts.ts';

export const Assignment = z
  .object({
    job_id: z.string(),
    job_type: z.string(),
    board_type: z.string(),
    num_players: COUNT,
    config: OBJECT,
    node_id: z.string(),
    status: z.enum(STATUSES),
    token: TOKEN,
    assigned_index: INDEX,
    assigned_at: TIME,
    started_at: TIME.nullable(),
    completed_at: TIME.nullable().describe('The time it completed or failed.'),
    reassigned_count: COUNT,
    result: OBJECT.nullable(),
    error: z.string().nullable(),
    changed_index: INDEX,
  })
  .meta({ id: 'Assignment', description: 'A job and the node it is assigned to.' });
export type Assignment = z.output<typeof Assignment>;

export const AssignmentPage = pageOf(Assignment).meta({
  id: 'AssignmentPage',
  description: 'A page of assignments.',
});
export type AssignmentPage = z.output<typeof AssignmentPage>;

const STATUS_COUNTS = Object.fromEntries(STATUSES.map((status) => [status, COUNT])) as Record<
  (typeof STATUSES)[number],
  typeof COUNT
>;

export const AssignmentStats = z
  .object({
    total: COUNT.describe('All assignments, including those that are over and still kept.'),
    by_status: z.object(STATUS_COUNTS).describe('Assignments in each status.'),
    by_node: z
      .record(
        z.string(),
        z.object({
          active: COUNT.describe('Assignments that are not over.'),
          total: COUNT.describe('All assignments of the node that are still kept.'),
        }),
      )
      .describe('Assignments of each node.'),
  })
  .meta({ id: 'AssignmentStats', description: 'The number of assignments.' });
export type AssignmentStats = z.output<typeof AssignmentStats>;

const VERDICTS = [
  'chosen',
  'ranked lower',
  'draining',
  'overloaded',
  'benched',
  'suspect',
  'dead',
  'left',
  'drained',
  'degraded',
] as const;

export const Placement = z
  .object({
    job_id: z.string(),
    chosen: z.string().describe('The node that got the job.'),
    placed_index: INDEX.describe('The entry that placed the job.'),
    candidates: z
      .array(
        z.object({
          node_id: z.string(),
          gpu_model: z.string().nullable(),
          gpu_power: COUNT,
          capacity_free: COUNT,
          load: COUNT,
          draining: z.boolean(),
          score: z.number().describe('GPU power times free capacity.'),
          verdict: z.enum(VERDICTS).describe('Why it got the job or not.'),
        }),
      )
      .describe('The nodes that were considered, best first.'),
  })
  .meta({ id: 'Placement', description: 'The reason for a placement.' });
export type Placement = z.output<typeof Placement>;
