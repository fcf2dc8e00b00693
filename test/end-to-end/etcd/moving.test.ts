/** The procedures of `docs/etcd.md` with real processes: moving between the engines, and restoring etcd. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import type { Settings } from '../../support/etcd/connect.ts';
import { NODE_IDS, startOnEtcd } from '../../support/etcd/nodes-on-etcd.ts';
import { RealEtcd } from '../../support/etcd/real-etcd.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { quorate } from '../../support/processes/quorate-command.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';

const GROUP = 'job/7';
const RAFT = { CONSENSUS_MODE: 'raft' };

/** Takes a lock in `main` and one in another group at each step. */
class Tokens {
  readonly #cluster: ClusterProcesses;
  readonly #held = new Map<string, readonly number[]>();
  #newest = [0, 0];

  constructor(cluster: ClusterProcesses) {
    this.#cluster = cluster;
  }

  /** Expects that the new fencing tokens are above all earlier ones, and that the earlier locks are unchanged. */
  async expectRise(name: string): Promise<void> {
    const client = this.#cluster.client();
    const acquire = async (group: string): Promise<number> => {
      const lock = { name, owner: 'ann', ttl_seconds: 3_600 };
      return Number((await client.propose('acquire_lock', lock, { group })).token);
    };
    const tokens = await Promise.all(['main', GROUP].map(acquire));
    for (const [at, token] of tokens.entries()) expect(token).toBeGreaterThan(this.#newest[at]!);
    this.#newest = tokens;
    this.#held.set(name, tokens);
    for (const [each, [token]] of this.#held)
      expect(await client.locks.get(each)).toMatchObject({ token });
    await this.#cluster.agreed();
  }
}

async function succeed(...words: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await quorate(...words);
  expect(code, stdout + stderr).toBe(0);
}

/** Expects that a job keeps its leader, that the log passes an audit, and that the dashboard is served. */
async function expectServices(cluster: ClusterProcesses): Promise<void> {
  const client = cluster.client();
  await client.jobs.set('nightly');
  await client.jobs.lead('nightly', { leader_id: 'gate-1' });
  await expect(client.jobs.lead('nightly', { leader_id: 'gate-2' })).rejects.toMatchObject({
    code: 'already-claimed',
  });
  const { url } = cluster.node('node-2');
  await succeed('log', 'verify', '--url', url);
  expect(await (await fetch(url, { headers: { accept: 'text/html' } })).text()).toMatch(
    /^<!doctype html>/i,
  );
}

async function move(cluster: ClusterProcesses, settings: Settings): Promise<void> {
  const startFirst = () => cluster.start('node-1', { PEERS: cluster.peers, ...settings });
  const file = join(await temporaryFolder(), 'fleet.backup');
  await succeed('backup', file, '--url', NODE_IDS.map((id) => cluster.node(id).url).join());
  await cluster.stop();
  await expect(startFirst()).rejects.toThrow(/"code":78[^]*backup/);
  await Promise.all(NODE_IDS.map((id) => cluster.empty(id)));
  await succeed('restore', file, '--data-dir', cluster.directory('node-1'), '--node-id', 'node-1');
  await startFirst();
  await cluster.startAll(settings);
  await until('all nodes vote in both groups', async () => {
    const first = connect(cluster.node('node-1').url, { timeoutMs: 120_000 });
    const views = await Promise.all(['main', GROUP].map((id) => first.cluster.raftOf(id)));
    return views.every(({ voters }) => voters.length === NODE_IDS.length);
  });
}

/** Replaces the data of etcd under running nodes, which must stop, and starts them with RESTORED. */
async function restoreEtcd(
  cluster: ClusterProcesses,
  etcd: RealEtcd,
  snapshot?: string,
): Promise<void> {
  await etcd.restore(snapshot);
  for (const node of NODE_IDS.map((id) => cluster.node(id))) {
    expect((await node.ended()).code).not.toBe(0);
    expect(node.output).toContain('--restored');
  }
  await cluster.startAll({ CONSENSUS_MODE: 'etcd', RESTORED: 'yes' });
}

test('a cluster moves from Raft to etcd, outlives a restored and a lost etcd, and moves back', async () => {
  const etcd = await RealEtcd.start({ members: 3 });
  const cluster = await startOnEtcd({ ETCD_ENDPOINTS: etcd.endpoints, ...RAFT });
  const tokens = new Tokens(cluster);
  await cluster.client().groups.create({ id: GROUP, kind: 'job' });
  await tokens.expectRise('on-raft');

  await move(cluster, { CONSENSUS_MODE: 'etcd' });
  await tokens.expectRise('on-etcd');
  expect(await cluster.client().cluster.status()).toMatchObject({ group: { engine: 'etcd' } });

  const snapshot = await etcd.snapshot();
  await tokens.expectRise('after-the-snapshot');
  await restoreEtcd(cluster, etcd, snapshot);
  await tokens.expectRise('on-restored-etcd');
  await restoreEtcd(cluster, etcd);
  await tokens.expectRise('on-empty-etcd');
  await expectServices(cluster);

  await move(cluster, RAFT);
  await etcd.kill();
  await tokens.expectRise('on-raft-again');
});
