import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { serveNode } from '../served.ts';

test('items whose ids are words of a path are read back', async () => {
  const { work } = connect((await serveNode()).url);
  for (const work_id of ['stats', 'claim', 'batch', '..']) {
    expect(await work.get(work_id)).toBeUndefined();
    await work.add({ work_id });
    expect(await work.get(work_id)).toMatchObject({ work_id, status: 'pending' });
  }
});

test.each(['.', '..'])('the name %s reaches what it names', async (name) => {
  const { work, locks } = connect((await serveNode()).url);
  const { token } = await locks.acquire(name, { owner: 'ann' });
  expect(await locks.get(name)).toMatchObject({ name, token });
  await work.add({ work_id: name });
  await work.cancel(name);
  expect(await work.get(name)).toMatchObject({ status: 'cancelled' });
});
