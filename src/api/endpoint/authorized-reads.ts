/** Returns the read handler for a websocket client. Each read is authorized against the client's role. */
import type { Role } from '../../projections/machine/projection.ts';
import { type Endpoint, refusal, type ServerContext } from './endpoint.ts';
import type { Query } from './query.ts';
import { type ReadHandler, createQueryRouter } from './query-router.ts';
import { authorize } from '../access/access.ts';
import type { Caller } from '../access/roles.ts';

export type ReadHandlerFactory = (caller: Caller) => ReadHandler;

/** Creates one router per role, on first use. */
export function createAuthorizedReads(
  endpoints: readonly Endpoint[],
  shared: ServerContext,
): ReadHandlerFactory {
  const routers = new Map<Role | null, ReadHandler>();
  return ({ role }) => {
    const known = routers.get(role);
    if (known !== undefined) return known;
    // All clients with this role share the router, so its errors must not name a specific actor.
    const caller = { actor: 'this client', role };
    const made = createQueryRouter(
      endpoints.map((endpoint) => authorizeEndpoint(endpoint, caller)),
      { caller, ...shared },
    );
    routers.set(role, made);
    return made;
  };
}

function authorizeEndpoint(endpoint: Endpoint, caller: Caller): Endpoint {
  const obstacle = endpoint.role === null ? undefined : authorize(caller, endpoint.role);
  if (obstacle === undefined || !('fresh' in endpoint)) return endpoint;
  const refused: Query = { ...endpoint, fresh: async () => () => refusal(obstacle) };
  return refused;
}
