/** Response schemas for job assignments. */
import { z } from 'zod';
import { ASSIGNMENTS } from '../../projections/assignments/assignment-table.ts';
import { pageOf } from './parts.ts';

export type { AssignmentStats } from '../../projections/assignments/assignment-queries.ts';

export const Assignment = ASSIGNMENTS.schema.meta({
  id: 'Assignment',
  description: 'A job and the node it is assigned to.',
});
export type Assignment = z.output<typeof Assignment>;

export const AssignmentPage = pageOf(Assignment).meta({
  id: 'AssignmentPage',
  description: 'A page of assignments.',
});
export type AssignmentPage = z.output<typeof AssignmentPage>;
