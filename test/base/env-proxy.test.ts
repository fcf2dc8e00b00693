import { expect, test } from 'vitest';
import { readProxyChoice } from '../../src/base/env-proxy.ts';

const ON = { NODE_USE_ENV_PROXY: '1' };

function variableFor(url: string, env: Record<string, string>, execArgv: string[] = []) {
  return readProxyChoice({ env, execArgv })?.(new URL(url))?.variable;
}

test('proxies are used only when they are enabled, and the flag overrides the variable', () => {
  const env = { HTTP_PROXY: 'http://p' };
  expect(readProxyChoice({ env, execArgv: [] })).toBeUndefined();
  expect(readProxyChoice({ env: ON, execArgv: [] })).toBeUndefined();
  expect(variableFor('http://a', { ...env, NODE_USE_ENV_PROXY: '0' })).toBeUndefined();
  expect(variableFor('http://a', { ...env, ...ON }, ['--no-use-env-proxy'])).toBeUndefined();
  expect(variableFor('http://a', { ...env, NODE_OPTIONS: '--use-env-proxy' })).toBe('HTTP_PROXY');
});

test('the scheme chooses the variable, and lowercase overrides uppercase unless it is empty', () => {
  const env = { ...ON, HTTP_PROXY: 'p', http_proxy: 'q', HTTPS_PROXY: 'r', https_proxy: '' };
  const chosen = ['http', 'ws', 'https', 'wss'].map((scheme) => variableFor(`${scheme}://a`, env));
  expect(chosen).toEqual(['http_proxy', 'http_proxy', 'HTTPS_PROXY', 'HTTPS_PROXY']);
  expect(variableFor('https://a', { ...ON, HTTP_PROXY: 'p' })).toBeUndefined();
  expect(variableFor('http://a', { ...env, NO_PROXY: 'a', no_proxy: 'b' })).toBe('http_proxy');
});

test.each([
  ['*', ['a.test', '10.0.0.1', '[::1]'], []],
  ['b.test, A.test', ['a.test', 'b.test:1'], ['x.a.test', 'aa.test']],
  ['.a.test', ['a.test', 'x.y.a.test'], ['xa.test']],
  ['*.a.test', ['x.a.test'], ['a.test', 'xa.test']],
  ['a.test:8770,b.test:80', ['a.test:8770', 'b.test'], ['a.test', 'b.test:8770']],
  ['10.0.0.1', ['10.0.0.1:8770'], ['10.0.0.11', '110.0.0.1']],
  ['10.0.0.5-10.0.1.5', ['10.0.0.5', '10.0.0.200', '10.0.1.5'], ['10.0.0.4', '10.0.1.6', '[::1]']],
  ['10.0.0.9-10.0.0.1,gpu-7', ['gpu-7'], ['10.0.0.5']],
  ['::1,[fd00::2]:8770', ['[::1]:1', '[fd00::2]:8770'], ['[fd00::2]:1', '[::2]']],
])('NO_PROXY=%s', (NO_PROXY, direct, proxied) => {
  const env = { ...ON, HTTP_PROXY: 'p', NO_PROXY };
  const isDirect = (host: string) => variableFor(`http://${host}`, env) === undefined;
  expect([...direct, ...proxied].filter(isDirect)).toEqual(direct);
});
