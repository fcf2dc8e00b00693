/**
 * The faults that a campaign adds to the basic process and network faults.
 *
 * | name | reach | |
 * |---|---|---|
 * | bridge | node | the others split into two halves that reach only this node and their own half |
 * | fill | node | its disk is full; if it exits, it restarts once there is room |
 * | lose | node | it is killed, and loses its disk if there are more than two voters |
 * | transfer | cluster | leadership moves to a random voter, or to the most up-to-date one |
 * | demote | node | it is a learner for a while, then votes again |
 * | remove | node | it leaves the cluster; later it joins with an empty disk |
 * | unplug | node | in namespaces: its link stays up but drops all packets |
 * | down | node | in namespaces: its link goes down |
 *
 * `demote`, `remove` and `lose` affect one node at a time, until it votes and has the entire log again. Overlapping them
 * could destroy a quorum, which no service survives.
 */
import { until } from '../../test/support/condition.ts';
import type { SmallDisk } from '../../test/support/faults/disk.ts';
import type { Begin, FaultKind, Heal } from '../../test/support/faults/nemesis.ts';
import {
  NETWORK_FAULTS,
  networkFaults,
  NODE_FAULTS,
  nodeFaults,
} from '../../test/support/faults/node-faults.ts';
import { type Condition, HELD, OPEN } from '../../test/support/faults/proxy.ts';
import { pick } from '../../test/support/linearizability/wishes.ts';
import type { Random } from '../../test/support/random.ts';
import { CABLE_FAULTS, type NetworkName } from '../../test/support/faulty-cluster/network.ts';
import type { NodeResponse } from '../../test/support/processes/node-process.ts';
import type {
  ClusterProcesses,
  NodeReport,
} from '../../test/support/processes/cluster-processes.ts';
import type { Testbed } from '../../test/support/faulty-cluster/testbed.ts';

/** The space that `fill` leaves free. */
const LEFT_BYTES = 64 * 1024;
/** How long to retry a membership change at the start of a fault, and at its end. */
const CHANGE_MS_MAX = 4_000;
const RETURN_MS_MAX = 180_000;
/** The statuses with which a change may legitimately be refused or time out. */
const REFUSALS: readonly number[] = [409, 503, 504];

export const CAMPAIGN_FAULTS: readonly FaultKind[] = [
  ...NODE_FAULTS,
  ...NETWORK_FAULTS,
  { name: 'bridge', reach: 'node', weight: 2 },
  { name: 'fill', reach: 'node', weight: 1.5 },
  { name: 'lose', reach: 'node', weight: 0.7 },
  { name: 'transfer', reach: 'cluster', weight: 2.5 },
  { name: 'demote', reach: 'node', weight: 1.5 },
  { name: 'remove', reach: 'node', weight: 0.7 },
];

/** Returns the faults that this kind of network supports. */
export function faultsIn(network: NetworkName): readonly FaultKind[] {
  return network === 'namespaces' ? [...CAMPAIGN_FAULTS, ...CABLE_FAULTS] : CAMPAIGN_FAULTS;
}

export function campaignFaults(
  { cluster, network, disks }: Testbed,
  random: Random,
): Readonly<Record<string, Begin>> {
  const { ids } = network.ways;
  const { ways } = network;
  const voters = new Voters(cluster);
  return {
    ...nodeFaults((id) => cluster.node(id)),
    ...networkFaults(ways),
    ...network.faults,
    bridge: async (bridge = '') => {
      const others = ids.filter((id) => id !== bridge);
      const half = others.slice(0, Math.ceil(others.length / 2));
      const rest = others.filter((id) => !half.includes(id));
      const set = async (condition: Condition): Promise<void> => {
        for (const one of half)
          for (const other of rest) {
            await ways.set(one, other, condition);
            await ways.set(other, one, condition);
          }
      };
      await set(HELD);
      return () => set(OPEN);
    },
    fill: async (id = '') => {
      const node = cluster.node(id);
      node.isExitExpected = true;
      // Retry, because the node's own writes change the free space.
      await until(`${id} has a full disk`, () => tryFill(disks.get(id)!));
      return async () => {
        await disks.get(id)!.empty();
        // The node may still exit, so restart it as needed until it is ready.
        await until(`${id} serves again`, () => served(cluster, id), RETURN_MS_MAX);
        node.isExitExpected = false;
      };
    },
    lose: voters.oneAtATime(async (id) => {
      const node = cluster.node(id);
      const mayLose = await voters.canLoseDisk();
      await node.kill();
      if (mayLose) await cluster.empty(id);
      return async () => {
        await node.start();
        await voters.untilVotes(id);
      };
    }),
    transfer: async () => {
      const asked = pick(random, cluster.nodes);
      const to = pick(random, [...ids, undefined]);
      const answer = await asked.request('/v1/raft/transfer?timeout=2s', 'POST', { to });
      assertExpectedStatus(answer);
      return () => undefined;
    },
    demote: voters.oneAtATime(async (id) => {
      await voters.without(id, true);
      return () => voters.restore(id);
    }),
    remove: voters.oneAtATime(async (id) => {
      await voters.without(id, false);
      return () => voters.restore(id);
    }),
  };
}

