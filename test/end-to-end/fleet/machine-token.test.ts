/** `quorate worker` and `quorate agent` with the tokens of their machines, on three nodes that gossip. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { Link } from '../../support/faults/proxy.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { startCluster } from '../../support/processes/fixtures.ts';
import { PROGRAM, quorate } from '../../support/processes/quorate-command.ts';
import { loggedEvents, startAgent } from './agent-process.ts';

const ADMIN = 'the-token-of-the-admin';
/** More commands than a client sends before it opens a session. */
const QUICK = Array.from({ length: 10 }, (_none, place) => `quick-${place}`);

/** Runs until the file `ID.go` exists, and leaves a file for each step. */
const SCRIPT = `
at="$0/$QUORATE_WORK_ID"
trap 'touch "$at.stopped"; exit 1' TERM
touch "$at.started"
until [ -e "$at.go" ]; do sleep 0.1; done
echo '{"loss": 1}'
`;

async function newToken(node: string): Promise<{ token: string; entry: object }> {
  const { stdout } = await quorate('token', 'new', '--node', node, '-o', 'json');
  return JSON.parse(stdout) as { token: string; entry: object };
}

async function linkTo(url: string): Promise<Link> {
  const link = await Link.open({ host: '127.0.0.1', port: Number(new URL(url).port) });
  onTestFinished(() => link.close());
  return link;
}

function hasKeptResult(folder: string, work_id: string): boolean {
  const names = readdirSync(join(folder, 'state', 'results', 'gpu-1'));
  return names.some((name) => name.startsWith(`${work_id}.`) && name.endsWith('.result.json'));
}

function startWorker(folder: string, options: readonly string[]) {
  const words = [PROGRAM, 'worker', ...options, '--', 'sh', '-c', SCRIPT, folder];
  const env = { ...process.env, STATE_DIRECTORY: join(folder, 'state') };
  const child = spawn(process.execPath, words, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  const worker = { child, output: '', ended: once(child, 'close') };
  child.stderr.setEncoding('utf8').on('data', (text: string) => (worker.output += text));
  onTestFinished(() => void child.kill('SIGKILL'));
  return worker;
}

test('a worker and an agent need no more than the token of their machine', async () => {
  const folder = await temporaryFolder();
  const [one, two] = await Promise.all([newToken('gpu-1'), newToken('gpu-2')]);
  const entries = [one.entry, two.entry, { actor: 'ann', role: 'admin', token: ADMIN }];
  await writeFile(join(folder, 'tokens.json'), JSON.stringify(entries));
  const settings = {
    AUTH_TOKENS_FILE: join(folder, 'tokens.json'),
    CLUSTER_SECRET: 'the-secret-of-this-cluster',
    MEMBERSHIP_MODE: 'swim',
    P2P_HEARTBEAT_INTERVAL: '1s',
    PEER_TIMEOUT: '4s',
  };
  const cluster = await startCluster(['a', 'b', 'c'], { settings });
  const urls = cluster.ids.map((id) => cluster.node(id).url);
  const admin = connect(urls, { token: ADMIN, timeoutMs: 120_000 });
  const left = (file: string) => until(file, () => existsSync(join(folder, file)));
  const release = (id: string) => writeFile(join(folder, `${id}.go`), '');
  const reaches = (id: string, status: string) =>
    until(`${id} is ${status}`, async () => (await admin.work.get(id))?.status === status);
  const becomes = (id: string, state: string) =>
    until(`${id} is ${state}`, async () => (await admin.nodes.get(id))?.state === state);

  const links = await Promise.all(urls.map(linkTo));
  const linked = links.map(({ port }) => `http://127.0.0.1:${port}`);
  const access = ['--url', linked.join(','), '--token', one.token];
  const impostor = startWorker(folder, [...access, '--as', 'gpu-2']);
  const worker = startWorker(folder, [...access, '--as', 'gpu-1', '--slots', '2', '--lease', '1h']);
  const agent = startAgent(['--join', urls.join(','), '--token', two.token, '--as', 'gpu-2']);
  expect((await impostor.ended)[0]).toBe(1);
  expect(impostor.output).toContain('--as gpu-1');
  await Promise.all([becomes('gpu-1', 'alive'), becomes('gpu-2', 'alive')]);

  for (const work_id of QUICK) {
    await release(work_id);
    await admin.work.add({ work_id });
    await reaches(work_id, 'completed');
  }
  const sessions = await admin.log.read({ after: 0, types: ['open_client_session'] });
  expect(sessions.items).toContainEqual(
    expect.objectContaining({ actor: 'machine/gpu-1', outcome: 'applied' }),
  );

  // The next extension is due in twenty minutes, so it cannot be what stops these commands.
  await admin.work.addAll([{ work_id: 'cancelled' }, { work_id: 'lost' }]);
  await Promise.all([left('cancelled.started'), left('lost.started')]);
  await admin.work.cancel('cancelled');
  await Promise.all([left('cancelled.stopped'), reaches('cancelled', 'cancelled')]);

  // With a single attempt, only a late completion can complete this item after its lease.
  await admin.work.add({ work_id: 'late', max_attempts: 1 });
  await left('late.started');

  // The leases outlast the silence of the machine, until they are shortened.
  for (const link of links) link.cut();
  await release('late');
  await until('the result is on disk', () => hasKeptResult(folder, 'late'));
  await becomes('gpu-1', 'dead');
  const { items } = await admin.work.list({ holder: 'gpu-1' }, { consistency: 'linearizable' });
  expect(items.map(({ work_id }) => work_id)).toEqual(['lost', 'late']);
  for (const { work_id, token } of items)
    await admin.work.extend({ work_id, token: Number(token), lease_seconds: 1 });
  await Promise.all([reaches('lost', 'pending'), reaches('late', 'timeout')]);
  await admin.work.claim({ node_id: 'another', work_id: 'lost', lease_seconds: 3600 });
  for (const link of links) link.heal();
  await Promise.all([left('lost.stopped'), reaches('late', 'completed')]);
  expect(await admin.work.get('late')).toMatchObject({ result: { loss: 1 }, claim_count: 1 });

  // The agent has been absent from gossip for longer than PEER_TIMEOUT.
  await becomes('gpu-2', 'alive');
  const byGossip = (await loggedEvents(admin)).filter(({ source }) => source === 'swim');
  expect(byGossip.filter(({ node_id }) => node_id.startsWith('gpu-'))).toEqual([]);
  expect(worker.output + agent.output).not.toMatch(/gossips|this token/);
  for (const { child } of [worker, agent]) child.kill('SIGTERM');
  expect([(await worker.ended)[0], (await agent.ended)[0]]).toEqual([0, 0]);
});
