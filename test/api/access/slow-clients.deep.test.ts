/** Clients that hold a connection and send nothing, or not enough, are sent away by the node. */
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';

let node: RunningNode;
let port: number;
beforeAll(async () => {
  node = await startNode();
  port = Number(new URL(await node.server.listen({ port: 0, host: '127.0.0.1' })).port);
});
afterAll(() => node.stop());

/** @returns what the node said until it closed the connection */
function saidTo(begin: (socket: Socket) => void): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  begin(socket);
  return text(socket);
}

test.concurrent.each([
  ['nothing', ''],
  ['half a header', 'GET /health HTTP/1.1\r\nHost: localhost'],
  [
    'half a body',
    'POST /v1/work HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\r\n{',
  ],
])('a client that sends %s is told, and hung up on', async (_what, sent) => {
  expect(await saidTo((socket) => socket.write(sent))).toMatch(/^HTTP\/1\.1 4.*did not arrive/s);
});
