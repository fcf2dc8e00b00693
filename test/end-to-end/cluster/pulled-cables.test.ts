/** Nodes in network namespaces of their own: what loses packets is no proxy that holds them. */
import { expect, onTestFinished, test } from 'vitest';
import { CampaignDirectory } from '../../support/faulty-cluster/directory.ts';
import type { Heal } from '../../support/faults/nemesis.ts';
import { HELD, OPEN } from '../../support/faults/proxy.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { lacks } from '../../support/processes/machine-permits.ts';
import type { ClusterProcesses, NodeReport } from '../../support/processes/cluster-processes.ts';
import { startTestbed, stopTestbed } from '../../support/faulty-cluster/testbed.ts';

type Begin = (id: string) => Promise<Heal>;

test.skipIf(lacks('network namespaces'))(
  'a leader whose cable is pulled or dead, or who is heard by nobody, promises nothing, another leads, and all agree when its cable is well',
  async () => {
    const ended: string[] = [];
    const testbed = await startTestbed({
      nodes: 3,
      network: 'namespaces',
      directory: await CampaignDirectory.open(await temporaryFolder()),
      onUnexpectedExit: (line) => ended.push(line),
    });
    onTestFinished(async () => void (await stopTestbed(testbed)));
    const { cluster, network } = testbed;
    const { faults, ways } = network;
    const unheard: Begin = async (id) => {
      const set = async (condition: typeof HELD): Promise<void> => {
        for (const other of cluster.ids.filter((one) => one !== id))
          await ways.set(id, other, condition);
      };
      await set(HELD);
      return () => set(OPEN);
    };
    for (const begin of [faults['unplug'] as Begin, faults['down'] as Begin, unheard]) {
      const { leader, term } = await cluster.healthy();
      const old = String(leader);
      const heal = await begin(old);
      const next = await until('another leads', () => leadingBeyond(cluster, term));
      expect(next.id).not.toBe(old);
      // Its clients are on its machine and still reach it; what they want it cannot promise any more.
      const answer = await cluster.node(old).request(`/v1/locks/of-${term}?timeout=1s`);
      expect(answer?.status).toBe(503);
      await heal();
    }
    await cluster.healthy();
    expect(await stopTestbed(testbed)).toEqual([]);
    expect(ended).toEqual([]);
  },
);

async function leadingBeyond(
  cluster: ClusterProcesses,
  term: number,
): Promise<NodeReport | undefined> {
  const seen = await cluster.reports();
  return seen.find((one) => one.role === 'leader' && one.term > term);
}