async function tryFill(disk: SmallDisk): Promise<boolean> {
  return disk.fill(LEFT_BYTES).then(
    () => true,
    () => false,
  );
}

async function served(cluster: ClusterProcesses, id: string): Promise<boolean> {
  const node = cluster.node(id);
  if (!node.isRunning) {
    await node.start();
    node.isExitExpected = true;
  }
  const answer = await node.request('/readyz');
  return answer?.status === 200;
}

/** Throws if the response has an unexpected status. */
function assertExpectedStatus(answer: NodeResponse | undefined): void {
  if (answer === undefined || answer.status === 200 || REFUSALS.includes(answer.status)) return;
  throw new Error(`answered ${answer.status}: ${JSON.stringify(answer.body)}`);
}

/** Changes the voters of the cluster. */
export class Voters {
  readonly #cluster: ClusterProcesses;
  #turn: Promise<void> = Promise.resolve();

  constructor(cluster: ClusterProcesses) {
    this.#cluster = cluster;
  }

  /** Wraps a fault so that it starts only after the previous wrapped fault has ended. */
  oneAtATime(begin: (id: string) => Promise<Heal>): Begin {
    return async (id = '') => {
      const before = this.#turn;
      let end: () => void = () => undefined;
      this.#turn = new Promise((resolve) => (end = resolve));
      await before;
      try {
        const heal = await begin(id);
        return () => Promise.resolve(heal()).finally(end);
      } catch (error) {
        end();
        throw error;
      }
    };
  }

  /** Returns whether the leader reports enough voters to survive the loss of one disk. */
  async canLoseDisk(): Promise<boolean> {
    const leading = await this.#leading();
    return leading !== undefined && leading.voters.length > 2;
  }

  /** Tries to demote or remove a voter. After a timeout the change may or may not take effect. */
  async without(id: string, isLearner: boolean): Promise<void> {
    const change = ({ voters, learners }: NodeReport): object => ({
      voters: voters.filter((voter) => voter !== id),
      learners: isLearner ? [...learners, id] : learners,
    });
    await this.#changed(change, ({ voters }) => voters.length > 2, CHANGE_MS_MAX).catch(
      () => undefined,
    );
  }

  /** Makes the node a voter again. A removed node must rejoin with an empty disk. */
  async restore(id: string): Promise<void> {
    const leading = await until('somebody leads', () => this.#leading(), RETURN_MS_MAX);
    if ([...leading.voters, ...leading.learners].includes(id)) {
      const change = ({ voters, learners }: NodeReport): object => ({
        voters: [...new Set([...voters, id])],
        learners: learners.filter((learner) => learner !== id),
      });
      await this.#changed(change, () => true, RETURN_MS_MAX);
    } else {
      const node = this.#cluster.node(id);
      await node.kill();
      await this.#cluster.empty(id);
      await node.start();
    }
    await this.untilVotes(id);
  }

  /** Waits until the node votes and has backfilled its entire log. */
  async untilVotes(id: string): Promise<void> {
    await until(
      `${id} votes`,
      async () => {
        const leading = await this.#leading();
        const own = (await this.#cluster.reports()).find((one) => one.id === id);
        const isWhole = own?.history.state === 'whole';
        return isWhole && [leading, own].every((one) => one?.voters.includes(id) === true);
      },
      RETURN_MS_MAX,
    );
  }

  /** Returns the status of the leader with the highest term. */
  async #leading(): Promise<NodeReport | undefined> {
    const seen = (await this.#cluster.reports()).filter(({ role }) => role === 'leader');
    return seen.toSorted((one, other) => other.term - one.term)[0];
  }

  async #changed(
    change: (now: NodeReport) => object,
    isFit: (now: NodeReport) => boolean,
    milliseconds: number,
  ): Promise<boolean> {
    return until(
      'the voters are changed',
      async () => {
        const now = await this.#leading();
        if (now === undefined || !isFit(now)) return false;
        const node = this.#cluster.node(now.id);
        const answer = await node.request('/v1/voters?timeout=2s', 'PUT', change(now));
        assertExpectedStatus(answer);
        return answer?.status === 200;
      },
      milliseconds,
    );
  }
}
