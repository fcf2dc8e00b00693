/** Returns the read handler for a websocket client. Each read is authorized against the client's role. */
import type { Role } from '../../projections/machine/projection.ts';
import { type Endpoint, refusal, type Shared } from './endpoint.ts';
import type { Query } from './query.ts';
import { type AskPath, queryRouter } from './query-router.ts';
import { authorize } from '../access/access.ts';
import type { Caller } from '../access/roles.ts';

export type ReadsOf = (caller: Caller) => AskPath;

/** Creates one router per role, on first use. */
export function permittedReads(endpoints: readonly Endpoint[], shared: Shared): ReadsOf {
  const routers = new Map<Role | null, AskPath>();
  return ({ role }) => {
    const known = routers.get(role);
    if (known !== undefined) return known;
    // All clients with this role share the router, so its errors must not name a specific actor.
    const caller = { actor: 'this client', role };
    const made = queryRouter(
      endpoints.map((endpoint) => permitted(endpoint, caller)),
      { caller, ...shared },
    );
    routers.set(role, made);
    return made;
  };
}

function permitted(endpoint: Endpoint, caller: Caller): Endpoint {
  const obstacle = endpoint.role === null ? undefined : authorize(caller, endpoint.role);
  if (obstacle === undefined || !('fresh' in endpoint)) return endpoint;
  const refused: Query = { ...endpoint, fresh: async () => () => refusal(obstacle) };
  return refused;
}
