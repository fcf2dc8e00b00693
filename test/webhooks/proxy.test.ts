import { isIP } from 'node:net';
import { expect, test } from 'vitest';
import { realClock } from '../../src/base/real-clock.ts';
import { post } from '../../src/protocols/webhooks/post.ts';
import { type ProxyBehaviour, startProxy } from '../support/forward-proxy.ts';
import { PATH, Receiver } from './receiver.ts';

/** The proxy leads every request to the receiver. `hooks.test` resolves to the given addresses. */
async function behindProxy(addresses: readonly string[], behaviour: ProxyBehaviour = {}) {
  const receiver = await Receiver.up();
  const proxy = await startProxy(receiver.port, { credentials: 'ann:s3cret', ...behaviour });
  const options = {
    resolve: async () => {
      if (addresses.length === 0) throw Object.assign(new Error(), { code: 'ENOTFOUND' });
      return addresses.map((address) => ({ address, family: isIP(address) }));
    },
    proxies: () => ({ variable: 'HTTP_PROXY', value: `http://ann:s3cret@${proxy.host}` }),
    timeout: 120_000,
    userAgent: 'test',
    clock: realClock,
  };
  const deliver = async (host: string, ...allow: string[]) => {
    const [url, message] = [new URL(`http://${host}${PATH}`), { headers: {}, body: '{}' }];
    return (await post({ ...options, allow }, url, message, new AbortController().signal)).error;
  };
  return { receiver, proxy, deliver };
}

test('the proxy is asked for the address that was checked, not for the name', async () => {
  const { receiver, proxy, deliver } = await behindProxy(['127.0.0.2', '127.0.0.3']);
  expect(await deliver('hooks.test', 'hooks.test', '127.0.0.3')).toBeNull();
  expect(proxy.asked).toEqual(['CONNECT 127.0.0.3:80']);
  expect(receiver.requests).toMatchObject([{ path: PATH, headers: { host: 'hooks.test' } }]);
  expect(receiver.requests[0]?.headers).not.toHaveProperty('proxy-authorization');
});

test('the proxy is not asked for a host or an address that is not allowed', async () => {
  const { proxy, deliver } = await behindProxy(['127.0.0.2']);
  expect(await deliver('hooks.test', 'other.test')).toContain('not in the setting');
  expect(await deliver('hooks.test', '*')).toContain('only private addresses');
  expect(await deliver('127.0.0.2', '*')).toContain('not in the setting');
  expect(proxy.asked).toEqual([]);
});

test('a name is left to the proxy only if every address is allowed', async () => {
  const { proxy, deliver } = await behindProxy([]);
  expect(await deliver('hooks.test', 'hooks.test', '0.0.0.0/0')).toContain('cannot be resolved');
  expect(await deliver('hooks.test', 'hooks.test', '0.0.0.0/0', '::/0')).toBeNull();
  expect(proxy.asked).toEqual(['CONNECT hooks.test:80']);
});

test('without tunnels, a request is forwarded for an address, but not for a name', async () => {
  const { proxy, deliver } = await behindProxy(['::1', '127.0.0.2', '127.0.0.3'], { tunnels: 403 });
  const error = await deliver('hooks.test', 'hooks.test', '127.0.0.0/8', '::1');
  expect(error).toContain(`the proxy http://${proxy.host} in HTTP_PROXY answers CONNECT with 403`);
  expect(error).not.toMatch(/s3cret|credential/);
  expect(proxy.asked).toEqual(['CONNECT [::1]:80', 'CONNECT 127.0.0.2:80']);
  expect(await deliver('127.0.0.2', '127.0.0.2')).toBeNull();
  expect(proxy.asked.at(-1)).toBe(`POST http://127.0.0.2${PATH}`);
});
