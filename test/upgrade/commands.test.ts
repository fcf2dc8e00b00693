/** `quorate upgrade` on a node that is no part of a cluster. */
import { expect, onTestFinished, test } from 'vitest';
import { startNode } from '../support/api/running-node.ts';
import { asked, quorate } from '../cli/command.ts';

test('an operator sees what can be finished, finishes it, and sees that it is done', async () => {
  const node = await startNode();
  onTestFinished(() => node.stop());
  const url = await node.server.listen({ host: '127.0.0.1', port: 0 });

  const before = await quorate(['upgrade', 'status', '--url', url]);
  expect(before.out).toMatch(/version 1 is in force; every node knows version 3\n.*upgrade finish/);
  expect(before.out).toMatch(/n1 +voter +0\.0\.0-test +up to 3/);

  const finished = await asked(['upgrade', 'finish', '--url', url]);
  expect(finished).toMatchObject({ exit: 0, rules_version: 3, supported: 3, finishes_at: null });
  const after = await quorate(['upgrade', 'status', '--url', url]);
  expect(after.out).toContain('rules version 3 is in force; there is nothing to finish');
  const { items } = (await node.server.inject('/v1/log?type=raise_rules_version')).json();
  expect(items).toMatchObject([{ actor: 'loopback' }, { actor: 'loopback' }]);
});
