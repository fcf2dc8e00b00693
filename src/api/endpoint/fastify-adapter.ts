/**
 * Adapts Fastify requests and replies to endpoints. Adds the common headers to every reply, serializes problems, and
 * limits the memory held by unsent responses.
 */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { type ByteBudget, formatMib } from '../../base/byte-budget.ts';
import type { ServedNode } from '../state/served-node.ts';
import { adviseFor } from '../wire/lost-majority.ts';
import { LONG_LENGTH, offHeap } from '../wire/off-heap.ts';
import { type Problem, problem, PROBLEM_TYPE } from '../wire/problem.ts';
import {
  type Body,
  type EndpointRequest,
  refusal,
  type Reply,
  unescapeParams,
} from './endpoint.ts';
import { historyHeader } from '../wire/history.ts';
import type { Caller } from '../access/roles.ts';

/** Returns the path of a request without its query string. */
export function pathOf({ url }: FastifyRequest): string {
  const [path] = url.split('?', 1);
  return path as string;
}

type Content = Extract<Reply, { readonly kind: 'content' }>;

export function send(node: ServedNode, reply: Reply, to: FastifyReply): FastifyReply {
  const { status, headers, body } = renderReply(pathOf(to.request), reply, node);
  if (body.length < LONG_LENGTH) return to.code(status).headers(headers).send(body);
  const { answers } = node.main.memory;
  // Only reads are rejected under memory pressure. A read can be retried, but a write's result must be delivered.
  const refused = to.request.method === 'GET' ? checkReadBudget(body.length, answers) : undefined;
  if (refused !== undefined) return send(node, refusal(refused), to);
  const bytes = offHeap(body);
  chargeUntilSent(bytes.length, answers, to);
  return to.code(status).headers(headers).send(bytes);
}

/**
 * Charges a response to the budget until it is sent or the socket closes. A pipelined response that is queued behind
 * another emits no `close` event when the socket closes, so the socket is watched too.
 */
function chargeUntilSent(bytes: number, answers: ByteBudget, { raw, request }: FastifyReply): void {
  const { socket } = request.raw;
  if (socket.destroyed) return;
  const release = (): void => {
    raw.off('close', release);
    socket.off('close', release);
    answers.release(bytes);
  };
  answers.take(bytes);
  raw.once('close', release);
  socket.setMaxListeners(0).once('close', release);
}

/** Renders a reply and adds the common headers, which identify the position of `main` and its leader. */
export function renderReply(path: string, reply: Reply, { main, nodeId }: ServedNode): Content {
  const { engine, term, leader_id = '' } = main.status();
  const { status, headers, body } = renderProblem(reply, path, engine);
  const common = {
    'quorate-index': String(main.machine.position.index),
    'quorate-term': String(term),
    'quorate-leader': leader_id,
    'quorate-node': nodeId,
    ...historyHeader(main),
  };
  // The reply's own headers take precedence, because a read sets the exact index that it was served from.
  return { kind: 'content', status, headers: Object.assign(common, headers), body };
}

/** Serializes a problem with the request path as its `instance`. Returns other replies unchanged. */
function renderProblem(reply: Reply, instance: string, engine: string): Content {
  if (reply.kind === 'content') return reply;
  const found = { ...adviseFor(engine, reply.problem), instance };
  const headers = {
    'content-type': PROBLEM_TYPE,
    ...retryAfter(reply.problem),
    ...challenge(reply.problem),
    ...reply.headers,
  };
  return { kind: 'content', status: found.status, headers, body: JSON.stringify(found) };
}

/** Returns the WWW-Authenticate header, which RFC 9110 requires on every 401. */
function challenge({ code }: Problem): Readonly<Record<string, string>> {
  return code === 'unauthenticated' ? { 'www-authenticate': 'Bearer realm="quorate"' } : {};
}

function retryAfter({ retry_after_seconds: wait }: Problem): Readonly<Record<string, string>> {
  return wait === undefined ? {} : { 'retry-after': String(wait) };
}

// Large read responses are rejected, over HTTP and websockets, while the node's budget for unsent data is exhausted.

/** Responses up to this length are always sent, so that metrics and status stay available under backpressure. */
const ALWAYS_SENT_LENGTH = 256 * 1024;

/** Returns a backpressure problem, or undefined if a response of this length may be sent. */
export function checkReadBudget(
  length: number,
  { isFull, limit }: ByteBudget,
): Problem | undefined {
  if (length <= ALWAYS_SENT_LENGTH || !isFull) return undefined;
  return problem(
    'backpressure',
    `the answers that clients of this node have not taken yet have reached their limit of ${formatMib(limit)}; try again later, or ask another node`,
    { limit_bytes: limit },
  );
}

// `FastifyEndpointRequest` adapts the request of an exchange for endpoints, and reads each property lazily.

export interface Exchange {
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
}

export class FastifyEndpointRequest implements EndpointRequest {
  readonly #exchange: Exchange;

  constructor(exchange: Exchange) {
    this.#exchange = exchange;
  }

  get method(): string {
    return this.#exchange.request.method;
  }

  get path(): string {
    return pathOf(this.#exchange.request);
  }

  get params(): unknown {
    return unescapeParams(this.#exchange.request.params);
  }

  get query(): unknown {
    return this.#exchange.request.query;
  }

  get headers(): EndpointRequest['headers'] {
    return this.#exchange.request.headers;
  }

  get body(): Body | undefined {
    return this.#exchange.request.body as Body | undefined;
  }

  get caller(): Caller {
    return this.#exchange.request.caller;
  }

  get address(): string {
    return this.#exchange.request.ip;
  }

  gone(): AbortSignal {
    const controller = new AbortController();
    const { raw } = this.#exchange.reply;
    if (raw.destroyed) controller.abort();
    else raw.once('close', () => controller.abort());
    return controller.signal;
  }
}
