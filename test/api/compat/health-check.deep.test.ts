/** The check that an operator of the source system runs after a deployment, against three real nodes. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { startCluster } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';

const CHECK = `
import json, sys, urllib.request
with urllib.request.urlopen(sys.argv[1] + '/status') as answer:
    status = json.load(answer)
print('Leader:', status.get('leader_id', 'NONE'))
print('Voters alive:', status.get('voters_alive'))
print('Alive peers:', status.get('alive_peers'))
`;

async function check(url: string): Promise<string> {
  const { stdout } = await promisify(execFile)('python3', ['-c', CHECK, url]);
  return stdout;
}

test('it prints the leader and how many voters are alive, at every node, and misses one that is gone', async () => {
  // The leader has to stay the same, also on a busy machine.
  const cluster = await startCluster(['n1', 'n2', 'n3'], { settings: { RAFT_ELECTION: '3s' } });
  const urlOf = (id: string): string => cluster.node(id).url;
  const leader_id = String((await connect(urlOf('n1')).cluster.raft()).leader_id);
  for (const id of cluster.ids) {
    const expected = `Leader: ${leader_id}\nVoters alive: 3\nAlive peers: 2\n`;
    await until(`${id} sees all`, async () => (await check(urlOf(id))) === expected);
  }

  const gone = cluster.ids.find((id) => id !== leader_id)!;
  await cluster.kill(gone);
  const expected = `Leader: ${leader_id}\nVoters alive: 2\nAlive peers: 1\n`;
  await until('the leader misses it', async () => (await check(urlOf(leader_id))) === expected);
  expect(await connect(urlOf(leader_id)).cluster.status()).toMatchObject({
    voter_quorum_size: 2,
    voter_quorum_ok: true,
  });
});
