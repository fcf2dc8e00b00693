/** An HTTP proxy on loopback. It records every request, and forwards it to one fixed loopback port. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

export interface ProxyBehaviour {
  /** `user:password`, which every request must carry. */
  readonly credentials?: string;
  /** The response to CONNECT instead of a tunnel: a status, or none at all. */
  readonly tunnels?: number | 'silent';
  /** The status with which requests in absolute form are refused. */
  readonly forwarding?: number;
}

export interface ForwardProxy {
  readonly port: number;
  /** `127.0.0.1:PORT` */
  readonly host: string;
  /** The method and target of each request. */
  readonly asked: readonly string[];
}

export async function startProxy(
  port: number,
  { credentials, tunnels, forwarding }: ProxyBehaviour = {},
): Promise<ForwardProxy> {
  const asked: string[] = [];
  const sockets = new Set<Socket>();
  const refusalOf = ({ method, url, headers }: IncomingMessage): number | undefined => {
    asked.push(`${method} ${url}`);
    const wanted = credentials && `Basic ${Buffer.from(credentials).toString('base64')}`;
    return headers['proxy-authorization'] === wanted ? undefined : 407;
  };
  const server = createServer((incoming, response) => {
    const status = refusalOf(incoming) ?? forwarding;
    if (status === undefined) forward(incoming, response, port);
    else response.writeHead(status, { 'content-type': 'text/html' }).end('<h1>Denied</h1>');
  });
  server.on('connection', (socket) => sockets.add(socket.on('error', () => undefined)));
  server.on('connect', (incoming, client: Socket) => {
    const status = refusalOf(incoming) ?? tunnels;
    if (status === undefined) tunnel(client, port);
    else if (status !== 'silent') client.end(`HTTP/1.1 ${status} No\r\n\r\n`);
  });
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const own = (server.address() as AddressInfo).port;
  return { port: own, host: `127.0.0.1:${own}`, asked };
}

function tunnel(client: Socket, port: number): void {
  const target = connect(port, '127.0.0.1', () => {
    client.write('HTTP/1.1 200 Connection established\r\n\r\n');
    client.pipe(target).pipe(client);
  });
  target.on('error', () => client.destroy());
  client.on('close', () => target.destroy());
}

function forward(incoming: IncomingMessage, response: ServerResponse, port: number): void {
  const { pathname, search } = new URL(incoming.url!);
  const { method, headers } = incoming;
  const sent = request({ host: '127.0.0.1', port, path: pathname + search, method, headers });
  sent.on('response', (answer) =>
    answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
  );
  sent.on('error', () => response.writeHead(502).end());
  incoming.pipe(sent);
}
