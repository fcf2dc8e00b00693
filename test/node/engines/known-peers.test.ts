/** What a node remembers of the others, for when its store has to go aside. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  KnownPeers,
  readPeerAddresses,
  markMustJoin,
  canRepairFromPeers,
  readJoinAddresses,
} from '../../../src/node/engines/known-peers.ts';
import { type Member, type Members, NO_MEMBERS } from '../../../src/log/format/members.ts';
import { temporaryDirectory } from '../../support/log/fixtures.ts';

const ALONE = { repairsFromPeers: true, peers: [], join: [] };

function membersOf(...ids: readonly string[]): Members {
  const voters = ids.map((id): Member => ({ id, store: `s-${id}`, addresses: [`${id}:4321`] }));
  return { voters, outgoing: [], learners: [] };
}

async function knowing(dataDir: string, ...seen: readonly Members[]): Promise<void> {
  let members = NO_MEMBERS;
  const acquaintances = new KnownPeers({
    directory: dataDir,
    nodeId: 'a',
    members: () => members,
  });
  for (members of seen) await acquaintances.check();
}

test('a node whose settings name nobody knows those who take part with it, and repairs itself from them', async () => {
  const dataDir = await temporaryDirectory();
  expect(await canRepairFromPeers({ dataDir, cluster: ALONE })).toBe(false);
  await knowing(dataDir, membersOf('a', 'b'), membersOf('a', 'b', 'c'));
  expect(await readPeerAddresses({ dataDir, cluster: { ...ALONE, join: ['d:1'] } })).toEqual([
    'd:1',
    'b:4321',
    'c:4321',
  ]);
  expect(await canRepairFromPeers({ dataDir, cluster: ALONE })).toBe(true);
  const forbidden = { ...ALONE, repairsFromPeers: false };
  expect(await canRepairFromPeers({ dataDir, cluster: forbidden })).toBe(false);
  expect(await canRepairFromPeers({ dataDir, cluster: undefined })).toBe(false);
});

test('who is alone again has nobody to learn from', async () => {
  const dataDir = await temporaryDirectory();
  await knowing(dataDir, membersOf('a', 'b'), membersOf('a'));
  expect(await canRepairFromPeers({ dataDir, cluster: ALONE })).toBe(false);
});

test('they are joined only after the store went aside, and until the node takes part', async () => {
  const dataDir = await temporaryDirectory();
  await knowing(dataDir, membersOf('a', 'b'));
  expect(await readJoinAddresses(dataDir)).toEqual([]);
  await markMustJoin(dataDir);
  await knowing(dataDir, NO_MEMBERS);
  expect(await readJoinAddresses(dataDir)).toEqual(['b:4321']);
  await knowing(dataDir, membersOf('a', 'b'));
  expect(await readJoinAddresses(dataDir)).toEqual([]);
});

test('what cannot be read says nothing', async () => {
  const dataDir = await temporaryDirectory();
  await knowing(dataDir, membersOf('a', 'b'));
  const path = join(dataDir, 'others.json');
  await writeFile(path, (await readFile(path, 'utf8')).slice(0, 12));
  expect(await readPeerAddresses({ dataDir, cluster: ALONE })).toEqual([]);
  expect(await readJoinAddresses(dataDir)).toEqual([]);
});
