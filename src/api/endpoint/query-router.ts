/**
 * Reads by their path, for who asks without a request of HTTP: the endpoints that answer from memory, behind the router
 * that fastify has, too. So the same path with the same query means the same, wherever it is asked.
 */
import createRouter from 'find-my-way';
import { problem } from '../wire/problem.ts';
import {
  type Endpoint,
  type Incoming,
  PARAM_LENGTH_MAX,
  refusal,
  type Reply,
  routePattern,
  type Serving,
  unescaped,
} from './endpoint.ts';
import type { Query } from './query.ts';

/** Waits until what a path asks for may be answered, or its caller is gone. @returns the answer, of the moment in which it is called */
export type AskPath = (path: string, gone: AbortSignal) => Promise<() => Reply>;

const GET = 'GET';

/** A request that says nothing but what it asks for. */
const BARE = {
  method: GET,
  headers: {},
  body: undefined,
} satisfies Partial<Incoming>;

export function queryRouter(endpoints: readonly Endpoint[], serving: Serving): AskPath {
  const router = createRouter({
    maxParamLength: PARAM_LENGTH_MAX,
    onBadUrl: () => undefined,
    onMaxParamLength: () => undefined,
  });
  for (const query of endpoints.filter(isQuery))
    router.on(GET, routePattern(query.path), () => undefined, query);
  return async (path, gone) => {
    const found = router.find(GET, path);
    if (found === null)
      return () =>
        refusal(
          problem(
            'not-found',
            `nothing is read from memory at ${path}; check the path, or read it over HTTP`,
          ),
        );
    const { params, searchParams: query } = found;
    // Found, but none of ours: this is how the router says that a path is not valid, or a part of it too long.
    if (found.store === null) return () => refusal(UNREADABLE);
    return (found.store as Query).fresh(serving, {
      path,
      params: unescaped(params),
      query,
      ...BARE,
      gone: () => gone,
    });
  };
}

const UNREADABLE = problem(
  'validation-failed',
  'the path is not valid, or a part of it is too long; percent-encode each part, and keep it within 512 characters',
);

function isQuery(endpoint: Endpoint): endpoint is Query {
  return 'fresh' in endpoint;
}
