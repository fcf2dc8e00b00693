/** I6: everything that waits on a node that is cut off from the majority learns of it, and goes on at another node. */
import { spawn } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { type Client, connect, type QuorateError } from '../../../src/client/client.ts';
import { CampaignDirectory } from '../../support/faulty-cluster/directory.ts';
import { Listening } from '../../support/api/listening.ts';
import { HELD } from '../../support/faults/proxy.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { unlessRefused } from '../../support/processes/refused.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { PROGRAM } from '../../support/processes/quorate-command.ts';
import { startTestbed, stopTestbed } from '../../support/faulty-cluster/testbed.ts';

const JOB = 'job/7';
const PATIENT = { timeoutMs: 120_000 };
const ONCE = { ...PATIENT, retry: false };

interface RaftView {
  readonly leader_id: string | null;
}

function raftOf(client: Client, group: string): Promise<RaftView> {
  return client.request({ method: 'GET', path: '/v1/raft', query: { group } });
}

async function makeLeader(client: Client, to: string): Promise<void> {
  await until(`${to} leads main`, async () => {
    await unlessRefused(client.cluster.transfer(to), [409, 503, 504]);
    return (await raftOf(client, 'main')).leader_id === to;
  });
}

/** Creates the group. @returns the ids of the nodes, with the leader of the group first */
async function createGroup(cluster: ClusterProcesses): Promise<readonly string[]> {
  const client = cluster.client();
  await client.groups.create({ id: JOB, kind: 'job' });
  await client.propose('acquire_lock', { name: 'before', owner: 'ann' }, { group: JOB });
  const leader = await until('the group is led', async () => (await raftOf(client, JOB)).leader_id);
  return [String(leader), ...cluster.ids.filter((id) => id !== leader)];
}

/** Reads the log with long polls, until one is empty or refused. */
async function poll(client: Client, group: string): Promise<void> {
  const path = `/v1/groups/${encodeURIComponent(group)}/log`;
  for (let after = 0; ;) {
    const call = { method: 'GET', path, query: { after, wait: '60s' } } as const;
    const { covered } = await client.request<{ readonly covered: number }>(call, ONCE);
    if (covered === after) return;
    after = covered;
  }
}

/** Sends each kind of waiting request. @returns the codes of the refusals */
function refusalsOfWaits(client: Client): Promise<readonly string[]> {
  const query = { min_index: 1_000, timeout: '60s' };
  const body = { node_id: 'gpu-1', wait_seconds: 60 };
  const waits = [
    poll(client, 'main'),
    poll(client, JOB),
    client.request({ method: 'GET', path: '/v1/work', query }, ONCE),
    client.request({ method: 'POST', path: '/v1/work/claim', body }, ONCE),
  ];
  return Promise.all(
    waits.map((wait) =>
      wait.then(
        () => 'answered',
        ({ code }: QuorateError) => code,
      ),
    ),
  );
}

/** Runs `quorate log follow` until the test ends. @returns its output so far */
function follow(urls: readonly string[]): { stdout: string; stderr: string } {
  const words = ['log', 'follow', '--after', '0', '-o', 'ndjson', '--url', urls.join(',')];
  const child = spawn(process.execPath, [PROGRAM, ...words], { env: {} });
  onTestFinished(() => void child.kill('SIGKILL'));
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].on('data', (text: Buffer) => (output[name] += text.toString()));
  return output;
}

test.each(['leader', 'follower'])('waits end on a %s that is cut off', async (role) => {
  const directory = await CampaignDirectory.open(await temporaryFolder());
  const testbed = await startTestbed({ nodes: 3, network: 'proxy', directory });
  onTestFinished(async () => void (await stopTestbed(testbed)));
  const { cluster, network } = testbed;
  await cluster.healthy();
  const byRole = await createGroup(cluster);
  const ids = role === 'leader' ? byRole : byRole.toReversed();
  const [lone = '', ...rest] = ids;
  const [url = '', ...others] = ids.map((id) => cluster.node(id).url);
  const [here, majority] = [connect(url, PATIENT), connect(others, PATIENT)];
  await here.log.stats({ group: JOB });
  const groups = ['main', JOB];
  const streams = await Promise.all(groups.map((id) => Listening.connect(url, `group=${id}`)));
  const proposer = await Listening.connect(url, 'after=none');
  const followed = follow([url, ...others]);
  await until('the log is followed', () => followed.stdout.includes('create_group'));
  for (const leader of byRole.slice(0, 2).toReversed()) await makeLeader(here, leader);
  await until('the group is idle', async () => {
    const raft = await here.request({ method: 'GET', path: '/raft/status', query: { group: JOB } });
    return JSON.stringify(raft).includes('"quiesced":true');
  });
  expect(streams.map(({ closed }) => closed)).toEqual([undefined, undefined]);

  for (const id of rest) {
    await network.ways.set(lone, id, HELD);
    await network.ways.set(id, lone, HELD);
  }
  const noLeader = Array.from({ length: 4 }, () => 'no-leader');
  expect(await refusalsOfWaits(here)).toEqual(noLeader);
  for (const stream of streams) {
    expect(await stream.ends()).toMatchObject({ code: 4503 });
    expect(stream.of('error')).toMatchObject([{ problem: { code: 'no-leader' } }]);
  }

  expect(await refusalsOfWaits(here)).toEqual(noLeader);
  for (const group of groups)
    await expect(here.subscribe({ group, timeoutMs: 0 }).next()).rejects.toMatchObject({
      code: 'no-leader',
      status: 503,
    });
  expect((await here.log.read({})).items).not.toEqual([]);
  proposer.say({ kind: 'propose', ref: 1, type: 'add_work', data: { work_id: 'lost' } });
  expect(await proposer.hears('refused')).toMatchObject({ problem: { code: 'no-leader' } });

  await majority.work.add({ work_id: 'after-the-cut' });
  await until('the log is followed elsewhere', () => followed.stdout.includes('after-the-cut'));
  expect(followed.stderr).toContain(`${url}: this node has lost contact with the majority`);

  await network.ways.heal();
  const again = here.subscribe({ after: 0, types: ['add_work'] });
  expect((await again.next()).value).toMatchObject({ subject: 'after-the-cut' });
  await again.return(undefined as never);
});
