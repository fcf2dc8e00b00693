/** I3 to I7 in the mode etcd: three node processes on a real etcd, with clients that keep working through each fault. */
import { expect, onTestFinished, test } from 'vitest';
import { connect, type QuorateError } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { Audience } from '../../support/etcd/audience.ts';
import { connectWith } from '../../support/etcd/connect.ts';
import { NODE_IDS, startOnEtcd } from '../../support/etcd/nodes-on-etcd.ts';
import { RealEtcd } from '../../support/etcd/real-etcd.ts';
import { HELD, Link } from '../../support/faults/proxy.ts';
import { quorate } from '../../support/processes/quorate-command.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';

const MIB = 1024 * 1024;

interface Scene {
  readonly etcd: RealEtcd;
  readonly cluster: ClusterProcesses;
  readonly audience: Audience;
  /** One proxy for each member of etcd, which all nodes use. */
  readonly links: readonly Link[];
}

type Fault = (scene: Scene) => Promise<void>;

async function startScene(etcd: RealEtcd, settings = {}): Promise<Scene> {
  const targets = etcd.members.map(({ port }) => ({ host: '127.0.0.1', port }));
  const links = await Promise.all(targets.map((target) => Link.open(target)));
  for (const link of links) onTestFinished(() => link.close());
  const ETCD_ENDPOINTS = links.map(({ port }) => `127.0.0.1:${port}`).join();
  const cluster = await startOnEtcd({ ETCD_ENDPOINTS, ...settings });
  return { etcd, cluster, links, audience: await Audience.of(cluster) };
}

async function survive(scene: Scene, faults: Readonly<Record<string, Fault>>): Promise<void> {
  await scene.audience.progress('the start');
  for (const [name, fault] of Object.entries(faults)) {
    await fault(scene);
    await scene.audience.progress(name);
  }
  expect(scene.cluster.ids).toEqual(NODE_IDS);
  await scene.audience.judge();
}

async function successorOf(leader: string, cluster: ClusterProcesses): Promise<void> {
  const witness = NODE_IDS.find((id) => id !== leader)!;
  await until(`another node than ${leader} leads`, async () => {
    const { leader: now } = await cluster.members(witness);
    return now !== null && now !== leader;
  });
}

/** The node returns after etcd has discarded the revisions that it missed. */
const killLeaderAndCompact: Fault = async ({ cluster, audience, etcd }) => {
  const leader = await cluster.leader();
  await cluster.kill(leader);
  await successorOf(leader, cluster);
  await audience.progress('the election');
  await etcd.compact();
  await cluster.startAll();
};

/** The thawed node believes that it leads, and has requests waiting. */
const freezeLeader: Fault = async ({ cluster }) => {
  const leader = await cluster.leader();
  await cluster.node(leader).freeze();
  await successorOf(leader, cluster);
  await cluster.write(NODE_IDS.find((id) => id !== leader)!);
  cluster.node(leader).thaw();
};

/** etcd applies transactions whose answers never arrive. */
const loseAnswers: Fault = async ({ etcd, cluster, links }) => {
  const written: string[] = [];
  for (const id of NODE_IDS) {
    const before = await etcd.revision();
    for (const link of links) link.set('back', HELD);
    const writing = cluster.write(id);
    await until('etcd has applied a write', async () => (await etcd.revision()) > before);
    for (const link of links) link.reset();
    for (const link of links) link.heal();
    written.push(await writing);
  }
  const subject = written.map((id) => `work:${id}`);
  const range = { types: ['add_work'], subject };
  const { items } = await cluster.client().log.read(range, { consistency: 'linearizable' });
  const applied = items.filter(({ outcome }) => outcome === 'applied');
  expect(applied.map((entry) => entry.subject)).toEqual(written);
};

const killEtcdLeader: Fault = async ({ etcd, audience }) => {
  await (await etcd.leader()).process.kill();
  await audience.progress('the election in etcd');
  await etcd.resume();
};

const freezeEtcdLeader: Fault = async ({ etcd, audience }) => {
  const { process } = await etcd.leader();
  await process.freeze();
  await audience.progress('the election in etcd');
  process.thaw();
};

/** Expects that no node acknowledges a write or answers a linearizable read. */
async function expectOutage(cluster: ClusterProcesses): Promise<void> {
  const calls = NODE_IDS.flatMap((id) => {
    const { locks } = connect(cluster.node(id).url, { timeoutMs: 1_000 });
    return [locks.acquire(`outage-${id}`, { owner: id }), locks.get('outage')];
  });
  const results = await Promise.allSettled(calls);
  expect(results.filter(({ status }) => status === 'fulfilled')).toEqual([]);
}

