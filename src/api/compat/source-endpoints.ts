/**
 * The routes of the source systems, for scripts that use them. This table is what is served, described in
 * OpenAPI and listed in docs/source-endpoints.md; a test makes the request of each row.
 */
import { JOB_ROUTES } from './job-routes.ts';
import { LOCK_ROUTES } from './lock-routes.ts';
import { NODE_ROUTES } from './node-routes.ts';
import type { SourceRoute } from './source-route.ts';
import { SWIM_ROUTES } from './swim-routes.ts';
import { TROUBLE_ROUTES } from './trouble-routes.ts';
import { WORK_READS } from './work-reads.ts';
import { WORK_WRITES } from './work-writes.ts';

export const SOURCE_ENDPOINTS: readonly SourceRoute[] = [
  ...WORK_WRITES,
  ...WORK_READS,
  ...LOCK_ROUTES,
  ...JOB_ROUTES,
  ...NODE_ROUTES,
  ...SWIM_ROUTES,
  ...TROUBLE_ROUTES,
];
