import { expect, test } from 'vitest';
import { z } from 'zod';
import { ENDPOINTS } from '../../../src/api/server/endpoints.ts';
import { ADMIN, ONE, responsesTo, startMachineNode } from '../access/machine-node.ts';

const LISTS = ENDPOINTS.filter(
  ({ response }) => response instanceof z.ZodObject && 'cursor' in response.shape,
)
  .map(({ path }) => path)
  .filter((path) => !path.includes('{') && path !== '/v1/diff');

async function started() {
  const running = await startMachineNode();
  const { index } = (await running.ask.post('/v1/work', { work_id: 'w' }, ADMIN)).body;
  return { ...running, position: { index, history: running.node.group.lineage.history } };
}

test('every list has the index and the history of its headers in its body', async () => {
  const { ask, position } = await started();
  expect(LISTS.length).toBeGreaterThan(12);
  for (const path of [...LISTS, '/v1/stats/windows?job=j', '/v1/datacenters']) {
    const { body, headers } = await ask.get(path, ADMIN);
    expect(body, path).toMatchObject(position);
    expect(headers['quorate-history']).toBe(position.history);
  }
});

test('a page of the past has the index that it shows, once', async () => {
  const { ask, position } = await started();
  await ask.post('/v1/work/w/cancel', {}, ADMIN);
  const { body, text } = await ask.get(`/v1/queues?at=${position.index}`, ADMIN);
  expect(body).toMatchObject(position);
  expect(text).toBe(JSON.stringify(body));
});

test('a machine gets the position, also with a page that hides a foreign item', async () => {
  const { ask, listen, position } = await started();
  const paths = ['/v1/work', '/v1/work?work_id=w', `/v1/work?work_id=w&at=${position.index}`];
  const page = { ...position, items: [], cursor: null };
  for (const path of paths) expect((await ask.get(path, ONE)).body).toEqual(page);
  const reads = paths.map((path) => ({ kind: 'get', path }));
  const responses = await responsesTo(await listen(), reads);
  expect(responses.map(({ body }) => body)).toEqual([page, page, page]);
});

test('refusals and the compatibility routes have no position', async () => {
  const { ask } = await started();
  for (const path of ['/v1/work?limit=0', '/work/history', '/api/jobs'])
    expect((await ask.get(path, ADMIN)).body).not.toHaveProperty('index');
});
