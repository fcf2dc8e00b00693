/** `quorate upgrade` on a node that is no part of a cluster. */
import { expect, onTestFinished, test } from 'vitest';
import { RULES_VERSION as NEWEST } from '../../src/projections/state-machine/rules.ts';
import { startNode } from '../support/api/running-node.ts';
import { asked, quorate } from '../cli/command.ts';

test('an operator sees what can be finished, finishes it, and sees that it is done', async () => {
  const node = await startNode();
  onTestFinished(() => node.stop());
  const url = await node.server.listen({ host: '127.0.0.1', port: 0 });

  const before = await quorate(['upgrade', 'status', '--url', url]);
  expect(before.out).toContain(
    `version 1 is in force; every node knows version ${NEWEST}\nfinish the upgrade`,
  );
  expect(before.out).toMatch(new RegExp(`n1 +voter +0\\.0\\.0-test +up to ${NEWEST}`));

  const finished = await asked(['upgrade', 'finish', '--url', url]);
  expect(finished).toMatchObject({
    exit: 0,
    rules_version: NEWEST,
    supported: NEWEST,
    finishes_at: null,
  });
  const after = await quorate(['upgrade', 'status', '--url', url]);
  expect(after.out).toContain(`rules version ${NEWEST} is in force; there is nothing to finish`);
  const { items } = (await node.server.inject('/v1/log?type=raise_rules_version')).json();
  expect(items).toMatchObject(Array.from({ length: NEWEST - 1 }, () => ({ actor: 'loopback' })));
});
