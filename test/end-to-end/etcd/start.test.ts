/** Starting in the mode etcd as a user does: one node on a secured etcd, and `quorate cluster --etcd`. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import type { Settings } from '../../support/etcd/connect.ts';
import { startSecured } from '../../support/etcd/secured-etcd.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { readRows, runClusterCommand } from '../../support/processes/cluster-command.ts';
import { launchNode } from '../../support/processes/fixtures.ts';
import { PROGRAM } from '../../support/processes/quorate-command.ts';
import { isRunning } from '../../support/processes/is-running.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import type { NodeProcess } from '../../support/processes/node-process.ts';

const PATIENT = { timeoutMs: 120_000 };

async function launch(settings: Settings): Promise<NodeProcess> {
  const directory = await temporaryFolder();
  const mode = { CONSENSUS_MODE: 'etcd', RAFT_PORT: '0' };
  return launchNode({ directory, settings: { ...mode, ...settings } });
}

async function expectEnd(node: NodeProcess, code: number, message: string): Promise<void> {
  expect((await node.ended()).code, node.output).toBe(code);
  expect(node.output.trimEnd().split('\n').at(-1)).toContain(message);
}

test('a node works with a certificate and a password, and names a wrong one or a wrong address', async () => {
  const [unused] = await freePorts(1);
  const misdirected = await launch({ ETCD_ENDPOINTS: `127.0.0.1:${unused}` });
  const { tls, login } = await startSecured();
  const right = { ...tls, ...login };
  await expectEnd(await launch({ ...right, ETCD_USER: 'nobody' }), 78, 'the user or the password');
  await expectEnd(await launch({ ...right, ETCD_TLS_CA: '' }), 78, 'set ETCD_TLS_CA');

  const node = await launch(right);
  await node.listening();
  const { work } = connect(node.url, PATIENT);
  await work.add({ work_id: 'secured' });
  expect(await work.get('secured')).toMatchObject({ status: 'pending' });
  expect(await node.stop()).toEqual({ code: 0, signal: null });
  expect(node.output).not.toContain('open-sesame');

  await expectEnd(misdirected, 3, `127.0.0.1:${unused} refuses the connection; start etcd`);
});

test('quorate cluster --etcd keeps its data between runs, and stops its etcd', async () => {
  const folder = await temporaryFolder();
  for (const before of [[], ['item-0']]) {
    const command = runClusterCommand('--etcd', '--dir', folder, '-o', 'json');
    const client = connect((await readRows(command))[0]!.url, PATIENT);
    expect((await client.work.list()).items.map(({ work_id }) => work_id)).toEqual(before);
    await client.work.add({ work_id: `item-${before.length}` });
    expect(await client.cluster.status()).toMatchObject({ group: { engine: 'etcd' } });
    const { etcd } = JSON.parse(command.out()) as { etcd: { pid: number } };
    expect(isRunning(etcd.pid)).toBe(true);
    command.child.kill('SIGINT');
    expect(await command.ended, command.err()).toBe(0);
    expect(isRunning(etcd.pid)).toBe(false);
  }
});

test('without etcd, quorate cluster --etcd says how to install it', async () => {
  const folder = await temporaryFolder();
  const words = ['cluster', '--etcd', '--dir', folder, '--port', '0', '--raft-port', '0'];
  const options = {
    env: { PATH: join(folder, 'none') },
    encoding: 'utf8',
    timeout: 60_000,
  } as const;
  const { status, stderr } = spawnSync(process.execPath, [PROGRAM, ...words], options);
  expect([status, stderr]).toEqual([78, expect.stringContaining('apt-get install etcd-server')]);
});
