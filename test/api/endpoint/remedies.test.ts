/** A refusal names the field, its value, the cause and the remedy. The log keeps the text of the rule. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { explainRefusal } from '../../../src/api/endpoint/remedies.ts';
import { Asking } from '../ask.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';
import { refuseFor } from '../../../src/projections/state-machine/outcome.ts';
import { GROUP_PROJECTIONS, MAIN_PROJECTIONS } from '../../../src/projections/registry.ts';

let node: RunningNode;
let ask: Asking;
beforeAll(async () => {
  node = await startNode();
  ask = new Asking(node.server);
});
afterAll(() => node.stop());

test('the answer completes the refusal of a rule, and the log keeps it as it was', async () => {
  const acquire = (owner: string) =>
    ask.post('/v1/commands', { type: 'acquire_lock', data: { name: 'gate', owner } });
  await acquire('ann');
  const { body } = await acquire('bob');
  expect(body).toMatchObject({
    detail:
      'ann holds the lock (name "gate", owner "bob"); wait until the holder releases it or its lease ends',
  });
  expect(await node.group.history.fullOutcome(body.index)).toMatchObject({
    detail: 'ann holds the lock',
  });
});

test('a remedy that a projection declares is in the response, and not in the log', async () => {
  const data = { name: 'free', owner: 'ann' };
  const { body } = await ask.post('/v1/commands', { type: 'release_lock', data });
  expect(body['detail']).toMatch(/^nobody holds the lock .*; check the name, or acquire it again$/);
  expect(await node.group.history.fullOutcome(body.index)).toEqual({
    kind: 'refused',
    code: 'not-found',
    detail: 'nobody holds the lock',
  });
});

test('a refusal for a path or a header repeats its value', async () => {
  await ask.post('/v1/work', { work_id: 'h' }, { 'idempotency-key': 'k1' });
  const answers = await Promise.all([
    ask.post('/v1/wrok?secret=1'),
    ask.post('/v1/work', {}, { 'content-type': 'text/csv' }),
    ask.post('/v1/work', { work_id: 'other' }, { 'idempotency-key': 'k1' }),
    ask.post('/v1/work/h/cancel', {}, { 'if-match': '"999"' }),
  ]);
  expect(answers.map(({ body }) => body['detail'])).toEqual(
    ['path "/v1/wrok";', 'Content-Type is "text/csv"', 'Idempotency-Key "k1"', 'If-Match 999'].map(
      (words) => expect.stringContaining(words),
    ),
  );
});

test('a refused item of a batch has its remedy', async () => {
  const { text } = await ask.post('/v1/work/batch', {
    items: [{ work_id: 'w' }, { work_id: 'w' }],
  });
  expect(text).toContain('there is work w; use the one that exists, or choose another id');
});

test.each([
  ['work_id', 'a b', 'it has the wrong form; send 1 to 128 letters, digits or . _ : -'],
  [
    'unique_key',
    'é',
    'it has the wrong form; send 1 to 128 visible ASCII characters, without spaces',
  ],
  ['max_attempts', 1001, 'it is too large; send at most 1000'],
  ['max_attempts', 0, 'it is too small; send at least 1'],
  ['max_attempts', 1.5, 'it has the wrong type; send a whole number'],
])('%s of %s is refused in plain words', async (field, value, detail) => {
  const { body } = await ask.post('/v1/work', { [field]: value });
  expect(body.errors).toMatchObject([{ pointer: `/${field}`, value, detail }]);
});

test('each declared refusal gets its own remedy, whatever its values', () => {
  const reasons = [MAIN_PROJECTIONS, ...Object.values(GROUP_PROJECTIONS)]
    .flat()
    .flatMap(({ refusals = {} }) => Object.values(refusals));
  expect(reasons.length).toBeGreaterThan(30);
  for (const reason of reasons) {
    const refusal = refuseFor(reason, undefined, 'a.b', 7, 'job/1');
    const parts = [refusal.detail, reason.remedy].filter((part) => part !== null);
    expect(explainRefusal(refusal)).toBe(parts.join('; '));
  }
});

test('a text that includes its remedy is returned unchanged', () => {
  const detail = 'there are 32 webhooks; delete one first';
  expect(explainRefusal({ code: 'conflict', detail, about: { limit: 32 } }, { id: 'chat' })).toBe(
    detail,
  );
});
