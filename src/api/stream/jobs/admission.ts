/** Checks a request for `group=job/*`, and creates its subscription. */
import { tokenOffset } from '../../../projections/state-machine/histories.ts';
import { unknownGroup } from '../../endpoint/query.ts';
import type { AppliedIndexWaiter } from '../../state/applied-index.ts';
import type { ServedNode } from '../../state/served-node.ts';
import { type Problem, validationProblem } from '../../wire/problem.ts';
import { catchUpToCursor } from '../entries/cursor-wait.ts';
import type { Filter } from '../entries/filter.ts';
import type { HandleFactory } from '../entries/null-subscription.ts';
import type { JobsPosition } from '../wire/job-frames.ts';
import { ALL_JOBS, checkAllHosted } from './job-groups.ts';
import { JobsSubscription } from './jobs-subscription.ts';

interface Start {
  readonly group: string;
  readonly after: number | 'head' | 'none' | 'position';
  readonly history?: string | undefined;
}

const JOBS_STARTS: ReadonlySet<Start['after']> = new Set(['head', 'position', 0]);

/** Returns a problem if the start of a stream does not suit its group, or this node cannot follow all job groups. */
export function checkStart(node: ServedNode, start: Start): Problem | undefined {
  if (start.group === ALL_JOBS) return checkJobsStart(start) ?? checkHost(node);
  return start.after === 'position'
    ? invalid('after', `position is for group=${ALL_JOBS}; send a whole number, head or none`)
    : undefined;
}

function checkHost(node: ServedNode): Problem | undefined {
  return node.hosting === undefined ? unknownGroup(ALL_JOBS) : checkAllHosted(node);
}

function checkJobsStart({ after, history }: Start): Problem | undefined {
  if (!JOBS_STARTS.has(after))
    return invalid('after', 'each job group has its own indexes; send head, 0 or position');
  return history === undefined
    ? undefined
    : invalid('history', 'the position of all job groups includes the history; leave it out');
}

function invalid(parameter: string, detail: string): Problem {
  return validationProblem([{ pointer: `/query/${parameter}`, code: 'custom', detail }]);
}

interface JobsRequest {
  readonly node: ServedNode;
  /** The waiter of `main`. */
  readonly applied: AppliedIndexWaiter;
  readonly after: Start['after'];
  readonly filter: Filter;
}

/** @param request must have passed `checkStart` */
export function followAllJobs({ node, applied, after, filter }: JobsRequest): HandleFactory {
  const { main, clock } = node;
  const catchUp = ({ history, newest, ...indexes }: JobsPosition): Promise<Problem | undefined> => {
    const token = Object.keys(indexes).reduce((most, key) => Math.max(most, Number(key)), newest);
    const index = Math.max(0, token - tokenOffset(main.machine.tables));
    return catchUpToCursor({ group: main, clock, applied }, { index, history });
  };
  const hosting = node.hosting as NonNullable<ServedNode['hosting']>;
  const start = after as 'head' | 'position' | 0;
  return (client) =>
    new JobsSubscription({ ...client, node, hosting, filter, catchUp, after: start });
}
