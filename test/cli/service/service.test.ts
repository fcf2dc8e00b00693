/** The commands that use the service: work, queues, locks, assignments. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { type RunningNode, startNode, until } from '../../support/api/running-node.ts';
import { type Ended, quorate } from '../command.ts';

let node: RunningNode;
let url: string;

beforeAll(async () => {
  node = await startNode();
  url = await node.server.listen({ host: '127.0.0.1', port: 0 });
});
afterAll(() => node.stop());

function ask(line: string, ...more: readonly string[]): Promise<Ended> {
  return quorate([...line.split(' '), ...more], { QUORATE_URL: url });
}

async function data<Answer>(line: string): Promise<Answer> {
  return JSON.parse((await ask(line, '-o', 'json')).out) as Answer;
}

interface Claimed {
  readonly work_id: string;
  readonly token: number;
}

test('work is added, claimed, completed and looked up', async () => {
  const needs = 'work add a1 --queue q1 --gpu 8xH100 --memory 64GiB --cpus 0.5 --timeout 1h30m';
  expect(await ask(needs, '--config', '{"steps": 100}')).toEqual({
    exit: 0,
    out: 'a1 is pending\n',
    err: '',
  });
  expect(await data('work show a1')).toMatchObject({
    queue: 'q1',
    timeout_seconds: 5400,
    config: { steps: 100 },
    requires: { gpu_models: ['H100'], min_gpus: 8, memory_mib: 65_536, cpu_milli: 500 },
  });
  expect(await ask('work claim --as n1 --queue q1')).toMatchObject({
    exit: 1,
    out: expect.stringMatching(/no work/),
  });
  const claim = 'work claim --as n1 --queue q0,q1 --gpu 8xH100 --memory 1TiB --cpus 4 --lease 2m';
  const [claimed] = await data<readonly Claimed[]>(claim);
  expect(claimed?.work_id).toBe('a1');
  expect((await ask('work list --holder n1')).out).toMatch(/^a1 +claimed +q1 /m);
  const stale = await ask('work complete a1 1');
  expect(stale).toMatchObject({ exit: 1, out: '' });
  expect(stale.err).toMatch(/n1 holds a1/);
  const done = await ask(`work complete a1 ${claimed?.token} --result`, '{"loss": "0.1"}');
  expect(done.out).toBe('a1 is completed\n');
  expect((await ask('work show a1')).out).toMatch(/^result +\{"loss":"0.1"\}$/m);
});

test('work fails, is cancelled and offered again', async () => {
  await ask('work add f1 --queue fails');
  const [claimed] = await data<readonly Claimed[]>('work claim f1 --as n1');
  const failed = await ask(`work fail f1 ${claimed?.token} --delay 10m --error`, 'out\nof memory');
  expect(failed.out).toBe('f1 failed; it is scheduled now\n');
  expect((await ask('work show f1')).out).toMatch(/^error +out\n +of memory$/m);
  expect((await ask('work cancel f1')).out).toBe('f1 is cancelled\n');
  expect((await ask('work retry f1 --not-on n1')).out).toBe('f1 is scheduled again\n');
  expect(await data('work show f1')).toMatchObject({ excluded_nodes: ['n1'] });
});

test('a repeated key does nothing twice', async () => {
  const again = async (): Promise<Ended> => ask('work add --queue keyed k1 --key one');
  expect(await again()).toMatchObject({ exit: 0 });
  expect(await again()).toMatchObject({ exit: 0 });
  expect(await ask('work add --queue keyed k1')).toMatchObject({ exit: 1 });
});

test('a list holds as many items as were asked for, and says that there are more', async () => {
  for (const id of ['l1', 'l2', 'l3']) await ask(`work add ${id} --queue lists`);
  const some = await ask('work list --queue lists --limit 2 -o ndjson');
  expect(some.out.trim().split('\n')).toHaveLength(2);
  expect(some.err).toMatch(/more; --limit 20/);
  const all = await ask('work list --queue lists --limit 3');
  expect(all).toMatchObject({ err: '' });
  expect(all.out.trim().split('\n')).toHaveLength(4);
});

test('a queue is paused and resumed', async () => {
  await ask('work add p1 --queue pausing');
  expect((await ask('queues pause pausing')).out).toBe('pausing is paused\n');
  expect((await ask('queues list')).out).toMatch(/^pausing +paused +1 /m);
  expect(await ask('work claim --as n1 --queue pausing')).toMatchObject({ exit: 1 });
  expect((await ask('queues resume pausing')).out).toBe('pausing is open\n');
  expect(await ask('work claim --as n1 --queue pausing')).toMatchObject({ exit: 0 });
});

test('a lock is acquired, refused to others, and released', async () => {
  const acquired = await ask('locks acquire gate --owner ann --ttl 10m');
  const token = /^ann holds gate, fencing token (\d+)\n$/.exec(acquired.out)?.[1];
  expect(await ask('locks acquire gate --owner bob')).toMatchObject({ exit: 1 });
  expect((await ask('locks list --owner ann')).out).toMatch(/^gate +ann +\d+ +in (?:10|9) min/m);
  expect((await ask(`locks release gate ${token} --owner ann`)).out).toBe('gate is free\n');
  expect((await ask('locks list')).out).toBe('all locks are free\n');
});

test('assignments are listed', async () => {
  const body = JSON.stringify({ job_id: 'j1', node_id: 'n1', job_type: 'training' });
  const headers = { 'content-type': 'application/json' };
  await fetch(`${url}/v1/assignments`, { method: 'POST', headers, body });
  expect((await ask('assignments --node n1')).out).toMatch(/^j1 +assigned +n1 +training /m);
  expect((await ask('assignments --status failed')).out).toMatch(/no such assignments/);
});

test('a node is listed as draining while it holds an item, and as benched for its failures', async () => {
  await fetch(`${url}/v1/upgrade`, { method: 'POST' });
  const client = connect(url);
  const take = async (node_id: string, work_id: string) =>
    (await client.work.claim({ node_id, work_id }))[0]!;
  for (const node_id of ['broken', 'sound']) await client.nodes.register({ node_id, worker: {} });
  for (const work_id of ['b1', 'b2', 'b3', 'b4', 'b5']) {
    await client.work.add({ work_id, queue: 'bench' });
    const { token } = await take('broken', work_id);
    await client.work.fail({ work_id, token, error: 'no', delay_seconds: 0 });
    await client.work.complete({ work_id, token: (await take('sound', work_id)).token });
  }
  await until('the node is benched', async () =>
    /^broken +alive +.* no, benched /m.test((await ask('nodes')).out),
  );
  expect((await ask('nodes show broken')).out).toMatch(/^benched +until .*unbench broken/m);
  expect((await ask('nodes undrain broken')).out).toContain('still gets no work: benched');
  expect((await ask('nodes unbench broken')).out).toBe('broken takes work again\n');
  await client.work.add({ work_id: 'b6', queue: 'bench' });
  const held = await take('broken', 'b6');
  await client.nodes.drain('broken');
  expect((await ask('nodes')).out).toMatch(/^broken +alive +.* no, draining /m);
  expect((await ask('nodes show broken')).out).toMatch(/^gets work +no, draining$/m);
  await client.work.complete({ work_id: 'b6', token: held.token });
});

test('a node is listed with its load, drained and undrained, and its history tells so', async () => {
  await fetch(`${url}/v1/upgrade`, { method: 'POST' });
  const client = connect(url);
  await client.nodes.register({ node_id: 'gpu-7', gpu_model: 'H100', gpu_count: 8 });
  expect((await ask('nodes')).out).toMatch(/^gpu-7 +alive +.* yes +- +8xH100 /m);
  await client.nodes.register({ node_id: 'gpu-6', cpu_milli: 8_000, reports: true });
  await client.nodes.report('gpu-6', { load: { cpu_percent: 12.4, memory_percent: 50 } });
  expect((await ask('nodes')).out).toMatch(/^gpu-6 .* 8 +12% +- +50% /m);
  expect((await ask('nodes drain gpu-7')).out).toMatch(/^gpu-7 is drained/);
  expect((await ask('nodes list --state alive')).out).toMatch(/^gpu-7 +alive +.* no, drained /m);
  expect((await ask('nodes undrain gpu-7')).out).toBe('gpu-7 takes work again\n');
  const { out } = await ask('nodes show gpu-7');
  const what = [...out.matchAll(/Z +(\w+) +\S+$/gm)].map(([, word]) => word);
  expect(what).toEqual(['undrained', 'drained', 'registered']);
  const newest = await client.nodes.history('gpu-7', { limit: 1 });
  const next = await client.nodes.history('gpu-7', { cursor: newest.cursor ?? '' });
  expect([...newest.items, ...next.items].map((event) => event.what)).toEqual(what);
  expect(next.cursor).toBeNull();
  expect((await ask('nodes show gpu-8')).err).toMatch(/no node gpu-8/);
  expect(await ask('nodes drain gpu-8')).toMatchObject({ exit: 1 });
});

test('a datacenter of a job is claimed by one manager, and taken over with its token', async () => {
  await ask('upgrade finish');
  expect((await ask('jobs submit load --datacenters east,west')).out).toBe('load is submitted\n');
  expect(await ask('jobs submit load')).toMatchObject({ exit: 1 });
  const claimed = await ask('jobs manage load east --as m1');
  const token = /^m1 manages load in east, fencing token (\d+)\n$/.exec(claimed.out)?.[1];
  const second = await ask('jobs manage load east --as m2');
  expect(second).toMatchObject({ exit: 1, err: expect.stringContaining(`m1 holds it`) });
  expect(await ask(`jobs manage load east --as m2 --take-over ${token}`)).toMatchObject({
    exit: 0,
  });
  expect(await ask(`jobs manage load east --as m3 --take-over ${token}`)).toMatchObject({
    exit: 1,
  });
  expect((await ask('jobs list')).out).toMatch(/^load +submitted +- +east: m2, west: - /m);
  expect((await ask('jobs managers --job load')).out).toMatch(/^load +east +m2 /m);
});

test('a replaced gate neither names a manager nor deletes the job', async () => {
  await ask('upgrade finish');
  await ask('jobs submit fenced');
  const lead = async (): Promise<string | undefined> =>
    /token (\d+)/.exec((await ask('jobs lead fenced --as g1')).out)?.[1];
  const [replaced, current] = [await lead(), await lead()];
  for (const words of ['manage fenced east --as m1', 'delete fenced']) {
    const refused = await ask(`jobs ${words} --gate-token ${replaced}`);
    expect(refused).toMatchObject({ exit: 1, err: expect.stringContaining('g1 holds it') });
    expect(await ask(`jobs ${words} --gate-token ${current}`)).toMatchObject({ exit: 0 });
  }
});

test('the fleet is checked, and what is missing ends the command with 1', async () => {
  await fetch(`${url}/v1/upgrade`, { method: 'POST' });
  const client = connect(url);
  await client.nodes.register({ node_id: 'gpu-8', version: '1.0.0' });
  const { items } = await client.nodes.list();
  const fine = await ask(`check --min-peers ${items.length} --expect gpu-8`);
  expect(fine.exit).toBe(0);
  expect(fine.out).toMatch(/^✓ +leader +n1$/m);
  expect(fine.out).toMatch(/^✓ +expected nodes +all are alive$/m);
  const missing = await ask('check --expect gpu-8,gpu-9');
  expect(missing.exit).toBe(1);
  expect(missing.out).toMatch(/^✗ +alive nodes +\d alive, at least 20 expected$/m);
  expect(missing.out).toMatch(/^✗ +expected nodes +not alive: gpu-9$/m);
});

describe('without a service', () => {
  test('the command ends at once where every address refuses', async () => {
    const ended = await ask('work list --url http://127.0.0.1:9,http://127.0.0.1:7');
    expect(ended).toMatchObject({ exit: 3, out: '' });
    expect(ended.err).toMatch(/nothing answers at http:\/\/127\.0\.0\.1:9 .*127\.0\.0\.1:7/);
  });

  test('another address is used where one refuses', async () => {
    expect(await ask(`queues list --url http://127.0.0.1:9,${url}`)).toMatchObject({ exit: 0 });
  });
});

test.each([
  ['work add --config', '[1]', /a JSON object/],
  ['work add --timeout', '1.5s', /whole seconds/],
  ['work claim --as n1 --cpus', 'many', /number of CPUs/],
  ['work complete w1', 'x', /a whole number/],
  ['work add --not-before', 'tomorrow', /2030-01-31/],
])('%s %s is wrong usage', async (line, value, said) => {
  const { exit, err } = await ask(line, value);
  expect(exit).toBe(2);
  expect(err).toMatch(said);
});
