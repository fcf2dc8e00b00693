import { readFile } from 'node:fs/promises';
import { Registry } from 'prom-client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { delayIn } from '../../../src/api/metrics/metrics.ts';
import { addRisingCounter } from '../../../src/api/metrics/rising-counter.ts';
import { QUEUES_SHOWN } from '../../../src/api/metrics/work-metrics.ts';
import { Asking } from '../ask.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';

let node: RunningNode;
let ask: Asking;
beforeAll(async () => {
  node = await startNode();
  ask = new Asking(node.server);
});
afterAll(() => node.stop());

async function numbers(): Promise<string> {
  return (await ask.get('/metrics')).text;
}

test('work is counted queue by queue', async () => {
  for (const work_id of ['a', 'b', 'c'])
    await ask.post('/v1/work', { work_id, queue: 'gpu', max_attempts: 1 });
  const claims = { node_id: 'n', filter: { queues: ['gpu'], max: 2 } };
  const { claimed } = (await ask.post('/v1/work/claim', claims)).body;
  await ask.post(`/v1/work/${claimed[0]!.work_id}/fail`, { token: claimed[0]!['token'] });
  const text = await numbers();
  expect(text).toMatch(/^quorate_work_items\{queue="gpu",state="waiting"\} 1$/m);
  expect(text).toMatch(/^quorate_work_items\{queue="gpu",state="held"\} 1$/m);
  expect(text).toMatch(/^quorate_work_events_total\{queue="gpu",event="added"\} 3$/m);
  expect(text).toMatch(/^quorate_work_events_total\{queue="gpu",event="dead"\} 1$/m);
  expect(text).toMatch(/^quorate_work_oldest_pending_seconds\{queue="gpu"\} (?!0$)[\d.]+$/m);
});

test('however many queues there are, their number of series is bounded', async () => {
  const items = Array.from({ length: QUEUES_SHOWN + 5 }, (_, place) => ({
    work_id: `of-${place}`,
    queue: `q-${place}`,
  }));
  await ask.post('/v1/work/batch', { items });
  const waiting = (await numbers()).match(/^quorate_work_items\{.*state="waiting"\} \d+$/gm)!;
  expect(waiting).toHaveLength(QUEUES_SHOWN + 1);
  expect(waiting.at(-1)).toBe('quorate_work_items{queue="(others)",state="waiting"} 6');
});

test('a new queue does not move the counts of others', async () => {
  const added = async () => (await numbers()).match(/^quorate_work_events_total.*"added".*$/gm)!;
  const before = await added();
  await ask.post('/v1/work', { queue: 'a-first' });
  expect(await added()).toEqual([
    'quorate_work_events_total{queue="a-first",event="added"} 1',
    ...before,
  ]);
});

test('a counter stands still while tables are rebuilt, and goes on when its source is replaced', async () => {
  const registry = new Registry();
  const readings = [
    [5, 'a'],
    [2, 'a'],
    [6, 'a'],
    [1, 'b'],
    [3, 'b'],
  ] as const;
  let [reading] = readings as readonly (readonly [number, string])[];
  const read = () => [{ labels: {}, value: reading![0], source: reading![1] }];
  addRisingCounter(registry, { name: 'seen_total', help: 'Seen.', read });
  const scraped = [];
  for (reading of readings) scraped.push(/^seen_total (\d+)/m.exec(await registry.metrics())![1]);
  expect(scraped).toEqual(['5', '5', '6', '7', '9']);
});

test('what only rises is a counter', async () => {
  const types = [...(await numbers()).matchAll(/^# TYPE (\S+_total) (\S+)$/gm)];
  expect(types.length).toBeGreaterThan(5);
  const gauges = types.filter(([, , type]) => type !== 'counter').map(([, name]) => name);
  expect(gauges).toEqual([]);
});

test('the delay of the event loop is without the interval in which it is sampled', () => {
  expect(delayIn(100e6)).toBe(0);
  expect(delayIn(350e6)).toBeCloseTo(0.25);
  // Nothing was sampled since the last reading.
  expect(delayIn(0)).toBe(0);
});

test.each(['grafana-dashboard.json', 'prometheus-alerts.yml'])(
  'each metric in docs/deploy/%s exists',
  async (file) => {
    const path = new URL(`../../../docs/deploy/${file}`, import.meta.url);
    const used = new Set((await readFile(path, 'utf8')).match(/\b(quorate|process)_[a-z_]+\b/g));
    expect(used.size).toBeGreaterThan(8);
    const text = await numbers();
    const missing = [...used].filter((name) => !new RegExp(`^${name}[ {]`, 'm').test(text));
    expect(missing).toEqual([]);
  },
);
