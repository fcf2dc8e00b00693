/** The rollout from HTTP and Bully to SWIM and Raft, and back, on one cluster with work flowing. */
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { planCluster } from '../../support/processes/fixtures.ts';
import { auditNode, Ledger, readLogEntries, NO_BREACHES } from '../../support/processes/ledger.ts';
import { Load, resolveDoubts } from '../../support/processes/load.ts';
import type { NodeProcess } from '../../support/processes/node-process.ts';

const IDS = ['aws-staging', 'lambda-a10', 'lambda-h100'];
const HIGHEST = 'lambda-h100';
const PATIENCE_MS = 120_000;
/** The pause of each of six callers between two items. Every restart replays what they have written. */
const PAUSE_MS = 750;
const QUICK = { P2P_LEADER_LEASE: 1, P2P_HEARTBEAT_INTERVAL: 0.5, SWIM_PORT: 0 };

interface Phase {
  readonly SWIM_ENABLED: boolean;
  readonly MEMBERSHIP_MODE: string;
  readonly RAFT_ENABLED: boolean;
  readonly CONSENSUS_MODE: string;
}

const BASELINE: Phase = {
  SWIM_ENABLED: false,
  MEMBERSHIP_MODE: 'http',
  RAFT_ENABLED: false,
  CONSENSUS_MODE: 'bully',
};
const SWIM_HYBRID: Phase = { ...BASELINE, SWIM_ENABLED: true, MEMBERSHIP_MODE: 'hybrid' };
const SWIM_PRIMARY: Phase = { ...SWIM_HYBRID, MEMBERSHIP_MODE: 'swim' };
const RAFT_HYBRID: Phase = { ...SWIM_PRIMARY, RAFT_ENABLED: true, CONSENSUS_MODE: 'hybrid' };
const FULL: Phase = { ...RAFT_HYBRID, CONSENSUS_MODE: 'raft' };

interface Line {
  readonly msg: string;
  readonly role?: string;
  readonly term?: number;
  readonly to?: string;
}

class Rollout {
  readonly cluster: ClusterProcesses;
  readonly ledger = new Ledger();
  readonly #loads = new Map<string, Load>();
  readonly #lives: { readonly id: string; readonly node: NodeProcess }[] = [];

  constructor(cluster: ClusterProcesses) {
    this.cluster = cluster;
  }

  /** Starts a node with the variables of the replaced system, and lets a client work through it. */
  async start(id: string, phase: Phase): Promise<void> {
    const variables = Object.entries({ ...phase, ...QUICK });
    const under = ['env', ...variables.map(([name, value]) => `RINGRIFT_${name}=${value}`)];
    await this.cluster.start(id, undefined, { under });
    const node = this.cluster.node(id);
    this.#lives.push({ id, node });
    await this.cluster.ready(id);
    await this.#loads.get(id)?.stop();
    const load = await Load.start(node.url, { ledger: this.ledger, http: 2, pipelined: 0 });
    load.ease(PAUSE_MS);
    this.#loads.set(id, load);
  }

  async restartOneByOne(phase: Phase, ids: readonly string[]): Promise<void> {
    for (const id of ids) {
      expect(await this.cluster.node(id).stop()).toEqual({ code: 0, signal: null });
      await this.start(id, phase);
    }
    await this.reached(phase);
  }

  async killAndStartAll(phase: Phase): Promise<void> {
    await Promise.all(this.cluster.ids.map((id) => this.cluster.kill(id)));
    await Promise.all(IDS.map((id) => this.start(id, phase)));
    await this.reached(phase);
  }

  /** Waits until every node reports the phase, the right node leads, and more work has been acknowledged. */
  async reached(phase: Phase): Promise<void> {
    const { length } = this.ledger.acknowledged;
    if (phase.CONSENSUS_MODE === 'bully')
      await until(
        'the highest leads',
        async () => (await this.cluster.leader()) === HIGHEST,
        PATIENCE_MS,
      );
    for (const id of IDS)
      await expect
        .poll(() => this.#swimRaft(id), { timeout: PATIENCE_MS })
        .toMatchObject(statusIn(phase));
    await until('work flows', () => this.ledger.acknowledged.length > length + 10, PATIENCE_MS);
  }

  async stopWork(): Promise<void> {
    await Promise.all([...this.#loads.values()].map((load) => load.stop()));
    await resolveDoubts(this.cluster.node(HIGHEST).url, this.ledger);
  }

  /** Returns the lines with this message of all processes that ever ran. */
  lines(message: string): readonly (Line & { readonly id: string })[] {
    return this.#lives.flatMap(({ id, node }) =>
      node.output
        .split('\n')
        .filter((line) => line.endsWith(`"msg":"${message}"}`))
        .map((line) => ({ ...(JSON.parse(line) as Line), id })),
    );
  }

  async #swimRaft(id: string): Promise<unknown> {
    return (await connect(this.cluster.node(id).url).cluster.status()).swim_raft;
  }
}

/** Every field that the scripts of the replaced system read. */
function statusIn({ SWIM_ENABLED, MEMBERSHIP_MODE, RAFT_ENABLED, CONSENSUS_MODE }: Phase): object {
  const count = expect.any(Number) as number;
  return {
    membership_mode: MEMBERSHIP_MODE,
    consensus_mode: CONSENSUS_MODE,
    swim: {
      enabled: SWIM_ENABLED,
      available: true,
      started: SWIM_ENABLED,
      alive_count: IDS.length,
      suspected_count: 0,
      failed_count: 0,
    },
    raft: {
      enabled: RAFT_ENABLED,
      available: true,
      initialized: true,
      ready: RAFT_ENABLED,
      is_leader: expect.any(Boolean) as boolean,
      leader_address: expect.stringMatching(/^127\.0\.0\.1:\d+$/) as string,
      work_queue_size: count,
      pending_jobs: count,
    },
    http: { alive_peers: count },
    hybrid_status: { swim_fallback_active: false, raft_fallback_active: false },
  };
}

test('the five phases, forwards and back, and the rollback lose nothing, and no term has two leaders', async () => {
  const rollout = new Rollout(await planCluster(IDS));
  const { cluster, ledger } = rollout;
  await rollout.killAndStartAll(BASELINE);
  for (const phase of [SWIM_HYBRID, SWIM_PRIMARY, RAFT_HYBRID, FULL])
    await rollout.restartOneByOne(phase, IDS);
  for (const phase of [RAFT_HYBRID, SWIM_PRIMARY, SWIM_HYBRID, BASELINE])
    await rollout.restartOneByOne(phase, IDS.toReversed());
  await rollout.killAndStartAll(FULL);
  await rollout.killAndStartAll(BASELINE);
  await rollout.stopWork();

  await cluster.agreed();
  for (const id of IDS) expect(await auditNode(cluster.node(id).url, ledger)).toEqual(NO_BREACHES);

  const led = rollout.lines('raft_became').filter(({ role }) => role === 'leader');
  expect(led.length).toBeGreaterThan(8);
  expect(new Set(led.map(({ term }) => term)).size).toBe(led.length);

  // A preference never moves leadership down, so it cannot go back and forth.
  const handOvers = rollout.lines('handing_over_by_preference');
  expect(handOvers.length).toBeGreaterThan(0);
  expect(handOvers.filter(({ id, to }) => to! <= id)).toEqual([]);
  const entries = [...(await readLogEntries(cluster.node(HIGHEST).url, 0)).values()];
  expect(entries.map(({ data }) => data['reason'])).toContainEqual(
    expect.stringContaining('the mode bully prefers the highest node id'),
  );
});
