import { expect, onTestFinished, test } from 'vitest';
import { startNode } from '../../support/api/running-node.ts';
import { ADMIN, startMachineNode } from '../access/machine-node.ts';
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

test.each([
  [3, /^W\/"\d+"$/, 200],
  [4, /^"\d+-[0-9a-f]{16}"$/, 304],
])(
  'under rules version %i, each ETag of an item is good for If-Match',
  async (rules, form, again) => {
    const { ask } = await startMachineNode(rules);
    const read = (etag = '', query = '') =>
      ask.get(`/v1/work/w${query}`, { ...ADMIN, 'if-none-match': etag });
    const { index } = (await ask.post('/v1/work', { work_id: 'w' }, ADMIN)).body;
    await ask.post('/v1/work', { work_id: 'next', depends_on: ['w'] }, ADMIN);
    const { status, headers, body } = await read(`"${index}"`);
    const etag = String(headers['etag']);
    expect([status, etag, body.changed_index]).toEqual([200, expect.stringMatching(form), index]);
    expect((await read(etag)).status).toBe(again);
    expect((await read(etag, `?at=${index + 1}`)).status).toBe(again);
    expect((await read(etag, `?at=${index}`)).status).toBe(200);

    const write = async (verb: string, tag: string) =>
      (await ask.post(`/v1/work/w/${verb}`, {}, { ...ADMIN, 'if-match': tag })).status;
    expect(await write('cancel?dry_run=true', `"${index}"`)).toBe(200);
    expect([await write('cancel', etag), await write('retry', etag)]).toEqual([200, 412]);
  },
);

test('a job of a group that was made again is no 304, although its index repeats', async () => {
  const lives = await Promise.all(
    ['first', 'second'].map(async (life) => {
      const { node, ask } = await startMachineNode();
      Object.assign(node.node, { wake: () => Promise.resolve(node.group) });
      await ask.put('/v1/jobs/j', {}, ADMIN);
      await ask.put('/v1/jobs/j/callback', { callback_addr: `${life}:80` }, ADMIN);
      return (etag = '') => ask.get('/v1/jobs/j?group=job/j', { ...ADMIN, 'if-none-match': etag });
    }),
  );
  const first = await lives[0]!();
  const second = await lives[1]!(String(first.headers['etag']));
  expect([second.status, second.body.changed_index]).toEqual([200, first.body.changed_index]);
});
