/** The worker loop reports running items, and gives handlers the results of their dependencies. */
import { expect, test } from 'vitest';
import { realClock } from '../../../src/base/real-clock.ts';
import { connect } from '../../../src/client/client.ts';
import type { Dependencies } from '../../../src/client/calls/dependencies.ts';
import { ONE_TOKEN, startMachineNode } from '../../api/access/machine-node.ts';
import { TOKENS } from '../../api/access/token-node.ts';
import { until } from '../../support/condition.ts';
import { entriesOf, serveUpgradedNode, startWorker } from '../served.ts';

test('long jobs become running with one entry, and short jobs cause none', async () => {
  const node = await serveUpgradedNode();
  const quorate = connect(node.url);
  await quorate.work.addAll(['long-1', 'short', 'long-2'].map((work_id) => ({ work_id })));
  const entries = entriesOf(node);
  const running = async () => (await quorate.work.list({ status: 'running' })).items;
  // The worker's time stands still, so that both long jobs reach the age for a report in the same moment.
  let now = 0;
  const clock = { ...realClock, monotonic: () => now };
  const { events } = startWorker(
    connect(node.url, { environment: { clock } }),
    async (item) => {
      if (item.work_id === 'short') return;
      await until('it is reported', () =>
        entries.some(({ type }) => type === 'report_running_work'),
      );
      expect((await running()).map(({ work_id }) => work_id)).toContain(item.work_id);
      await quorate.work.start(item);
    },
    { slots: 3 },
  );
  await until('all have begun', () => events.filter(({ kind }) => kind === 'claimed').length === 3);
  now = 1_000;
  expect((await quorate.work.wait(['long-1', 'short', 'long-2'])).ok).toBe(true);
  expect(entries.filter(({ type }) => type === 'report_running_work')).toMatchObject([
    { data: { items: [{ work_id: 'long-1' }, { work_id: 'long-2' }] } },
  ]);
});

test("a handler with a machine's token reads large results of its own item's dependencies, and no others", async () => {
  const { node } = await startMachineNode();
  const url = node.server.listeningOrigin;
  const { work } = connect(url, { token: TOKENS.admin });
  const ids = ['__proto__', 'b', 'c', 'd', 'e'];
  const result = { text: 'x'.repeat(900_000) };
  await work.addAll([...ids, 'bad'].map((work_id) => ({ work_id })));
  await work.add({ work_id: 'stage', depends_on: [...ids, 'bad'], on_dependency_failure: 'run' });
  await work.add({ work_id: 'foreign', queue: 'other', depends_on: ids });
  for (const held of await work.claim({ node_id: 'gpu-2', filter: { max: 5 } }))
    await work.complete({ ...held, result });
  await work.cancel('bad', 'enough');
  const machine = connect(url, { token: ONE_TOKEN });
  let seen: Dependencies = {};
  const worker = startWorker(
    machine,
    async (_item, { dependencies }) => void (seen = await dependencies()),
    { node_id: 'gpu-1' },
  );
  await work.wait('stage');
  await worker.stop();
  expect(Object.keys(seen).filter((id) => seen[id]?.result?.['text'] === result.text)).toEqual(ids);
  expect(seen['bad']).toEqual({ status: 'cancelled', result: null, error: 'enough' });
  await expect(machine.work.dependencies('foreign')).rejects.toMatchObject({ code: 'not-found' });
  node.server.server.closeAllConnections();
});
