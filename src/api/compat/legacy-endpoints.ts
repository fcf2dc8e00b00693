/**
 * The routes of the legacy API, which keep scripts for the Python systems that Quorate replaces working. This table
 * drives routing and OpenAPI, and docs/source-endpoints.md lists it. A contract test sends a request to each route.
 */
import { JOB_ROUTES } from './job-routes.ts';
import { LOCK_ROUTES } from './lock-routes.ts';
import { NODE_ROUTES } from './node-routes.ts';
import type { LegacyRoute } from './legacy-route.ts';
import { SWIM_ROUTES } from './swim-routes.ts';
import { TROUBLESHOOTING_ROUTES } from './troubleshooting-routes.ts';
import { WORK_READS } from './work-reads.ts';
import { WORK_WRITES } from './work-writes.ts';

export const LEGACY_ENDPOINTS: readonly LegacyRoute[] = [
  ...WORK_WRITES,
  ...WORK_READS,
  ...LOCK_ROUTES,
  ...JOB_ROUTES,
  ...NODE_ROUTES,
  ...SWIM_ROUTES,
  ...TROUBLESHOOTING_ROUTES,
];
