import { once } from 'node:events';
import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { readProxyChoice } from '../../../src/base/env-proxy.ts';
import { connect } from '../../../src/client/client.ts';
import { networkWith } from '../../../src/client/connection/environment.ts';
import { until } from '../../support/condition.ts';
import { type ProxyBehaviour, startProxy } from '../../support/forward-proxy.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { serveNode } from '../served.ts';

const credentials = 'ann:s3cret/@ü';
const USER = 'ann:s3cret%2F%40%C3%BC';

function network(HTTP_PROXY: string, NO_PROXY = '') {
  const env = { NODE_USE_ENV_PROXY: '1', HTTP_PROXY, NO_PROXY };
  return networkWith(readProxyChoice({ env, execArgv: [] }));
}

/** Nothing listens at `url`, so only the proxy leads from there to the node. */
async function behindProxy(behaviour: ProxyBehaviour = {}) {
  const node = await serveNode();
  const proxy = await startProxy(Number(new URL(node.url).port), { credentials, ...behaviour });
  const host = `127.0.0.1:${(await freePorts(1))[0]}`;
  return { node, proxy, host, url: `http://${host}`, via: `http://${USER}@${proxy.host}` };
}

test('calls and subscriptions use websockets through a proxy with credentials', async () => {
  const { proxy, host, url, via } = await behindProxy();
  const environment = { dial: network(via).dial };
  const client = connect(url, { environment });
  await client.work.add({ work_id: 'w' });
  const entries = client.subscribe({ after: 0, types: ['add_work'] });
  expect((await entries.next()).value).toMatchObject({ subject: 'w' });
  await entries.return(undefined as never);
  expect(new Set(proxy.asked)).toEqual(new Set([`CONNECT ${host}`]));
});

test.each([
  ['in a tunnel', {}, 'CONNECT'],
  ['in absolute form if tunnels are refused', { tunnels: 403 }, 'GET'],
])('HTTP goes through a proxy %s', async (_how, behaviour, method) => {
  const { proxy, url, via } = await behindProxy(behaviour);
  const client = connect(url, { environment: { fetch: network(via).fetch } });
  await client.work.add({ work_id: 'w', config: { text: 'ü' } });
  expect(await client.work.get('w')).toMatchObject({ config: { text: 'ü' } });
  await expect(client.request({ method: 'GET', path: '/v1/work/none' })).rejects.toMatchObject({
    code: 'not-found',
  });
  expect(proxy.asked.at(-1)?.split(' ')[0]).toBe(method);
});

test('a host in NO_PROXY is reached directly', async () => {
  const { node, proxy, via } = await behindProxy();
  const { fetch, dial } = network(via, '127.0.0.1');
  await connect(node.url, { environment: { fetch } }).work.add({ work_id: 'w' });
  expect(await connect(node.url, { environment: { dial } }).work.get('w')).toBeDefined();
  expect(proxy.asked).toEqual([]);
});

test.each([
  [{ credentials: 'ann:other' }, 'answers CONNECT with 407; put a valid user and password'],
  [{ tunnels: 503 }, 'answers CONNECT with 503'],
  [{ tunnels: 403, forwarding: 403 }, 'answers 403'],
  [{ tunnels: 'silent' as const }, 'opens no tunnel in time'],
])('a proxy with %o is named, and the command is known to be unsent', async (behaviour, text) => {
  const { proxy, url, via } = await behindProxy(behaviour);
  const timeoutMs = text.includes('in time') ? 200 : 60_000;
  const client = connect(url, { environment: { fetch: network(via).fetch } });
  const error = await client
    .request({ method: 'POST', path: '/v1/work', body: {} }, { retry: false, timeoutMs })
    .catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: 'unreachable' });
  expect(String(error)).toContain(`the proxy http://${proxy.host} in HTTP_PROXY ${text}`);
  expect(inspect(error, { depth: 9 })).not.toContain('s3cret');
});

test.each([
  ['http://ann:s3cret@127.0.0.1:PORT', /the proxy http:\/\/127.0.0.1:\d+ in .*ECONNREFUSED/],
  ['ann:s3cret@127.0.0.1:PORT', /the proxy http:\/\/127.0.0.1:\d+ in .*ECONNREFUSED/],
  ['socks5://ann:s3cret@127.0.0.1:PORT', /HTTP_PROXY is not the address/],
  ['http://127.0.0.1:1#s3cret@127.0.0.1:PORT', /HTTP_PROXY is not the address/],
])('a websocket through %s fails without showing the password', async (value, expected) => {
  const port = String((await freePorts(1))[0]);
  const options = { headers: {}, handshakeTimeout: 60_000 };
  const socket = network(value.replace('PORT', port)).dial(`ws://127.0.0.1:${port}`, options);
  const [error] = await once(socket, 'error');
  expect(String(error)).toMatch(expected);
  expect(inspect(error, { depth: 9 })).not.toContain('s3cret');
});

test('an aborted request rejects with its reason while the proxy is silent', async () => {
  const { proxy, url, via } = await behindProxy({ tunnels: 'silent' });
  const stop = new AbortController();
  const response = network(via).fetch(url, { signal: stop.signal });
  await until('the proxy is asked', () => proxy.asked.length > 0);
  stop.abort(new Error('no longer wanted'));
  await expect(response).rejects.toThrow('no longer wanted');
});