async function expectAlert(url: string, kind: string): Promise<void> {
  const alerts = async () => (await connect(url).overview.get({ consistency: 'local' })).alerts;
  await expect.poll(alerts).toContainEqual(expect.objectContaining({ kind }));
}

/** Expects that the alerts, a refusal and `quorate check` point to etcd, and not to the voters. */
async function expectAdvice(url: string): Promise<void> {
  await expectAlert(url, 'etcd-unreachable');
  const refused = await fetch(`${url}/v1/locks/outage?timeout=1s`);
  expect(await refused.json()).toMatchObject({
    code: 'no-leader',
    detail: expect.stringContaining('check that etcd and a voter are running'),
  });
  const { stdout } = await quorate('check', '--url', url);
  expect(stdout).toMatch(/^✗ +etcd +this node has no lease in etcd/m);
  expect(stdout).not.toMatch(/majority|recover/);
}

const restartEtcd: Fault = async ({ etcd, cluster }) => {
  await etcd.kill();
  await expectOutage(cluster);
  await expectAdvice(cluster.node('node-1').url);
  await etcd.resume();
};

const freezeEtcd: Fault = async ({ etcd, cluster }) => {
  await etcd.members[0]!.process.freeze();
  await expectOutage(cluster);
  etcd.members[0]!.process.thaw();
};

/** Together they exceed the default limits of gRPC, for a node that reads them at once. */
const sendLargestCommands: Fault = async ({ cluster }) => {
  const leader = await cluster.leader();
  const late = cluster.node(NODE_IDS.find((id) => id !== leader)!);
  const config = { text: 'x'.repeat(MIB - 2_000) };
  await late.freeze();
  const { work } = connect(cluster.node(leader).url, { timeoutMs: 120_000 });
  const added = await Promise.all([1, 2, 3, 4, 5].map(() => work.add({ queue: 'large', config })));
  late.thaw();
  const read = await connect(late.url, { timeoutMs: 120_000 }).work.get(added[4]!.work_id);
  expect(read?.config).toEqual(config);
};

function unreadinessOf(url: string): Promise<string> {
  return connect(url)
    .cluster.ready()
    .then(String, ({ message }: QuorateError) => message);
}

/** Another user fills etcd until it raises NOSPACE. An operator then frees the space. */
const fillEtcd: Fault = async ({ etcd, cluster }) => {
  const store = await connectWith({ ETCD_ENDPOINTS: etcd.endpoints });
  const put = { kind: 'put', key: '/other/ballast', value: Buffer.alloc(MIB) } as const;
  const fill = () => store.txn({ conditions: [], success: [put], failure: [] }).then(() => false);
  await until('etcd is full', () => fill().catch(({ kind }) => kind === 'no_space'));
  for (const id of NODE_IDS)
    await expect.poll(() => unreadinessOf(cluster.node(id).url)).toContain('etcdctl alarm disarm');
  const { url } = cluster.node('node-1');
  const { work, cluster: node } = connect(url);
  await expectAlert(url, 'etcd-full');
  // A full etcd grants no lease. If a busy machine lets the leader's lease end now, nobody leads until there is space.
  await until('new work is refused', async () => {
    const status = await work.add({}, { retry: false }).then(
      () => expect.unreachable('a full etcd took new work'),
      (error: QuorateError) => error.status,
    );
    return status === 429 || (status === 503 && (await node.raft()).leader_id === null);
  });
  await etcd.compact();
  await etcd.ctl('defrag');
  await etcd.ctl('alarm', 'disarm');
  await cluster.client().work.add({});
};

test('on three members of etcd, leaders of both systems are killed and frozen, and answers are lost', async () => {
  const scene = await startScene(await RealEtcd.start({ members: 3 }));
  await survive(scene, {
    killLeaderAndCompact,
    killEtcdLeader,
    freezeLeader,
    freezeEtcdLeader,
    loseAnswers,
    sendLargestCommands,
  });
});

test('on one member, etcd is restarted, frozen and filled, and the leader is killed', async () => {
  const etcd = await RealEtcd.start({ flags: [`--quota-backend-bytes=${16 * MIB}`] });
  const scene = await startScene(etcd, { ETCD_QUOTA: '16MiB' });
  await survive(scene, {
    restartEtcd,
    freezeEtcd,
    loseAnswers,
    fillEtcd,
    killLeaderAndCompact,
    freezeLeader,
  });
});
