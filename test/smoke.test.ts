/** A short path through a real process, so that `npm test` notices a build that does not run. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../src/client/client.ts';
import { digestOf, offlineDigest } from './support/processes/digest.ts';
import { startNode } from './support/processes/fixtures.ts';
import { temporaryFolder } from './support/folder.ts';

test('a killed node starts again with everything it acknowledged, and its log replays to the same state', async () => {
  const directory = join(await temporaryFolder(), 'data');
  // The test must pass on a disk that is nearly full.
  const settings = { DISK_THROTTLE: '0.999', DISK_REJECT: '1' };
  const node = await startNode({ directory, settings });
  const work_id = 'w1';
  const { work } = connect(node.url);
  await work.add({ work_id });
  const [claimed] = await work.claim({ node_id: 'gpu-7', lease_seconds: 3_600 });
  await node.kill();

  const again = await startNode({ directory, settings });
  const { work: after } = connect(again.url);
  expect(await after.get(work_id)).toMatchObject({ status: 'claimed' });
  await after.complete(claimed!);
  const standing = await digestOf(again.url);
  expect(await again.stop()).toEqual({ code: 0, signal: null });
  expect(await offlineDigest(directory, standing.index)).toEqual(standing);
});
