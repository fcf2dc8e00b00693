/** A websocket server that plays a script, for what a real node cannot be made to send on cue. */
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';

export interface ScriptedStream {
  readonly url: string;
  /** The query of each upgrade request, with the history header as `history`. */
  readonly asked: readonly Readonly<Record<string, string>>[];
  readonly open: () => number;
}

/** The frames of one connection, or the problem with which it is refused. */
type Connection = readonly object[] | { readonly refusal: object };

/**
 * Closes each connection after its frames, except the last. The last one of the script is repeated.
 * @param bodies the responses to plain requests, by path
 */
export async function serveScript(
  script: readonly Connection[],
  bodies: Readonly<Record<string, object>> = {},
): Promise<ScriptedStream> {
  const asked: Record<string, string>[] = [];
  const sockets = new WebSocketServer({ noServer: true });
  const server = createServer((request, response) =>
    response.end(JSON.stringify(bodies[urlOf(request).pathname])),
  );
  server.on('upgrade', (request, socket, head) => {
    const history = request.headers['quorate-history'] as string | undefined;
    asked.push({ ...Object.fromEntries(urlOf(request).searchParams), ...(history && { history }) });
    const isLast = asked.length >= script.length;
    const connection = script[Math.min(asked.length, script.length) - 1]!;
    if ('refusal' in connection)
      return void socket.end(`HTTP/1.1 400 Bad\r\n\r\n${JSON.stringify(connection.refusal)}`);
    sockets.handleUpgrade(request, socket, head, (client) => {
      for (const frame of connection) client.send(JSON.stringify(frame));
      if (!isLast) client.close();
    });
  });
  onTestFinished(() => {
    for (const client of sockets.clients) client.terminate();
    server.close().closeAllConnections();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, asked, open: () => sockets.clients.size };
}

function urlOf({ url = '' }: IncomingMessage): URL {
  return new URL(url, 'http://127.0.0.1');
}

/** How a released node refuses a parameter that it does not know. */
export function unknownParameter(name: string): Connection {
  const errors = [{ pointer: `/query/${name}`, code: 'unknown', detail: 'no such field' }];
  return { refusal: { code: 'validation-failed', status: 400, detail: '1 fault', errors } };
}

export async function take<Item>(items: AsyncIterator<Item>, count: number): Promise<Item[]> {
  const taken: Item[] = [];
  while (taken.length < count) taken.push((await items.next()).value as Item);
  return taken;
}
