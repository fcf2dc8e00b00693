import { expect, onTestFinished, test } from 'vitest';
import { startNode } from '../../support/api/running-node.ts';
import { Asking } from '../ask.ts';

const DOOR = '/v1/locks/door';

test('a conditional read of a lock never hides a change of its waiters', async () => {
  const node = await startNode();
  onTestFinished(() => node.stop());
  for (const version of [2, 3])
    await node.group.propose({ type: 'raise_rules_version', data: { version } }, 'control');
  const ask = new Asking(node.server);
  let etag = '"0"';
  const readAgain = async () => {
    const { status, headers, text } = await ask.get(DOOR, { 'if-none-match': etag });
    etag = String(headers['etag']);
    return [status, ...(text.match(/bob|cem/g) ?? [])];
  };
  const send = (type: string, owner: string) =>
    ask.post('/v1/commands', { type, data: { name: 'door', owner } });

  await ask.put(DOOR, { owner: 'ann', ttl_seconds: 3600 });
  expect([await readAgain(), await readAgain()]).toEqual([[200], [304]]);
  await send('join_lock_line', 'bob');
  expect(await readAgain()).toEqual([200, 'bob']);
  await send('join_lock_line', 'cem');
  await send('leave_lock_line', 'bob');
  expect(await readAgain()).toEqual([200, 'cem']);
  await send('leave_lock_line', 'cem');
  expect([await readAgain(), await readAgain()]).toEqual([[200], [304]]);
});
