/**
 * What a command led to can be read at any moment after it was answered: by index, as the answer to a retry, and on the
 * stream; while its outcome is in the page being filled, on its way to the disk, or there.
 */
import { afterEach, expect, test } from 'vitest';
import { Asking, type Said } from '../ask.ts';
import { Listening } from '../../support/api/listening.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';

/** A page of 256 outcomes is then longer than all that is kept of them in memory. */
const TEXT = 'x'.repeat(100_000);
const ITEMS = 90;

let node: RunningNode;
afterEach(() => node.stop());

async function complete(ask: Asking, work_id: string): Promise<Said> {
  await ask.post('/v1/work', { work_id });
  await ask.post('/v1/work/claim', { node_id: 'worker', work_id });
  const finish = (): Promise<Said> =>
    ask.post(`/v1/work/${work_id}/complete`, { result: { TEXT } }, { 'idempotency-key': work_id });
  const done = await finish();
  const [again, read] = await Promise.all([finish(), ask.get(`/v1/log/${done.body.index}`)]);
  expect([done.status, again.status, read.status]).toEqual([200, 200, 200]);
  expect(again.body).toEqual(done.body);
  expect(read.body.facts).toEqual(done.body.facts);
  return done;
}

test.each([1, 2])(
  'under rules version %i nothing that was answered lacks its outcome',
  async (version) => {
    node = await startNode();
    const ask = new Asking(node.server);
    if (version === 2)
      await node.group.propose({ type: 'raise_rules_version', data: { version } }, 'control');
    const url = await node.server.listen({ port: 0, host: '127.0.0.1' });
    for (let n = 0; n < ITEMS; n += 1) {
      const { body } = await complete(ask, `w${n}`);
      expect(body.facts[0]).toMatchObject({ type: 'work_completed', result: { TEXT } });
      if (n % 20 !== 0) continue;
      const listening = await Listening.connect(url, `after=${body.index - 1}`);
      await listening.reaches(body.index);
      listening.socket.terminate();
    }
  },
);
