/** The projections of every group other than `main`. */
import { dcJobs } from '../dc-jobs/dc-jobs.ts';
import { releaseNodeClaims } from './release-claims.ts';
import { jobsWithParts } from '../dc-jobs/jobs-with-parts.ts';
import { locks } from '../locks/locks.ts';
import { histories } from '../state-machine/histories.ts';
import type { Projection } from '../state-machine/projection.ts';
import { rules } from '../state-machine/rules.ts';
import { sessions } from '../state-machine/sessions.ts';
import { stats } from '../stats/stats.ts';
import { following } from './following.ts';
import { seal } from './seal.ts';

const jobs = jobsWithParts();

/**
 * Job groups and gate groups both accept gate and manager commands, because the claims and the fence of a job involve
 * both.
 */
export const COMMON_GROUP_PROJECTIONS = [
  rules,
  sessions,
  locks,
  seal,
  histories,
  { ...jobs, commands: { ...jobs.commands, release_node_claims: releaseNodeClaims } },
  dcJobs,
  stats,
  following,
] as const satisfies readonly Projection[];
