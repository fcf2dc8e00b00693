/** Copies the log position of a page from its headers into its body, where a client finds it beside the cursor. */
import { z } from 'zod';
import { PAGE_POSITION } from '../responses/parts.ts';
import { HISTORY_HEADER } from '../wire/history.ts';
import { withFields } from './computed-list.ts';
import type { Endpoint, Reply } from './endpoint.ts';
import { isQuery, type Query } from './query.ts';

/** Returns true if the response schema of an endpoint includes `PAGE_POSITION`. */
function returnsPages({ response }: Endpoint): boolean {
  return response instanceof z.ZodObject && response.shape['index'] === PAGE_POSITION.index;
}

function addPosition(reply: Reply): Reply {
  const { 'quorate-index': index, [HISTORY_HEADER]: history } = reply.headers;
  return withFields(reply, { index: Number(index), history });
}

/** Returns other endpoints than lists unchanged. */
export function withPagePosition(endpoint: Endpoint): Endpoint {
  if (!returnsPages(endpoint)) return endpoint;
  const overHttp: Endpoint = {
    ...endpoint,
    reply: async (serving, incoming) => addPosition(await endpoint.reply(serving, incoming)),
  };
  if (!isQuery(endpoint)) return overHttp;
  const overStream: Query = {
    ...overHttp,
    fresh: async (serving, incoming) => {
      const build = await endpoint.fresh(serving, incoming);
      return () => addPosition(build());
    },
  };
  return overStream;
}

/** Completes a reply of the view of the past, which has the index of a page but not its history. */
export function addHistory(endpoint: Endpoint, reply: Reply): Reply {
  const history = reply.headers[HISTORY_HEADER];
  return returnsPages(endpoint) && history !== undefined ? withFields(reply, { history }) : reply;
}
