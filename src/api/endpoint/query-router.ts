/**
 * Routes reads that do not arrive over HTTP to the endpoints that are served from memory. It uses the same router
 * library as Fastify, so a path and query have the same meaning on every transport.
 */
import createRouter from 'find-my-way';
import { checkAudience } from '../access/access.ts';
import { problem } from '../wire/problem.ts';
import {
  type Endpoint,
  type EndpointRequest,
  PARAM_LENGTH_MAX,
  refusal,
  type Reply,
  routePattern,
  type RequestContext,
  unescapeParams,
} from './endpoint.ts';
import { isQuery, type Query } from './query.ts';

/**
 * Waits until the read may be served or the caller disconnects.
 * @returns a function that builds the reply from the state at the time it is called
 */
export type ReadHandler = (path: string, gone: AbortSignal) => Promise<() => Reply>;

const GET = 'GET';

/** The fields of a GET request without headers or body. */
const BARE = {
  method: GET,
  headers: {},
  body: undefined,
} satisfies Partial<EndpointRequest>;

/** Builds one router for all clients. Each read is authorized against the caller in `serving`. */
export function createQueryRouter(
  endpoints: readonly Endpoint[],
): (serving: RequestContext) => ReadHandler {
  const router = createRouter({
    maxParamLength: PARAM_LENGTH_MAX,
    onBadUrl: () => undefined,
    onMaxParamLength: () => undefined,
  });
  for (const query of endpoints.filter(isQuery))
    router.on(GET, routePattern(query.path), () => undefined, query);
  return (serving) => async (path, gone) => {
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
    // The router returns a match with a null store if the path is invalid or a segment is too long.
    if (found.store === null) return () => refusal(UNREADABLE);
    const endpoint = found.store as Query;
    const obstacle = checkAudience(serving.caller, endpoint);
    if (obstacle !== undefined) return () => refusal(obstacle);
    return endpoint.fresh(serving, {
      path,
      params: unescapeParams(params),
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
