/** The routes over which a worker reports progress and serves output. None of them writes to the log. */
import { z } from 'zod';
import { IDENTIFIER } from '../../projections/state-machine/fields.ts';
import { isGranted, WORK } from '../../projections/work-queue/items/work-table.ts';
import {
  type Endpoint,
  type EndpointRequest,
  ok,
  refusal,
  type Reply,
  type RequestContext,
} from '../endpoint/endpoint.ts';
import { WAIT_MS_MAX } from '../endpoint/fields.ts';
import { combineParts, readBody, readPart } from '../endpoint/request.ts';
import {
  OUTPUT_ANSWER,
  OutputRequests,
  PROGRESS_REPORTS,
  ProgressHeard,
  type ProgressReport,
  REQUEST_ID,
} from '../responses/output.ts';
import { problem } from '../wire/problem.ts';
import { OWN_NAME } from '../endpoint/machine-limits.ts';

const PARAMS = z.object({ node_id: IDENTIFIER.describe('The machine of the worker.') });

interface MachineCall<Body> {
  readonly serving: RequestContext;
  readonly incoming: EndpointRequest;
  readonly machine: string;
  readonly body: Body;
}

/** Defines a POST below `/v1/nodes/{node_id}`. The token of a machine may use only its own name. */
function machineCall<Body extends z.ZodType>(
  spec: Pick<Endpoint, 'path' | 'operation' | 'summary' | 'response' | 'problems'> & { body: Body },
  serve: (call: MachineCall<z.output<Body>>) => Reply | Promise<Reply>,
): Endpoint {
  return {
    ...spec,
    method: 'POST',
    role: 'worker',
    machines: OWN_NAME,
    params: PARAMS,
    reply: (serving, incoming) => {
      const request = combineParts({
        params: readPart('params', PARAMS, incoming),
        body: readBody(spec.body, incoming.body),
      });
      if (request.kind === 'problem') return refusal(request.problem);
      const { params, body } = request.values;
      return serve({ serving, incoming, machine: params.node_id, body });
    },
  };
}

function isHeldBy({ node }: RequestContext, machine: string, report: ProgressReport): boolean {
  const row = node.main.machine.tables.of(WORK).get(report.work_id);
  if (row === undefined || !isGranted(row)) return false;
  return row.claimed_by === machine && row.token === report.token;
}

const PROGRESS = machineCall(
  {
    path: '/v1/nodes/{node_id}/progress',
    operation: 'reportProgress',
    summary:
      'Report the progress of the items that a machine holds. Nodes keep it in memory, so repeat it every 10 seconds.',
    body: PROGRESS_REPORTS,
    response: ProgressHeard,
  },
  ({ serving, machine, body: { items } }) => {
    const ignored: string[] = [];
    for (const report of items)
      if (isHeldBy(serving, machine, report)) serving.live.report(report);
      else ignored.push(report.work_id);
    return ok({ ignored } satisfies ProgressHeard);
  },
);

const TOO_MANY_WORKERS = problem(
  'backpressure',
  'too many workers wait at this node; connect this one to another node',
);

const POLL = machineCall(
  {
    path: '/v1/nodes/{node_id}/output/poll',
    operation: 'pollOutputRequests',
    summary: 'Wait for requests for the output that a worker keeps. `quorate worker` calls this.',
    body: z.strictObject({
      process: IDENTIFIER.describe('Tells apart the workers of one machine.'),
      wait_seconds: z
        .int()
        .min(0)
        .max(WAIT_MS_MAX / 1000)
        .default(0)
        .describe('The longest time to wait for a request.'),
    }),
    response: OutputRequests,
    problems: ['backpressure'],
  },
  async ({ serving, incoming, machine, body: { process, wait_seconds } }) => {
    const poll = { machine, process, within: wait_seconds * 1000, signal: incoming.gone() };
    const requests = await serving.live.mailboxes.poll(poll);
    return requests === undefined ? refusal(TOO_MANY_WORKERS) : ok({ requests });
  },
);

const ANSWER = machineCall(
  {
    path: '/v1/nodes/{node_id}/output/answer',
    operation: 'answerOutputRequest',
    summary: 'Answer a request for output. `quorate worker` calls this.',
    body: OUTPUT_ANSWER.extend({ id: REQUEST_ID }),
    response: z
      .object({})
      .meta({ id: 'OutputHeard', description: 'The node received the answer.' }),
  },
  ({ serving, machine, body: { id, ...answer } }) => {
    serving.live.answer(machine, id, answer);
    return ok({});
  },
);

export const WORKER_REPORTS: readonly Endpoint[] = [PROGRESS, POLL, ANSWER];
