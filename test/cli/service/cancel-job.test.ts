/** `quorate jobs cancel`. */
import { expect, onTestFinished, test } from 'vitest';
import { startNode } from '../../support/api/running-node.ts';
import { asked, quorate } from '../command.ts';

test('a job is cancelled in two steps, and one that does not exist is not added', async () => {
  const node = await startNode();
  onTestFinished(() => node.stop());
  const at = ['--url', await node.server.listen({ host: '127.0.0.1', port: 0 })];
  await quorate(['upgrade', 'finish', ...at]);
  expect((await quorate(['jobs', 'cancel', 'j', ...at])).exit).toBe(1);
  await quorate(['jobs', 'submit', 'j', '--datacenters', 'east,west', ...at]);

  const { out } = await quorate(['jobs', 'cancel', 'j', ...at]);
  expect(out).toContain('j is being cancelled; it ends with the reports of east, west');
  await quorate(['jobs', 'cancel', 'j', '--now', ...at]);
  expect(await asked(['jobs', 'show', 'j', ...at])).toMatchObject({ status: 'cancelled' });
});
