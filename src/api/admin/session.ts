/** The `/v1/session` endpoints, which identify the caller and sign a browser in and out. */
import type { IncomingHttpHeaders } from 'node:http';
import { z } from 'zod';
import {
  type Endpoint,
  type EndpointRequest,
  ok,
  refusal,
  type Reply,
  type RequestContext,
} from '../endpoint/endpoint.ts';
import { readBody, combineParts } from '../endpoint/request.ts';
import type { Access, AccessRequest } from '../access/access.ts';
import type { Caller } from '../access/roles.ts';
import { ROLE } from '../access/tokens.ts';

const PATH = '/v1/session';

const SIGN_IN = z.strictObject({
  token: z
    .string()
    .optional()
    .describe('If left out, the token of the Authorization header is used.'),
});

const SESSION = z.object({
  actor: z.string().nullable().describe('The actor of the token; null: no token was sent.'),
  role: ROLE.nullable().describe(
    'The role of the caller; null: the caller sent no token, or the token of a machine.',
  ),
  node: z.string().optional().describe('The machine that the token is confined to.'),
  required: z.boolean().describe('Whether this node requires tokens.'),
});

function sessionOf({ required }: Access, { actor, role, node }: Caller): object {
  return { actor, role, node, required };
}

function show({ access }: RequestContext, incoming: EndpointRequest): Reply {
  const found = access.identify(accessRequestOf(incoming));
  return found.kind === 'refused'
    ? refusal(found.problem)
    : ok(sessionOf(access, found.caller), UNCACHED);
}

function begin({ access }: RequestContext, incoming: EndpointRequest): Reply {
  const request = combineParts({ body: readBody(SIGN_IN, incoming.body) });
  if (request.kind === 'problem') return refusal(request.problem);
  const { token = tokenIn(incoming) } = request.values.body;
  const found = access.signIn(token, accessRequestOf(incoming));
  if (found.kind === 'refused') return refusal(found.problem);
  return ok(sessionOf(access, found.caller), { ...UNCACHED, ...cookieHeader(found.cookie) });
}

function end({ access }: RequestContext, incoming: EndpointRequest): Reply {
  const { address, headers } = accessRequestOf(incoming);
  const cookie = access.signOut({ address, headers });
  const { host, origin } = headers;
  // Identify the caller again without credentials, to report its state after signing out.
  const left = access.identify({ address, headers: { host, origin } });
  if (left.kind === 'refused') return refusal(left.problem);
  return ok(sessionOf(access, left.caller), { ...UNCACHED, ...cookieHeader(cookie) });
}

const UNCACHED = { 'cache-control': 'no-store' } as const;

function cookieHeader(cookie: string | undefined): Readonly<Record<string, string>> {
  return cookie === undefined ? {} : { 'set-cookie': cookie };
}

function tokenIn({ headers }: EndpointRequest): string {
  const { authorization = '' } = headers as IncomingHttpHeaders;
  return authorization.replace(/^Bearer +/i, '');
}

function accessRequestOf({ headers, address = '' }: EndpointRequest): AccessRequest {
  return { headers, address };
}

export const SESSION_ENDPOINTS: readonly Endpoint[] = [
  {
    method: 'GET',
    path: PATH,
    summary: 'Get the actor and the role of the caller.',
    role: null,
    response: SESSION,
    problems: ['unauthenticated', 'forbidden', 'rate-limited'],
    reply: show,
  },
  {
    method: 'POST',
    path: PATH,
    summary: 'Sign a browser in: exchange a token for a cookie.',
    role: null,
    body: SIGN_IN,
    response: SESSION,
    problems: ['unauthenticated', 'forbidden', 'rate-limited'],
    reply: begin,
  },
  {
    method: 'DELETE',
    path: PATH,
    summary: 'Sign a browser out.',
    role: null,
    response: SESSION,
    problems: ['forbidden'],
    reply: end,
  },
];
