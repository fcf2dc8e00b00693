/** A fleet of twenty workers, of which five die at once while they hold work. */
import { type ChildProcess, spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type Client, connect, type LogEntry } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import { startNode } from '../../support/processes/fixtures.ts';
import { PROGRAM } from '../../support/processes/quorate-command.ts';

const WORKERS = 20;
const KILLED = 5;
/** Twenty processes that start on a busy machine. */
const PATIENCE_MS = 600_000;

function startWorker(url: string, name: string, go: string): ChildProcess {
  const words = ['worker', '--url', url, '--as', name, '--grace', '1s', '--'];
  const command = ['sh', '-c', `while [ ! -e ${go} ]; do sleep 0.5; done`];
  const worker = spawn(process.execPath, [PROGRAM, ...words, ...command], { stdio: 'ignore' });
  onTestFinished(() => void worker.kill('SIGTERM'));
  return worker;
}

async function heldBy(quorate: Client): Promise<ReadonlyMap<string, string>> {
  const { items } = await quorate.work.list({ status: 'claimed' }, { limit: 100 });
  return new Map(items.map(({ claimed_by, work_id }) => [String(claimed_by), work_id]));
}

async function entriesOf(quorate: Client, type: string): Promise<readonly LogEntry[]> {
  return (await quorate.log.read({ types: [type], limit: 1000 })).items;
}

test('the work of five workers that are killed goes to the others, and ends exactly once', async () => {
  const folder = await temporaryFolder();
  const go = join(folder, 'go');
  const settings = { P2P_HEARTBEAT_INTERVAL: '2s', PEER_TIMEOUT: '15s' };
  const { url } = await startNode({ directory: join(folder, 'node'), settings });
  const quorate = connect(url, { timeoutMs: 120_000 });
  const names = Array.from({ length: WORKERS }, (_, place) => `gpu-${place + 1}`);
  const ids = names.map((_, place) => `w${place + 1}`);
  const workers = new Map(names.map((name) => [name, startWorker(url, name, go)]));
  await quorate.work.addAll(ids.map((work_id) => ({ work_id })));
  const held = await until(
    'every worker has an item, and reports',
    async () => {
      const { items } = await quorate.nodes.list({ state: 'alive' }, { limit: 100 });
      const reporting = items.filter(({ roles }) => roles.includes('worker'));
      const holders = await heldBy(quorate);
      return holders.size === WORKERS && reporting.length === WORKERS && holders;
    },
    PATIENCE_MS,
  );

  const killed = names.slice(0, KILLED);
  for (const name of killed) workers.get(name)!.kill('SIGKILL');
  await until(
    'they are found dead',
    async () => {
      const { items } = await quorate.nodes.list({ state: 'dead' }, { limit: 100 });
      return killed.every((name) => items.some(({ node_id }) => node_id === name));
    },
    PATIENCE_MS,
  );
  // Without `--lease`, the entry that records a death also ends the claims.
  const holders = await heldBy(quorate);
  expect(killed.filter((name) => holders.has(name))).toEqual([]);
  await writeFile(go, '');
  await until(
    'everything is completed',
    async () => (await quorate.work.stats()).by_status.completed === WORKERS,
    PATIENCE_MS,
  );

  const completions = (await entriesOf(quorate, 'complete_work')).filter(
    ({ outcome }) => outcome === 'applied',
  );
  expect(completions).toHaveLength(WORKERS);
  expect(new Set(completions.map(({ subject }) => subject))).toEqual(new Set(ids));
  for (const name of killed) {
    const item = await quorate.work.get(String(held.get(name)));
    expect(item).toMatchObject({ status: 'completed', attempts: 2 });
    expect(killed).not.toContain(item?.claimed_by);
  }
});
