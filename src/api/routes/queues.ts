/** HTTP endpoints that read, configure, pause, resume and purge queues. */
import { QueuePage, WorkPurged } from '../responses/work.ts';
import { listQueues, Queue, queueView } from '../../projections/work-queue/queries.ts';
import { type Endpoint, ok } from '../endpoint/endpoint.ts';
import { withStrictChecks } from '../endpoint/strict-request.ts';
import { list, LIST } from '../endpoint/list.ts';
import { notFound, query } from '../endpoint/query.ts';
import { command } from '../endpoint/write.ts';
import { QUEUE_NAME } from '../../projections/work-queue/items/work-item.ts';

const ENDPOINTS: readonly Endpoint[] = [
  query({
    path: '/v1/queues',
    operation: 'listQueues',
    summary: 'List the queues with their limits and contents.',
    response: QueuePage,
    query: LIST,
    consistency: 'local',
    reply: ({ group, query: asked }) =>
      list(asked, (page) => listQueues(group.machine.tables, page)),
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
