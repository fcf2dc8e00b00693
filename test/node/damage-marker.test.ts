/** What a node that ends of a fault leaves for its next start. */
import { expect, test } from 'vitest';
import { markDamage } from '../../src/node/damage-marker.ts';
import { LogError } from '../../src/log/format/log-error.ts';
import { readDamageMark } from '../../src/log/recovery/quarantine.ts';
import { DivergenceError } from '../../src/protocols/group/digest-check.ts';
import { temporaryDirectory } from '../support/log/fixtures.ts';

const REPAIRS = { repairsFromPeers: true, peers: [], join: ['127.0.0.1:4321'] };
const DAMAGED = new LogError('damaged', 'a bit was flipped');

test('a damaged store is marked, and one that decides differently is marked for certain', async () => {
  const [damaged, differs] = [await temporaryDirectory(), await temporaryDirectory()];
  await markDamage(DAMAGED, { dataDir: damaged, cluster: REPAIRS });
  expect(await readDamageMark(damaged)).toEqual({
    found_at: expect.any(Number),
    reason: 'a bit was flipped',
  });
  await markDamage(new DivergenceError(7), { dataDir: differs, cluster: REPAIRS });
  expect(await readDamageMark(differs)).toMatchObject({
    reason: expect.stringContaining('decides entry 7 differently'),
    certain: true,
  });
});

test('nothing is left where nobody could help, where it is forbidden, or where the store is not to blame', async () => {
  const dataDir = await temporaryDirectory();
  await markDamage(DAMAGED, { dataDir, cluster: undefined });
  await markDamage(new DivergenceError(7), {
    dataDir,
    cluster: { ...REPAIRS, repairsFromPeers: false },
  });
  await markDamage(DAMAGED, { dataDir, cluster: { ...REPAIRS, join: [] } });
  await markDamage(new LogError('no-space', 'full'), { dataDir, cluster: REPAIRS });
  await markDamage(new Error('a bug'), { dataDir, cluster: REPAIRS });
  expect(await readDamageMark(dataDir)).toBeUndefined();
});
