import { expect, onTestFinished, test, vi } from 'vitest';
import { Activity } from '../../../src/projections/history/activity.ts';
import { startNode } from '../../support/api/running-node.ts';
import { Asking } from '../ask.ts';

test('a node with unread entries says so, and shows no counts that they would change', async () => {
  const activity = new Activity();
  const node = await startNode({ served: { activity: () => activity } });
  onTestFinished(() => node.stop());
  const ask = new Asking(node.server);
  const { index } = (await ask.post('/v1/work', { work_id: 'w' })).body;
  const read = async (to: number): Promise<unknown> => {
    for await (const entries of node.group.history.read(activity.position.index + 1, { to }))
      for (const { frame, outcome } of entries) activity.add(frame, outcome);
    return (await ask.get('/v1/activity?since=1d')).body;
  };
  vi.spyOn(node.group, 'now').mockReturnValue(Date.now() + 60_000);
  expect(await read(index - 1)).toMatchObject({ is_catching_up: true, steps: [] });
  expect(await read(index)).toMatchObject({
    is_catching_up: false,
    steps: expect.arrayContaining([expect.objectContaining({ waiting: 1, added: 1 })]),
  });
});
