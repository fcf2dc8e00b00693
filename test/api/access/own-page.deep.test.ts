/** In the browser: a page on a listed origin uses REST and the stream with a token. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { browser, photograph, visit, wrongWith } from '../../dashboard/browser.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { generateTokens, writeTokens } from '../../support/processes/tokens.ts';

const EXAMPLE = join(import.meta.dirname, '../../../examples/dc-managers.html');

/** Serves the example on another port of the node's host, so that the browser sends it the node's cookies. */
async function serveExample(): Promise<string> {
  const html = await readFile(EXAMPLE);
  const server = createServer((_, response) =>
    response.setHeader('content-type', 'text/html').end(html),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function start() {
  const [origin, folder, tokens] = [
    await serveExample(),
    await temporaryFolder(),
    generateTokens(),
  ];
  writeTokens(join(folder, 'tokens.json'), tokens);
  const settings = {
    AUTH_TOKENS_FILE: join(folder, 'tokens.json'),
    HTTP_ORIGINS: `${origin}/`,
    P2P_PORT: String((await freePorts(1))[0]),
    LOG_LEVEL: 'debug',
  };
  const node = await startNode({ directory: join(folder, 'data'), settings });
  const { page } = await visit(await browser(), origin);
  return { node, page, origin, tokens, client: connect(node.url, { token: tokens.feeder }) };
}

/** Returns what the page can read of a response, or `blocked`. */
function fetchIn(page: Page, url: string, request: object): Promise<unknown> {
  return page.evaluate(`fetch(${JSON.stringify(url)}, ${JSON.stringify(request)}).then(
    async (response) => ({ status: response.status, text: await response.text(), ...Object.fromEntries(response.headers) }),
    () => 'blocked')`);
}

/** Returns the kind of the first frame, or `refused`. */
function subscribeIn(page: Page, url: string, protocols: readonly string[]): Promise<unknown> {
  return page.evaluate(`new Promise((resolve) => {
    const socket = new WebSocket('ws${url.slice(4)}/v1/stream', ${JSON.stringify(protocols)});
    socket.onmessage = ({ data }) => resolve(JSON.parse(data).kind);
    socket.onclose = () => resolve('refused');
  })`);
}

test('a listed page reads, writes and subscribes with its token, and never with the cookie', async () => {
  const { node, page, origin, tokens } = await start();
  const lock = `${node.url}/v1/locks/door`;
  const bearer = { authorization: `Bearer ${tokens.workers}` };
  const headers = { ...bearer, 'content-type': 'application/json', 'idempotency-key': 'k' };
  const written = await fetchIn(page, lock, { method: 'PUT', headers, body: '{"owner":"ann"}' });
  expect(written).toMatchObject({ status: 200 });
  const index = (written as Record<string, string>)['quorate-index'];
  const etag = `"${index}"`;
  expect(await fetchIn(page, lock, { headers: bearer })).toMatchObject({ status: 200, etag });
  const conditional = { headers: { ...bearer, 'if-none-match': etag } };
  expect(await fetchIn(page, lock, conditional)).toMatchObject({ status: 304 });
  for (const [url, request, status] of [
    [lock, {}, 401],
    [`${node.url}/v1/nothing`, { headers: bearer }, 404],
    [lock, { method: 'PUT', headers: bearer, body: 'text' }, 415],
  ] as const)
    expect(await fetchIn(page, url, request)).toMatchObject({
      status,
      text: expect.stringContaining('detail') as unknown,
    });
  const protocols = ['quorate', `bearer.${tokens.watcher}`];
  expect(await subscribeIn(page, node.url, protocols)).toBe('subscribed');

  await page.goto(`${node.url}/livez`);
  await fetchIn(page, `${node.url}/v1/session`, { method: 'POST', headers: bearer });
  expect(await subscribeIn(page, node.url, [])).toBe('subscribed');
  await page.goto(origin);
  expect(await subscribeIn(page, node.url, [])).toBe('refused');
  expect(await fetchIn(page, lock, { credentials: 'include' })).toBe('blocked');

  await page.goto(await serveExample());
  expect(await fetchIn(page, lock, { headers: bearer })).toBe('blocked');
  expect(await subscribeIn(page, node.url, protocols)).toBe('refused');
  expect(node.output).not.toContain(tokens.watcher);
});

test('the example shows the DC managers, also after a fence and a restart', async () => {
  const { node, page, tokens, client } = await start();
  const watch = async (token: string): Promise<void> => {
    await page.getByLabel('Node').fill(node.url);
    await page.getByLabel('Token').fill(token);
    await page.getByRole('button').click();
  };
  const shows = (...lines: readonly string[]) =>
    until(`the map is ${lines.join(', ')}`, async () => {
      const shown = await page.locator('tbody tr').allInnerTexts();
      return shown.join('\n').replaceAll('\t', ' ') === lines.join('\n');
    });
  const manage = (job_id: string, dc_id: string, manager_id: string, manager_addr: string) =>
    client.jobs.manage({ job_id, dc_id }, { manager_id, manager_addr });
  for (const job_id of ['load', 'soak']) await client.jobs.set(job_id);
  await manage('load', 'east', 'm1', '<b>east</b>:1');

  await watch('a-wrong-token');
  await page.getByText('this token is not accepted').waitFor();
  await page.reload();
  await watch(tokens.watcher);
  await shows('load east m1 <b>east</b>:1');
  const { token } = await manage('soak', 'west', 'm2', 'west:1');
  await shows('load east m1 <b>east</b>:1', 'soak west m2 west:1');
  expect(await wrongWith(page)).toEqual([]);
  await photograph(page, 'example dc-managers');
  await client.propose('set_fence_token', { job_id: 'load', fence_token: token });
  await shows('soak west m2 west:1');

  await node.kill();
  await page.getByText('Not connected').waitFor();
  await node.start();
  await manage('load', 'east', 'm3', 'east:2');
  await shows('load east m3 east:2', 'soak west m2 west:1');
  await page.getByText('Live at entry').waitFor();
  expect(page.url()).not.toContain(tokens.watcher);
});
