/** Measures Quorate with three etcd members as its engine. Its CPU, memory and fsyncs include those of etcd. */
import { figure } from '../../table.ts';
import type { Benchmark, Settings } from '../harness/benchmark.ts';
import type { Report } from '../harness/report.ts';
import { series } from '../harness/series.ts';
import { against } from '../load/contest.ts';
import type { ClusterFactory } from '../systems/cluster.ts';
import { etcd, etcdVersion } from '../systems/etcd.ts';
import { quorateWith } from '../systems/quorate.ts';
import { GRPC, STREAM } from './against-etcd.ts';
import { killLeaders } from './failover.ts';

function quorateOnEtcd(nodes: number): ClusterFactory {
  return async (directory, settings) => {
    const store = await etcd()(directory, settings);
    const nodeSettings = {
      CONSENSUS_MODE: 'etcd',
      ETCD_ENDPOINTS: store.members.map(({ url }) => url).join(','),
    };
    return { ...(await quorateWith(nodeSettings, nodes)(directory, settings)), store };
  };
}

/** Every node applies every entry, so on one machine the number of nodes decides the result. */
function throughput(name: string, nodes: number): Benchmark {
  return against({
    number: 'E1',
    name,
    title: `commands per second, ${nodes === 1 ? 'one node' : `${nodes} nodes`} on etcd, 256 in flight, against plain puts`,
    inFlight: 256,
    rate: null,
    ours: { ...STREAM, found: quorateOnEtcd(nodes) },
    // etcd is compiled ahead of time, so it needs little warm-up.
    theirs: { etcd: { ...GRPC, warmUpMs: 2_000 } },
    version: etcdVersion,
    compared: 'perSecond',
    must: 1.5,
    goal: 2,
  });
}

const FAILOVER = {
  number: 'E2',
  name: 'on-etcd-failover',
  title: 'leader in the mode etcd killed with SIGKILL → next acknowledged write',
};

/** Each round kills the leader of the same cluster once. */
async function measureFailover(settings: Settings): Promise<Report> {
  const version = etcdVersion();
  const { ms, acknowledged, failures } = await killLeaders(
    quorateOnEtcd(3),
    settings.rounds,
    settings,
  );
  return {
    ...FAILOVER,
    figures: [{ label: 'Quorate', unit: 'ms', series: series(ms), must: 4_000, best: 'low' }],
    notes: [
      `${version}; ${ms.length} kills`,
      `${figure(acknowledged)} acknowledged writes were looked up in the logs of all nodes`,
    ],
    failures,
  };
}

export const ON_ETCD: readonly Benchmark[] = [
  throughput('on-etcd', 3),
  throughput('on-etcd-alone', 1),
  { ...FAILOVER, run: measureFailover },
];
