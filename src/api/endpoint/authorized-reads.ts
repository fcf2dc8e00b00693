/** Returns the read handler for a websocket client. Each read is authorized against the client's rights. */
import type { Endpoint, ServerContext } from './endpoint.ts';
import { type ReadHandler, createQueryRouter } from './query-router.ts';
import type { Caller } from '../access/roles.ts';

export type ReadHandlerFactory = (caller: Caller) => ReadHandler;

/** Creates the router on first use. */
export function createAuthorizedReads(
  endpoints: readonly Endpoint[],
  shared: ServerContext,
): ReadHandlerFactory {
  let router: ReturnType<typeof createQueryRouter> | undefined;
  return (caller) => (router ??= createQueryRouter(endpoints))({ caller, ...shared });
}
