/** `quorate cluster`: as many nodes as it is told, a node that is killed, and a node that cannot start. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { runWith } from '../../support/processes/running-command.ts';
import { readRows, runClusterCommand, type Row } from '../../support/processes/cluster-command.ts';
import { isRunning } from '../../support/processes/is-running.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { quorate } from '../../support/processes/quorate-command.ts';
import { isReady } from '../../support/processes/refused.ts';

test('of five nodes, one that is killed is told with its last words and stays away; the others go on', async () => {
  const nodes = ['--nodes', '5'];
  const command = runClusterCommand(...nodes, '--dir', await temporaryFolder(), '-o', 'json');
  const rows = await readRows(command);
  // Each was asked for its role in its turn: while they elect, none may have said that it leads.
  const leader = rows.find(({ role }) => role === 'leader') ?? rows[0]!;
  const others = rows.filter((row) => row !== leader);
  process.kill(leader.pid, 'SIGKILL');
  await until('it is told', () =>
    command.err().includes(`${leader.node_id} │ ended unexpectedly (SIGKILL)`),
  );
  // One line behind the other: the second may come in a piece of its own.
  await until('what to do is told', () =>
    /start it again: .+ start --node-id node-\d --data-dir \S+/.test(command.err()),
  );
  // Once another leads.
  await connect(others[0]!.url, { timeoutMs: 120_000 }).work.add({ work_id: 'after' });
  for (const { pid } of others) expect(isRunning(pid)).toBe(true);
  expect(isRunning(leader.pid)).toBe(false);

  // What the operator's commands say of the rest.
  const [one] = others as [Row];
  await until('who leads is shown, and that one is missed', async () => {
    const { code, stdout } = await quorate('raft', 'status', '--url', one.url);
    return code === 0 && /leader +node-\d, term \d+ \(raft\)\ncluster +partial/.test(stdout);
  });
  const shown = await quorate('voters', 'show', '--url', one.url, '-o', 'json');
  expect((JSON.parse(shown.stdout) as { voters: unknown[] }).voters).toHaveLength(5);
  // While nobody leads, nobody can say so.
  await until('a stranger is refused', async () => {
    const { code, stderr } = await quorate('raft', 'transfer', 'node-9', '--url', one.url);
    return code === 1 && /only a voter/.test(stderr);
  });
  const { cluster } = await connect(one.url).cluster.status();
  const words = await quorate('status', '--url', one.url);
  expect(words.stdout).toContain(cluster.cluster_id);

  command.child.kill('SIGINT');
  expect(await command.ended).toBe(0);
});

test('where clients have tokens, the nodes prove themselves by a secret that is drawn for them', async () => {
  const directory = await temporaryFolder();
  const tokens = join(directory, 'tokens.json');
  const token = 'the-token-of-this-test';
  await writeFile(tokens, JSON.stringify([{ token, actor: 'ann', role: 'admin' }]));
  const words = ['--port', '0', '--raft-port', '0', '--dir', join(directory, 'cluster')];
  const env = { QUORATE_AUTH_TOKENS_FILE: tokens };
  const command = runWith(env, 'cluster', ...words, '-o', 'json');
  await until(`it is ready; it says ${command.err()}`, () => /^\}$/m.test(command.out()));
  const [{ url }] = (JSON.parse(command.out()) as { nodes: [Row] }).nodes;
  expect((await connect(url, { token }).cluster.raft()).voters).toHaveLength(3);
  command.child.kill('SIGTERM');
  expect(await command.ended).toBe(0);
});

test('a node that cannot start stops them all, says why, and its exit code is theirs', async () => {
  const directory = await temporaryFolder();
  const first = runClusterCommand('--dir', directory, '-o', 'json');
  const rows = await readRows(first);
  const second = runClusterCommand('--dir', directory, '-o', 'json');
  expect(await second.ended).toBe(74);
  expect(second.out()).toBe('');
  expect(second.err()).toMatch(/did not start; the others were stopped/);
  expect(second.err()).toMatch(/is in use by the node at http/);
  for (const { url } of rows)
    expect(await connect(url).request({ method: 'GET', path: '/livez' })).toEqual({ alive: true });
});

test('quorate cluster starts three nodes that other commands can ask, and SIGTERM stops them all', async () => {
  const command = runClusterCommand('--dir', await temporaryFolder(), '-o', 'json');
  const rows = await readRows(command);
  expect(rows.map(({ node_id }) => node_id)).toEqual(['node-1', 'node-2', 'node-3']);
  await until('who leads is told', () =>
    /node-\d │ leads in term \d+: a majority voted for it/.test(command.err()),
  );
  const [row] = rows as [(typeof rows)[number]];
  const { url } = row;
  await until('it is ready', () => isReady(row));
  const shown = await quorate('voters', 'show', '--url', url, '-o', 'json');
  expect((JSON.parse(shown.stdout) as { voters: unknown[] }).voters).toHaveLength(3);
  expect(await quorate('log', 'verify', '--url', url)).toMatchObject({ code: 0, stderr: '' });
  command.child.kill('SIGTERM');
  expect(await command.ended).toBe(0);
  expect(rows.filter(({ pid }) => isRunning(pid))).toEqual([]);
});
