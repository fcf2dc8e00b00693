/**
 * HTTP endpoints for charts and for the timeline of machines. They read what the node has derived from its log, and
 * take `until` where reads of tables take `at_time`.
 */
import { z } from 'zod';
import type { Milliseconds } from '../../base/time.ts';
import { timestampOf } from '../../log/format/frame.ts';
import { readCounts, TimelineReader } from '../../projections/history/activity-queries.ts';
import { IDENTIFIER } from '../../projections/state-machine/fields.ts';
import { NODES } from '../../projections/nodes/node-table.ts';
import { isMachine } from '../../projections/why/fleet-alerts.ts';
import type { Group } from '../../protocols/group/group.ts';
import { pageAfter, withFields } from '../endpoint/computed-list.ts';
import {
  type Endpoint,
  ok,
  refusal,
  type Reply,
  type RequestContext,
} from '../endpoint/endpoint.ts';
import { list, LIST } from '../endpoint/list.ts';
import { longQuery } from '../endpoint/query.ts';
import { PAST_TIME, type PastTime, resolveTime, TIME_FORMS } from '../endpoint/time-field.ts';
import { ActivitySteps, Timeline } from '../responses/overview.ts';
import { validationProblem } from '../wire/problem.ts';

const HOUR: Milliseconds = 3_600_000;
/** The log is read about once a second. An entry that is unread for longer than this shows a backlog. */
const LAG_MS_MAX: Milliseconds = 5_000;
/** The machines of one page, whatever the limit. Each may have hundreds of attempts or steps. */
const ROWS_MAX = 100;

const WINDOW = {
  since: PAST_TIME.optional().describe(
    `The start of the window: ${TIME_FORMS}. A duration counts back from \`until\`. Default: 1h.`,
  ),
  until: PAST_TIME.optional().describe('The end of the window, in the same forms. Default: now.'),
};

interface Asked {
  readonly serving: RequestContext;
  readonly group: Group;
  readonly query: { readonly since?: PastTime | undefined; readonly until?: PastTime | undefined };
}

type Window = Pick<Timeline, 'since' | 'until' | 'known_since' | 'is_catching_up'>;

const EMPTY_WINDOW = validationProblem([
  {
    pointer: '/query/since',
    code: 'contradiction',
    detail: 'the window is empty; send a time before `until`, and before now',
  },
]);

/** Returns the time of the oldest entry that the activity lacks, or infinity if it lacks none. */
async function unreadSince({ serving, group: { history } }: Asked): Promise<Milliseconds> {
  const next = Math.max(serving.node.activity().position.index + 1, history.stored.first);
  const entry = await history.entry(next);
  return entry === undefined ? Infinity : timestampOf(entry.frame);
}

async function windowOf(asked: Asked): Promise<Window> {
  const { since = { ago: HOUR }, until = { ago: 0 } } = asked.query;
  const now = asked.group.now();
  const end = Math.min(resolveTime(until, now), now);
  const unread = await unreadSince(asked);
  const { position } = asked.serving.node.activity();
  return {
    since: Math.max(0, Math.floor(resolveTime(since, end))),
    until: Math.ceil(end),
    known_since: position.index === 0 ? null : position.since,
    is_catching_up: unread <= Math.min(end, now - LAG_MS_MAX),
  };
}

async function inWindow(asked: Asked, reply: (window: Window) => Reply): Promise<Reply> {
  const window = await windowOf(asked);
  return window.since < window.until ? reply(window) : refusal(EMPTY_WINDOW);
}

const COUNTS = longQuery({
  path: '/v1/activity',
  operation: 'getActivity',
  summary: 'Count waiting, running, completed and failed items and used GPUs over time.',
  response: ActivitySteps,
  query: { ...WINDOW, queue: IDENTIFIER.optional().describe('Only the items of this queue.') },
  consistency: 'local',
  reply: (asked) =>
    inWindow(asked, (window) => {
      const activity = asked.serving.node.activity();
      const { step, rows } = readCounts(activity, window, asked.query.queue);
      const known = rows.filter(
        ({ at }) => !window.is_catching_up || at + step <= activity.position.at,
      );
      const steps = known.map(({ name: _name, gpu_milli, ...row }) => ({
        ...row,
        gpus: gpu_milli / 1000,
      }));
      return ok({ ...window, step_ms: step, steps } satisfies ActivitySteps);
    }),
});

const TIMELINE = longQuery({
  path: '/v1/timeline',
  operation: 'getTimeline',
  summary:
    'List the attempts of each machine in a window of time, with deaths and changes of leader.',
  response: Timeline,
  query: {
    ...WINDOW,
    ...LIST,
    prefix: z.string().max(255).default('').describe('Only machines whose names begin with this.'),
  },
  consistency: 'local',
  reply: (asked) =>
    inWindow(asked, (window) => {
      const { serving, group, query } = asked;
      const reader = new TimelineReader(serving.node.activity(), window);
      const idle = [...group.machine.tables.of(NODES).select('by_state', ['alive'])]
        .filter((row) => isMachine(row) && row.state_since <= window.until)
        .map(({ node_id }) => node_id);
      const names = [...new Set([...reader.machines(), ...idle])]
        .filter((name) => name.startsWith(query.prefix))
        .sort();
      const page = list({ ...query, limit: Math.min(query.limit, ROWS_MAX) }, (request) => {
        const { rows, next } = pageAfter(names, (name) => name, request);
        return { rows: reader.rowsOf(rows), next };
      });
      return withFields(page, { ...window, leaders: reader.leaders });
    }),
});

export const ACTIVITY: readonly Endpoint[] = [COUNTS, TIMELINE];
