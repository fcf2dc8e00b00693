/** A reverse proxy that serves a node below a path, takes that path off, and has nothing else. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';

export interface SubPathProxy {
  /** Without a slash at its end. */
  readonly url: string;
  /** The paths that were asked for outside the prefix. */
  readonly outside: readonly string[];
  readonly upgrades: readonly string[];
}

export async function startSubPathProxy(node: string, prefix: string): Promise<SubPathProxy> {
  const [outside, upgrades] = [[] as string[], [] as string[]];
  const targetOf = (path = ''): string => {
    if (!path.startsWith(prefix)) outside.push(path);
    return node + (path.startsWith(prefix) ? path.slice(prefix.length) : '/outside');
  };
  const server = createServer((incoming, response) => {
    const { url, method, headers } = incoming;
    const onward = request(targetOf(url), { method, headers, agent: false }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
    );
    incoming.pipe(onward).on('error', () => response.destroy());
  });
  server.on('upgrade', ({ url, headers }, near) => {
    const onward = request(targetOf(url), { headers, agent: false });
    onward.on('error', () => near.destroy()).end();
    onward.on('upgrade', (answer, far, head) => {
      upgrades.push(url!);
      const lines = Object.entries(answer.headers).map((pair) => `${pair.join(': ')}\r\n`);
      near.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('')}\r\n`);
      near.write(head);
      near
        .on('error', () => far.destroy())
        .pipe(far)
        .on('error', () => near.destroy())
        .pipe(near);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${prefix}`,
    outside,
    upgrades,
  };
}
