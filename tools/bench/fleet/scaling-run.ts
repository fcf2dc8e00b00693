/**
 * Runs one trial of workers, and prints its result as JSON. The argument is a `TrialOrder` as JSON. All workers share
 * this process, so it runs compiled, as they would in a release.
 */
import { realClock } from '../../../src/base/real-clock.ts';
import type { Settings } from '../harness/benchmark.ts';
import { type Cluster, cpuOf, rssOf, running, settled, withCluster } from '../systems/cluster.ts';
import { quorateOnFixedPorts } from '../systems/quorate.ts';
import { SimulatedService } from './simulated-service.ts';
import { type Service, type Trial, type TrialPlan, WorkerTrial } from './worker-trial.ts';

export interface TrialOrder {
  readonly nodes: 'real' | 'simulated';
  readonly plan: Omit<TrialPlan, 'say'>;
  readonly settings: Omit<Settings, 'say'>;
}

async function serviceOf(cluster: Cluster): Promise<Service> {
  const leader = await settled(cluster);
  const members = [leader, ...cluster.members.filter((member) => member !== leader)];
  return {
    urls: members.map(({ url }) => url),
    // A listener for each worker would make Node.js warn of a leak.
    environment: { clock: realClock, onTerminate: () => () => undefined },
    usage: async () => {
      const [cpuSeconds, memoryMib] = await Promise.all([cpuOf(cluster), rssOf(cluster)]);
      const { index = Number.NaN, term = Number.NaN } = { ...(await leader.status()) };
      return { cpuSeconds, memoryMib, index, term };
    },
    killFirst: () => leader.kill(),
    killAll: () => Promise.all(running(cluster).map((member) => member.kill())),
    restart: async () => {
      await Promise.all(members.filter(({ isRunning }) => !isRunning).map((one) => one.start()));
      await settled(cluster);
    },
  };
}

function run({ nodes, plan, settings }: TrialOrder): Promise<Trial> {
  const say = (line: string): void => console.error(line);
  const use = (service: Service): Promise<Trial> =>
    new WorkerTrial(service, { ...plan, say }).run();
  return nodes === 'simulated'
    ? SimulatedService.run(use)
    : withCluster(quorateOnFixedPorts, { ...settings, say }, async (cluster) =>
        use(await serviceOf(cluster)),
      );
}

console.log(JSON.stringify(await run(JSON.parse(process.argv[2]!) as TrialOrder)));
