/** What a node answers to pages of other origins. `own-page.deep.test.ts` tries it in a browser. */
import type { IncomingMessage } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { type Access, LOCAL_ACCESS } from '../../../src/api/access/access.ts';
import { buildServer } from '../../../src/api/server/server.ts';
import { origins } from '../../../src/config/values.ts';
import { startNode } from '../../support/api/running-node.ts';
import { bearing, tokenAccess, TOKENS } from './token-node.ts';

const BOARD = 'https://board.example';
const OTHER = 'https://other.example';

async function started(listed: readonly string[], access: Access = tokenAccess()) {
  const running = await startNode();
  const server = buildServer(running.node, { access, origins: listed });
  onTestFinished(async () => {
    await server.close();
    await running.stop();
  });
  const url = await server.listen({ host: '127.0.0.1', port: 0 });
  const get = (headers: Record<string, string>) => fetch(`${url}/v1/work`, { headers });
  const preflight = (origin: string) =>
    fetch(`${url}/v1/locks/door`, {
      method: 'OPTIONS',
      headers: {
        origin,
        'access-control-request-method': 'DELETE',
        'access-control-request-headers': 'authorization,quorate-entries',
      },
    });
  /** Returns the response to the handshake. */
  const upgrade = async (protocols: string[], headers: Record<string, string>) => {
    const socket = new WebSocket(`ws${url.slice(4)}/v1/stream`, protocols, { headers });
    socket.on('error', () => undefined);
    const response = await new Promise<IncomingMessage>((resolve) => {
      socket.once('upgrade', resolve).once('unexpected-response', (_, found) => resolve(found));
    });
    socket.terminate();
    return response;
  };
  return { url, get, preflight, upgrade };
}

const WITH_TOKEN = ['quorate', `bearer.${TOKENS.reader}`];

test.each([[[]], [[BOARD]]])(
  'with the origins %j, another one is told the setting',
  async (listed) => {
    const { get, preflight, upgrade } = await started(listed);
    for (const response of [await preflight(OTHER), await get({ origin: OTHER })]) {
      expect(response.status).toBe(403);
      expect(response.headers.get('access-control-allow-origin')).toBeNull();
      expect(await response.text()).toMatch(/other\.example.*HTTP_ORIGINS/);
    }
    expect((await upgrade(WITH_TOKEN, { origin: OTHER })).statusCode).toBe(403);
  },
);

test('a listed origin may send any method and header, but no credentials', async () => {
  const response = await (await started([BOARD])).preflight(BOARD);
  expect(response.status).toBe(204);
  expect(Object.fromEntries(response.headers)).toMatchObject({
    'access-control-allow-origin': BOARD,
    'access-control-allow-methods': expect.stringContaining('DELETE') as unknown,
    'access-control-allow-headers': 'authorization,quorate-entries',
    vary: expect.stringContaining('Origin') as unknown,
  });
  expect(response.headers.has('access-control-allow-credentials')).toBe(false);
});

test('the handshake never echoes the token, wherever it is offered', async () => {
  const { upgrade } = await started([BOARD]);
  const encoded = `bearer.${TOKENS.reader.replaceAll('-', '%2D')}`;
  for (const protocols of [WITH_TOKEN, [encoded, 'quorate']]) {
    const { statusCode, headers } = await upgrade(protocols, { origin: BOARD });
    expect([statusCode, headers['sec-websocket-protocol']]).toEqual([101, 'quorate']);
  }
  expect((await upgrade([encoded], { origin: BOARD })).rawHeaders.join()).not.toContain('bearer');
  expect((await upgrade(['quorate', 'bearer.%'], { origin: BOARD })).statusCode).toBe(401);
});

test('the cookie of a session gives a listed origin nothing, even under a name of the node', async () => {
  const origin = 'https://quorate.example:3000';
  const { url, get, upgrade } = await started([origin]);
  const session = await fetch(`${url}/v1/session`, {
    method: 'POST',
    headers: bearing(TOKENS.admin),
  });
  const cookie = String(session.headers.get('set-cookie')).replace(/;.*/, '');
  expect((await get({ cookie, origin: url })).status).toBe(200);
  expect((await get({ cookie, origin })).status).toBe(401);
  expect((await upgrade([], { cookie, origin })).statusCode).toBe(401);
});

test('a node without tokens serves a listed origin, and no other', async () => {
  const { get } = await started([BOARD], LOCAL_ACCESS);
  expect((await get({ origin: BOARD })).status).toBe(200);
  expect(await (await get({ origin: OTHER })).text()).toContain('HTTP_ORIGINS');
});

test('the setting takes origins as people write them', () => {
  expect(origins.parse('HTTPS://Board.example:443/, http://[::1]:3000')).toEqual([
    BOARD,
    'http://[::1]:3000',
  ]);
});

test.each(['*', 'https://*.example', 'board.example', `${BOARD}/page`, 'null', 'http://a:99999'])(
  'the setting refuses %s, and says what it takes',
  (text) => expect(origins.safeParse(text).error?.message).toContain('without a path or a *'),
);
