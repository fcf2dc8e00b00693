/** Helpers for the test and the benchmark of `quorate rolling-restart`. */
import { execFile } from 'node:child_process';
import { ClusterProcesses, nodeIds } from './cluster-processes.ts';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { connect } from '../../../src/client/client.ts';
import { freePorts } from './free-ports.ts';

/** Stops the node of `$NODE_ID`. Its supervisor starts it again. */
const STOP_NODE = String.raw`kill "$(sed 's/{"pid":\([0-9]*\).*/\1/' "$FOLDER/$NODE_ID/node.json")"`;

export interface Write {
  readonly work_id: string;
  readonly ms: number;
  /** Undefined if the write was acknowledged. */
  readonly error: string | undefined;
}

/**
 * Plans a cluster as a migrated fleet runs it: one hosts file, a `node.conf` for each node, and each node under
 * `quorate supervise`. End it with `stop`, because a killed supervisor leaves its node running.
 * @param lines further lines of each `node.conf`
 */
export async function planSupervised(
  folder: string,
  size: number,
  program: string,
  lines: readonly string[] = [],
): Promise<ClusterProcesses> {
  const [ids, ports, hostsFile] = [
    nodeIds(size),
    await freePorts(size),
    join(folder, 'hosts.yaml'),
  ];
  const hosts = ids.map(
    (id, at) => `  - host: 127.0.0.1\n    port: ${ports[at]}\n    name: ${id}\n`,
  );
  await writeFile(hostsFile, `known_hosts:\n${hosts.join('')}`);
  const shared = [`RINGRIFT_P2P_VOTERS=${ids.join(',')}`, ...lines].join('\n');
  const configOf = (id: string): string => join(folder, `${id}.conf`);
  for (const id of ids) await writeFile(configOf(id), `NODE_ID=${id}\n${shared}`);
  return ClusterProcesses.plan(ids, {
    folder,
    program,
    hasOutputFiles: true,
    under: [process.execPath, program, 'supervise', '--'],
    locate: (id) => ({
      url: `http://127.0.0.1:${ports[ids.indexOf(id)]}`,
      args: ['--data-dir', join(folder, id), '--config', configOf(id), '--hosts', hostsFile],
    }),
  });
}

/** Runs `quorate rolling-restart` with the URL of the first node only. */
export function runRollingRestart(
  { urls }: ClusterProcesses,
  folder: string,
  program: string,
): Promise<{ code: unknown; stdout: string; stderr: string }> {
  const words = [program, 'rolling-restart', '--url', urls[0]!, '--command', STOP_NODE];
  const env = { PATH: process.env['PATH'], FOLDER: folder };
  return new Promise((resolve) => {
    execFile(process.execPath, words, { env }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, stdout, stderr }),
    );
  });
}

/**
 * Adds an item at every interval until `during` settles, without waiting for earlier responses. Each node is the first
 * choice of one client.
 */
export async function writeDuring(
  { urls }: ClusterProcesses,
  during: Promise<unknown>,
  intervalMs: number,
): Promise<readonly Write[]> {
  const clients = urls.map((url) => connect([...new Set([url, ...urls])], { timeoutMs: 120_000 }));
  const writes: Promise<Write>[] = [];
  const over = during.then(
    () => true,
    () => true,
  );
  while (!(await Promise.race([over, pause(intervalMs, false)]))) {
    const work_id = `w-${writes.length}`;
    const began = performance.now();
    const ended = (error?: string): Write => ({ work_id, ms: performance.now() - began, error });
    const adding = clients[writes.length % clients.length]!.work.add({ work_id });
    writes.push(
      adding.then(
        () => ended(),
        (error: unknown) => ended(String(error)),
      ),
    );
  }
  return Promise.all(writes);
}

/** Returns a line for each write that failed, and for each acknowledged one that a node lacks. */
export async function findFailures(
  { urls }: ClusterProcesses,
  writes: readonly Write[],
): Promise<readonly string[]> {
  const failures = writes.flatMap(({ work_id, error }) =>
    error === undefined ? [] : [`${work_id}: ${error}`],
  );
  for (const url of urls) {
    const stored = await itemsAt(url);
    failures.push(
      ...writes
        .filter(({ work_id }) => !stored.has(work_id))
        .map(({ work_id }) => `${url} lacks ${work_id}`),
    );
  }
  return failures;
}

async function itemsAt(url: string): Promise<ReadonlySet<string>> {
  const { work } = connect(url, { timeoutMs: 120_000 });
  // A linearizable read waits until the node has applied every acknowledged write.
  await work.get('w-0');
  const ids = new Set<string>();
  for await (const { work_id } of work.each({})) ids.add(work_id);
  return ids;
}
