/** HTTP endpoints that read, configure, pause, resume and purge queues. */
import { QueuePage, WorkPurged } from '../responses/work.ts';
import { listQueues, Queue, queueView } from '../../projections/work-queue/queries.ts';
import { type Endpoint, ok } from '../endpoint/endpoint.ts';
import { withStrictChecks } from '../endpoint/strict-request.ts';
import { listQuery } from '../endpoint/list-query.ts';
import { dependsOn, rowsOf, viewSource } from '../endpoint/list-source.ts';
import { notFound, query } from '../endpoint/query.ts';
import { command } from '../endpoint/write.ts';
import { QUEUE_NAME } from '../../projections/work-queue/items/work-item.ts';
import { QUEUES as QUEUE_TABLE } from '../../projections/work-queue/items/queues.ts';
import { queueStatusLabel, WORK } from '../../projections/work-queue/items/work-table.ts';

const QUEUE_ROWS = viewSource(
  [
    rowsOf(QUEUE_TABLE),
    dependsOn(
      WORK,
      ({ queue }) => [queue],
      ({ queue, status }) => queueStatusLabel(queue, status),
    ),
  ],
  ({ tables }, queue) => queueView(tables, queue),
);

const ENDPOINTS: readonly Endpoint[] = [
  listQuery({
    path: '/v1/queues',
    operation: 'listQueues',
    summary: 'List the queues with their limits and contents.',
    response: QueuePage,
    filters: {},
    page: ({ tables }, _filter, request) => listQueues(tables, request),
    key: (view) => view.queue,
    source: QUEUE_ROWS,
  }),
  query({
    path: '/v1/queues/{queue}',
    operation: 'getQueue',
    summary: 'Get a queue.',
    response: Queue,
    params: { queue: QUEUE_NAME },
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: ({ group, params }) => {
      const view = queueView(group.machine.tables, params.queue);
      // The ETag covers only the settings. The contents change independently, so this endpoint never returns 304.
      return view === undefined
        ? notFound(`queue ${params.queue}`)
        : ok(view, { etag: `"${view.changed_index}"` });
    },
  }),
  {
    ...command({ method: 'PUT', path: '/v1/queues/{queue}', type: 'set_queue' }),
    operation: 'setQueue',
  },
  {
    ...command({ method: 'POST', path: '/v1/queues/{queue}/pause', type: 'pause_queue' }),
    operation: 'pauseQueue',
  },
  {
    ...command({ method: 'POST', path: '/v1/queues/{queue}/resume', type: 'resume_queue' }),
    operation: 'resumeQueue',
  },
  {
    ...command({ method: 'POST', path: '/v1/queues/{queue}/purge', type: 'purge_work' }),
    operation: 'purgeQueue',
    response: WorkPurged,
  },
];

export const QUEUES = ENDPOINTS.map(withStrictChecks);
