/** `quorate start` as a process: how it begins, and every way it ends. */
import { once } from 'node:events';
import { access, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { until } from '../../support/condition.ts';
import { lacks } from '../../support/processes/machine-permits.ts';
import { smallDisk } from '../../end-to-end/storage/tmpfs.ts';
import { run, type Started } from '../../support/processes/running-command.ts';
import { temporaryDirectory, writtenDirectory } from '../log/written-directory.ts';

function start(directory: string, ...words: readonly string[]): Started {
  const settings = ['--data-dir', directory, '--p2p-port', '0', '--node-id', 'node-1'];
  return run('start', ...settings, ...words);
}

/** @returns the address at which it serves */
async function listening(node: Started): Promise<string> {
  const url = (): string | undefined => /"url":"([^"]+)","msg":"listening"/.exec(node.out())?.[1];
  await until(`the node listens; it says ${node.err()}`, () => url() !== undefined);
  return String(url());
}

/** The node waits for another to found a cluster with, so nothing is written meanwhile. */
const WAITING = ['--raft-port', '0', '--peers', 'node-2@127.0.0.1:1:1'];

test.each(['SIGTERM', 'SIGINT'] as const)(
  'a node says where it listens, serves, and ends well at %s, leaving no file that says it runs',
  async (signal) => {
    const directory = join(await temporaryDirectory(), 'data');
    const node = start(directory);
    const url = await listening(node);
    expect((await fetch(`${url}/health`)).status).toBe(200);
    node.child.kill(signal);
    expect(await node.ended).toBe(0);
    expect(node.err()).toMatch(/three things to try/i);
    await expect(access(join(directory, 'node.json'))).rejects.toThrow(/ENOENT/);
  },
);

test('a node that is told to stop while it starts ends well, too', async () => {
  const { directory } = await writtenDirectory();
  const lock = join(directory, 'log', 'LOCK');
  await rm(lock);
  const node = start(directory);
  await until('it opens its log', () =>
    access(lock).then(
      () => true,
      () => false,
    ),
  );
  node.child.kill('SIGTERM');
  expect(await node.ended).toBe(0);
  expect(node.out()).toMatch(/"signal":"SIGTERM","msg":"stopping"/);
  await expect(access(join(directory, 'node.json'))).rejects.toThrow(/ENOENT/);
});

test.skipIf(lacks('tmpfs'))(
  'a disk that is too full for the mark of a clean exit ends a stop with 74, in one line',
  async () => {
    const disk = await smallDisk(16);
    const directory = join(disk.directory, 'data');
    for (const isFull of [false, true]) {
      const node = start(directory, ...WAITING);
      await listening(node);
      if (isFull) await disk.fill();
      node.child.kill('SIGTERM');
      expect(await node.ended).toBe(isFull ? 74 : 0);
      if (isFull) expect(node.err()).toMatch(/\nquorate: the node ended: the disk is full; .*\n$/);
    }
  },
);

test('limits of the queue that are not in force in a cluster are warned of, with what sets them', async () => {
  const directory = join(await temporaryDirectory(), 'data');
  const node = start(directory, ...WAITING, '--work-queue-hard-limit', '5000');
  await listening(node);
  expect(node.out()).toMatch(
    /"hard":5000.*"PUT \/v1\/queues\/default","msg":"work_queue_limits_not_in_force"/,
  );
});

test('a node with a certificate of an own authority is known to run, and commands say how to trust it', async () => {
  const directory = join(await temporaryDirectory(), 'data');
  const files = join(import.meta.dirname, '../../support/certificates');
  const certificate = [
    '--http-tls-cert',
    join(files, 'a.crt'),
    '--http-tls-key',
    join(files, 'a.key'),
  ];
  const url = await listening(start(directory, ...certificate));
  expect(url).toMatch(/^https:/);
  const second = start(directory, ...certificate);
  expect(await second.ended).toBe(74);
  expect(second.err()).toContain(`in use by the node at ${url}`);
  const audit = run('log', 'verify', '--data-dir', directory);
  expect(await audit.ended).toBe(2);
  expect(audit.err()).toContain(url);
  const status = run('status', '--url', url);
  expect(await status.ended).toBe(3);
  expect(status.err()).toMatch(/certificate of https:.* is not trusted.* NODE_EXTRA_CA_CERTS/);
});

test('a new node has the newest rules when it begins to listen', async () => {
  const node = start(await temporaryDirectory());
  const url = await listening(node);
  expect(await (await fetch(`${url}/status`)).json()).toMatchObject({
    rules_version: RULES_VERSION,
  });
  await until('it says that it is ready', () => /^Ready\.$/m.test(node.err()));
});

test('a node that waits for its cluster does not say that it is ready', async () => {
  const node = start(await temporaryDirectory(), ...WAITING);
  await until('it names the reason', () =>
    node.err().includes('Not ready yet: no leader is known'),
  );
  node.child.kill('SIGTERM');
  expect(await node.ended).toBe(0);
  expect(node.err() + node.out()).not.toMatch(/Ready\.|"msg":"ready"/);
});

test('settings that are wrong end it before it begins, all of them in one message', async () => {
  const directory = join(await temporaryDirectory(), 'data');
  const node = start(directory, '--raft-port', 'eighty', '--log-level', 'loud');
  expect(await node.ended).toBe(78);
  expect(node.err()).toMatch(/2 settings are wrong:/);
  expect(node.err()).toMatch(/--raft-port is "eighty"/);
  await expect(readdir(directory)).rejects.toThrow(/ENOENT/);
});

test('a port that is taken is the configuration’s fault, in one line', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const address = server.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;
  const node = start(join(await temporaryDirectory(), 'data'), '--p2p-port', String(port));
  expect(await node.ended).toBe(78);
  expect(node.err().trim()).toMatch(
    new RegExp(`^quorate: 127.0.0.1:${port} is taken .*--p2p-port`),
  );
});

test('a host that cannot be resolved is a fault of the configuration, not of the disk', async () => {
  // A label of more than 63 letters fails without a question to a name server.
  const host = ['--raft-host', 'x'.repeat(70), '--cluster-secret', 'a secret of the test'];
  const node = start(join(await temporaryDirectory(), 'data'), '--raft-port', '0', ...host);
  expect(await node.ended).toBe(78);
  expect(node.err()).toMatch(/cannot be resolved .*RAFT_HOST/);
});

test('a directory of another node is refused by name', async () => {
  const { directory } = await writtenDirectory(4);
  const node = start(directory, '--node-id', 'node-9');
  expect(await node.ended).toBe(78);
  expect(node.err().trim().split('\n')).toEqual([
    expect.stringMatching(/node node-1, not to node-9; start it with --node-id node-1, or/),
  ]);
});

test('trap 14: a node does not start on a damaged log; it says where, and what can be done', async () => {
  const { directory } = await writtenDirectory(60);
  const store = join(directory, 'log');
  const file = (await readdir(store)).find((name) => name.endsWith('.log')) as string;
  const bytes = await readFile(join(store, file));
  bytes[2_000] = (bytes[2_000] as number) ^ 1;
  await writeFile(join(store, file), bytes);
  const node = start(directory);
  expect(await node.ended).toBe(74);
  expect(node.err().trim().split('\n')).toEqual([
    expect.stringMatching(new RegExp(`${file}, byte \\d+: .*quorate log repair`)),
  ]);
});
