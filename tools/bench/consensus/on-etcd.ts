/** Three nodes in the mode etcd, on three members of etcd. The CPU, memory and fsyncs of ours include those of etcd. */
import { figure } from '../../table.ts';
import type { Benchmark, Settings } from '../harness/benchmark.ts';
import type { Report } from '../harness/report.ts';
import { series } from '../harness/series.ts';
import { against } from '../load/contest.ts';
import type { Founding } from '../systems/cluster.ts';
import { etcd, etcdVersion } from '../systems/etcd.ts';
import { quorateWith } from '../systems/quorate.ts';
import { GRPC, STREAM } from './against-etcd.ts';
import { killLeaders } from './failover.ts';

/** Each kill waits for a lease to end, so `--times` would take minutes. */
const KILLS_PER_ROUND = 2;

const quorateOnEtcd: Founding = async (directory, settings) => {
  const store = await etcd()(directory, settings);
  const found = quorateWith({
    QUORATE_CONSENSUS_MODE: 'etcd',
    QUORATE_ETCD_ENDPOINTS: store.members.map(({ url }) => url).join(','),
  });
  return { ...(await found(directory, settings)), store };
};

const throughput = against({
  number: 'E1',
  name: 'on-etcd',
  title: 'commands per second in the mode etcd, 256 in flight, against plain puts of that etcd',
  inFlight: 256,
  rate: null,
  warmUpMs: 5_000,
  ours: { ...STREAM, found: quorateOnEtcd },
  theirs: { etcd: GRPC },
  version: etcdVersion,
  compared: 'perSecond',
  must: 1.5,
  goal: 2,
});

const FAILOVER = {
  number: 'E2',
  name: 'on-etcd-failover',
  title: 'leader in the mode etcd killed with SIGKILL → next acknowledged write',
};

async function measureFailover(settings: Settings): Promise<Report> {
  const version = etcdVersion();
  const rounds = [];
  for (let at = 1; at <= settings.rounds; at++) {
    const round = await killLeaders(quorateOnEtcd, KILLS_PER_ROUND, settings);
    settings.say(`round ${at}: ${round.ms.map(Math.round).join(', ')} ms`);
    rounds.push(round);
  }
  const times = series(rounds.flatMap(({ ms }) => ms));
  const acknowledged = rounds.reduce((sum, round) => sum + round.acknowledged, 0);
  return {
    ...FAILOVER,
    figures: [
      { label: 'Quorate, lease of 3 s', unit: 'ms', series: times, must: 4_000, best: 'low' },
    ],
    notes: [
      `${version}; ${times.rounds.length} kills`,
      `${figure(acknowledged)} acknowledged writes were looked up in the logs of all nodes`,
    ],
    failures: rounds.flatMap(({ failures }) => failures),
  };
}

export const ON_ETCD: readonly Benchmark[] = [throughput, { ...FAILOVER, run: measureFailover }];
