/** After a machine slept, log time is hours behind the wall clock. Answers must not mix the two. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Asking } from '../ask.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';

const SLEPT_MS = 8 * 3_600_000;

let node: RunningNode;
let ask: Asking;
beforeAll(async () => {
  node = await startNode();
  ask = new Asking(node.server);
  await node.group.propose({ type: 'raise_rules_version', data: { version: 2 } }, 'control');
  const awake = Date.now;
  vi.spyOn(Date, 'now').mockImplementation(() => awake() + SLEPT_MS);
});
afterAll(() => {
  vi.restoreAllMocks();
  return node.stop();
});

test('work that was just added has not waited all night', async () => {
  await ask.post('/v1/work', { work_id: 'new' });
  const { text } = await ask.get('/metrics');
  const [, seconds] = /^quorate_work_oldest_pending_seconds\{queue="default"\} (.+)$/m.exec(text)!;
  expect(Number(seconds)).toBeLessThan(SLEPT_MS / 1000 / 2);
});

test('measurements that were just sent are in the last hour', async () => {
  const windows = [
    { job_id: 'j', count: 1, sum: 5, min: 5, max: 5, values: [{ value: 5, count: 1 }] },
  ];
  const data = { node_id: 'n', boot: 'b', sequence: 1, at: Date.now(), duration_ms: 1, windows };
  await ask.post('/v1/commands', { type: 'flush_stats_window', data });
  expect((await ask.get('/v1/stats/windows?job=j')).body).toMatchObject({ items: [{ count: 1 }] });
});
