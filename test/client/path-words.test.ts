import { expect, test } from 'vitest';
import { connect } from '../../src/client/client.ts';
import { serveNode } from './served.ts';

test('items whose ids are words of a path are read back', async () => {
  const { work } = connect((await serveNode()).url);
  for (const work_id of ['stats', 'claim', 'batch', '..']) {
    expect(await work.get(work_id)).toBeUndefined();
    await work.add({ work_id });
    expect(await work.get(work_id)).toMatchObject({ work_id, status: 'pending' });
  }
});
