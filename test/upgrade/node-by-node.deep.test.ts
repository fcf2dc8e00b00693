/** Three nodes of each earlier release become nodes of today's build, one by one, while clients write. */
import { expect, test } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { launchNode, planCluster } from '../support/processes/fixtures.ts';
import { connect } from '../../src/client/client.ts';
import { RULES_VERSION } from '../../src/projections/state-machine/rules.ts';
import type { ClusterProcesses } from '../support/processes/cluster-processes.ts';
import { until } from '../support/condition.ts';
import { programIn, quorate } from '../support/processes/quorate-command.ts';
import {
  RELEASED,
  releasedBuild,
  SECOND_RELEASE,
  THIRD_RELEASE,
} from '../support/releases/released-build.ts';
import { Writers } from './writers.ts';

const IDS = ['a', 'b', 'c'] as const;
const CLIENTS = 3;
const GROUP = 'job/j';

type Build = 'released' | 'today';

class Upgraded {
  readonly cluster: ClusterProcesses;
  readonly #released: string;
  readonly #ports: readonly number[];
  /** Nodes that clients may ask: one that is about to stop is left out. */
  #asked: readonly string[] = [];

  private constructor(cluster: ClusterProcesses, released: string, ports: readonly number[]) {
    this.cluster = cluster;
    this.#released = released;
    this.#ports = ports;
  }

  static async found(commit: string): Promise<Upgraded> {
    const [cluster, released] = [await planCluster(), await releasedBuild(commit)];
    const upgraded = new Upgraded(cluster, released, await freePorts(IDS.length));
    await Promise.all(IDS.map((id) => upgraded.start(id, 'released')));
    return upgraded;
  }

  get urls(): readonly string[] {
    return this.#asked.map((id) => this.cluster.node(id).url);
  }

  async start(id: string, build: Build): Promise<void> {
    const PEERS = IDS.map((peer, place) => `${peer}@127.0.0.1:1:${this.#ports[place]}`).join(',');
    const place = IDS.findIndex((known) => known === id);
    await this.#started(id, build, { PEERS, RAFT_PORT: String(this.#ports[place]) });
  }

  /** A node that was not there from the beginning. */
  join(id: string, build: Build, by: string): Promise<void> {
    return this.#started(id, build, { JOIN: this.cluster.node(by).url });
  }

  async stop(id: string): Promise<void> {
    this.#asked = this.#asked.filter((other) => other !== id);
    expect(await this.cluster.node(id).stop()).toEqual({ code: 0, signal: null });
  }

  async replace(id: string, build: Build): Promise<void> {
    await this.stop(id);
    await this.start(id, build);
  }

