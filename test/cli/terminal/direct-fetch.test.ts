import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { fetchDirectly } from '../../../src/cli/terminal/direct-fetch.ts';
import { isNeverSent } from '../../../src/client/connection/failures.ts';

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('a DELETE carries its body, and the response has its status, headers and bytes', async () => {
  const url = await serve((request, response) => {
    void text(request).then((body) => response.writeHead(409, { etag: '"7"' }).end(body));
  });
  const response = await fetchDirectly(url, { method: 'DELETE', body: '"größe"' });
  expect([response.ok, response.status, response.headers.get('etag')]).toEqual([false, 409, '"7"']);
  expect(Buffer.from(await response.arrayBuffer()).toString()).toBe('"größe"');
});

test('a request names the program, and a reverse proxy may compress the response', async () => {
  const url = await serve(({ headers }, response) => {
    response.writeHead(200, { 'content-encoding': headers['accept-encoding'] });
    response.end(gzipSync(String(headers['user-agent'])));
  });
  const bytes = await (await fetchDirectly(url)).arrayBuffer();
  expect(Buffer.from(bytes).toString()).toMatch(/^quorate\/\d/);
});

test('a redirect is no success, and is not followed', async () => {
  const url = await serve((_, response) => response.writeHead(302, { location: '/other' }).end());
  expect(await fetchDirectly(url)).toMatchObject({ ok: false, status: 302 });
});

test('a response that breaks off is an error of a request that may have been applied', async () => {
  const url = await serve((request, response) => {
    response.writeHead(200, { 'content-length': 100 }).write('{', () => request.socket.destroy());
  });
  const error: unknown = await fetchDirectly(url).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: 'ECONNRESET' });
  expect(isNeverSent(error)).toBe(false);
});

test('an abort in the middle of a response rejects with its reason', async () => {
  const [aborter, reason] = [new AbortController(), new Error('enough')];
  const url = await serve((_, response) => {
    response.write('{', () => setImmediate(() => aborter.abort(reason)));
  });
  await expect(fetchDirectly(url, { signal: aborter.signal })).rejects.toBe(reason);
});
