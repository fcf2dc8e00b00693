/** How a reply leaves: with the headers every reply has, and problems naming the request they answer. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { type ByteBudget, inMib } from '../../base/byte-budget.ts';
import type { ServedNode } from '../state/served-node.ts';
import { LONG_LENGTH, offHeap } from '../wire/off-heap.ts';
import { type Problem, problem, PROBLEM_TYPE } from '../wire/problem.ts';
import { type Body, type Incoming, refusal, type Reply, unescaped } from './endpoint.ts';
import { historyHeader } from '../wire/history.ts';
import type { Caller } from '../access/roles.ts';

/** The path of a request, without its query. */
export function pathOf({ url }: FastifyRequest): string {
  const [path] = url.split('?', 1);
  return path as string;
}

type Content = Extract<Reply, { readonly kind: 'content' }>;

export function send(node: ServedNode, reply: Reply, to: FastifyReply): FastifyReply {
  const { status, headers, body } = answerAt(pathOf(to.request), reply, node);
  if (body.length < LONG_LENGTH) return to.code(status).headers(headers).send(body);
  const { answers } = node.main.memory;
  // The answer to a write is owed; a read can be asked again.
  const refused = to.request.method === 'GET' ? refusalOfRead(body.length, answers) : undefined;
  if (refused !== undefined) return send(node, refusal(refused), to);
  const bytes = offHeap(body);
  count(bytes.length, answers, to);
  return to.code(status).headers(headers).send(bytes);
}

/** Until the client has taken it, or is gone. An answer behind another on its connection gets no `close` of its own then. */
function count(bytes: number, answers: ByteBudget, { raw, request }: FastifyReply): void {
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

/** A reply as it leaves. It says from which state of `main` it was answered, and who leads. */
export function answerAt(path: string, reply: Reply, { main, nodeId }: ServedNode): Content {
  const { term, leader_id = '' } = main.status();
  const { status, headers, body } = rendered(reply, path);
  const common = {
    'quorate-index': String(main.machine.position.index),
    'quorate-term': String(term),
    'quorate-leader': leader_id,
    'quorate-node': nodeId,
    ...historyHeader(main),
  };
  // A read knows better which state it was answered from.
  return { kind: 'content', status, headers: Object.assign(common, headers), body };
}

/** A problem becomes content that names the request it answers. */
function rendered(reply: Reply, instance: string): Content {
  if (reply.kind === 'content') return reply;
  const found = { ...reply.problem, instance };
  const headers = {
    'content-type': PROBLEM_TYPE,
    ...retryAfter(reply.problem),
    ...challenge(reply.problem),
    ...reply.headers,
  };
  return { kind: 'content', status: found.status, headers, body: JSON.stringify(found) };
}

/** RFC 9110 asks for it with every 401. */
function challenge({ code }: Problem): Readonly<Record<string, string>> {
  return code === 'unauthenticated' ? { 'www-authenticate': 'Bearer realm="quorate"' } : {};
}

function retryAfter({ retry_after_seconds: wait }: Problem): Readonly<Record<string, string>> {
  return wait === undefined ? {} : { 'retry-after': String(wait) };
}

/* Long answers to reads are refused, over HTTP and on websockets, while the clients of a node leave too much untaken. */

/** Metrics and status must get through while other clients hold the node up. */
const ALWAYS_SENT_LENGTH = 256 * 1024;

/** @returns undefined if an answer of this length may be sent */
export function refusalOfRead(length: number, { isFull, limit }: ByteBudget): Problem | undefined {
  if (length <= ALWAYS_SENT_LENGTH || !isFull) return undefined;
  return problem(
    'backpressure',
    `the answers that clients of this node have not taken yet have reached their limit of ${inMib(limit)}; try again later, or ask another node`,
    { limit_bytes: limit },
  );
}

/* A request of fastify as endpoints see it: what they do not ask for is not looked up. */

export interface Exchange {
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
}

export class Received implements Incoming {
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
    return unescaped(this.#exchange.request.params);
  }

  get query(): unknown {
    return this.#exchange.request.query;
  }

  get headers(): Incoming['headers'] {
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