  async #started(
    id: string,
    build: Build,
    settings: Readonly<Record<string, string>>,
  ): Promise<void> {
    await this.cluster.start(
      id,
      settings,
      build === 'today' ? {} : { program: programIn(this.#released) },
    );
    await this.cluster.ready(id);
    this.#asked = [...this.#asked, id];
  }
}

/** Adds work with a field that came with rules version 2. */
function newFieldAt(url: string): Promise<object> {
  return connect(url).work.add({ on_dependency_failure: 'fail' });
}

/** Leads a job in a group and reports on it with the gate's token, which came with rules version 3. */
async function gateTokenAt(url: string): Promise<object> {
  const jobs = connect(url).jobs.in(GROUP);
  await jobs.set('j');
  const { token } = await jobs.lead('j', { leader_id: 'gate' });
  return jobs.set('j', { token });
}

async function workIdsAt(url: string): Promise<ReadonlySet<string>> {
  const ids = new Set<string>();
  const options = { limit: 1000, consistency: 'linearizable' } as const;
  for await (const { work_id } of connect(url).work.each({}, options)) ids.add(work_id);
  return ids;
}

/** Waits for a lock at each node. Neither has a line yet, and a node of a release does not know the field. */
async function waitForLock(...urls: readonly string[]): Promise<void> {
  await connect(urls).locks.acquire('door', { owner: 'first', ttl_seconds: 1 });
  await Promise.all(
    urls.map(async (url, place) => {
      const { locks } = connect(url);
      await locks.release(
        'door',
        await locks.acquire('door', { owner: `o${place}`, wait_seconds: 120 }),
      );
    }),
  );
}

const REPLACEMENTS = [
  ['b', 'today'],
  ['b', 'released'],
  ['b', 'today'],
  ['c', 'today'],
] as const;

const RELEASES = [
  {
    commit: RELEASED,
    rules: 1,
    tooNew: newFieldAt,
    tooOld: /rules version 2 is in force|a table this build does not know/,
  },
  {
    commit: SECOND_RELEASE,
    rules: 2,
    tooNew: gateTokenAt,
    tooOld: /install Quorate 0\.3\.\d+ or newer/,
  },
];

test.each(RELEASES)(
  'nodes of rules version $rules are replaced one by one while clients write, one goes back, and then the upgrade is finished',
  async ({ commit, rules, tooNew, tooOld }) => {
    const upgraded = await Upgraded.found(commit);
    const { cluster } = upgraded;
    const founder = connect(cluster.node('a').url);
    await until(
      'the rules of the release are in force',
      async () => (await founder.cluster.status()).rules_version === rules,
    );
    await founder.groups.create({ id: GROUP, kind: 'job' });
    const writers = new Writers(CLIENTS, () => upgraded.urls);

    await upgraded.replace('a', 'today');
    await cluster.change('a', '/v1/raft/transfer', { to: 'a' });
    await until('a leads', async () => (await cluster.leader()) === 'a');
    const { url } = cluster.node('a');
    const client = connect(url);
    await client.cluster.snapshot();

    // A node of the last release begins with the snapshot of a newer leader.
    await upgraded.join('d', 'released', 'a');
    await until('d votes', async () => (await cluster.members('a')).voters.includes('d'));

    for (const [id, build] of REPLACEMENTS) {
      await upgraded.replace(id, build);
      await writers.advance();
    }
    await waitForLock(url, cluster.node('d').url);

    expect(await client.cluster.upgrade()).toMatchObject({
      rules_version: rules,
      supported: rules,
      behind: ['d'],
    });
    await expect(client.cluster.finishUpgrade({ retry: false })).rejects.toMatchObject({
      status: 503,
      problem: { behind: ['d'] },
    });

    await expect(tooNew(url)).rejects.toMatchObject({ status: 400 });
    await upgraded.stop('d');
    await upgraded.join('d', 'today', 'a');
    expect(await client.cluster.upgrade()).toMatchObject({
      rules_version: rules,
      supported: RULES_VERSION,
      behind: [],
    });
    const finished = await quorate('upgrade', 'finish', '--url', url, '-o', 'json');
    expect([finished.code, JSON.parse(finished.stdout)]).toMatchObject([
      0,
      { rules_version: RULES_VERSION },
    ]);

    for (const at of upgraded.urls) await newFieldAt(at);
    // The group was founded before d joined.
    for (const id of IDS) await gateTokenAt(cluster.node(id).url);
    await writers.stop();
    const { written } = writers;
    await cluster.agreed();
    for (const id of cluster.ids) {
      const status = await connect(cluster.node(id).url).cluster.status();
      expect(status).toMatchObject({
        rules_version: RULES_VERSION,
        set_aside: [],
        unknown_entries: 0,
      });
    }
    const replayed = await quorate('log', 'replay', '--redecide', '--url', url, '-o', 'json');
    expect([replayed.code, JSON.parse(replayed.stdout)]).toMatchObject([0, { stop: null }]);
    const { total } = await client.work.stats();
    expect([written.length > 0, total]).toEqual([true, written.length + cluster.ids.length]);
    const stored = await workIdsAt(cluster.node('b').url);
    expect(written.filter((work_id) => !stored.has(work_id))).toEqual([]);

    // The last release refuses what it cannot decide by any more, and leaves the store whole.
    await upgraded.stop('c');
    const old = launchNode({
      directory: cluster.directory('c'),
      nodeId: 'c',
      program: programIn(await releasedBuild(commit)),
      settings: { RAFT_PORT: '0', JOIN: url },
    });
    expect((await old.ended()).code).not.toBe(0);
    // It meets either the entry that raised the version or a snapshot of later.
    expect(old.output).toMatch(tooOld);
    await upgraded.start('c', 'today');
    await cluster.agreed();
  },
);

test('nodes of 0.3.0 and of this build share a log, whichever leads, and one can go back', async () => {
  const upgraded = await Upgraded.found(THIRD_RELEASE);
  const { cluster } = upgraded;
  const writers = new Writers(CLIENTS, () => upgraded.urls);
  await upgraded.replace('a', 'today');
  for (const to of ['b', 'a']) {
    await cluster.change('a', '/v1/raft/transfer', { to });
    await until(`${to} leads`, async () => (await cluster.leader()) === to);
    await writers.advance();
    await cluster.client(to).cluster.snapshot();
  }
  await upgraded.replace('b', 'today');
  await upgraded.replace('a', 'released');
  await writers.advance();
  await writers.stop();

  await cluster.agreed();
  for (const url of upgraded.urls) {
    expect(await connect(url).cluster.status()).toMatchObject({ rules_version: 3, set_aside: [] });
    expect(await workIdsAt(url)).toEqual(new Set(writers.written));
  }
});
