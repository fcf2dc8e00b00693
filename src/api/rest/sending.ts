/** How a reply leaves: with the headers every reply has, and problems naming the request they answer. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { ServedNode } from '../served-node.ts';
import { PROBLEM_TYPE, type Problem } from '../wire/problem.ts';
import type { Reply } from './endpoint.ts';
import { historyHeader } from '../history.ts';

/** The path of a request, without its query. */
export function pathOf({ url }: FastifyRequest): string {
  const [path] = url.split('?', 1);
  return path as string;
}

type Content = Extract<Reply, { readonly kind: 'content' }>;

export function send(node: ServedNode, reply: Reply, to: FastifyReply): FastifyReply {
  const { status, headers, body } = answerAt(pathOf(to.request), reply, node);
  return to.code(status).headers(headers).send(body);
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
