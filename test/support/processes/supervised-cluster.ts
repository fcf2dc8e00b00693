/**
 * A cluster as a migrated fleet runs it: one hosts file, a `node.conf` for each node, and each node under `quorate
 * supervise`. The test of the rolling restart and its benchmark share it.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { connect } from '../../../src/client/client.ts';
import { readNodeFile } from '../../../src/log/store/node-file.ts';
import { until } from '../condition.ts';
import { freePorts } from './free-ports.ts';

/** Stops the node of `$NODE_ID`. Its supervisor starts it again. */
const STOP_NODE = String.raw`kill "$(sed 's/{"pid":\([0-9]*\).*/\1/' "$FOLDER/$NODE_ID/node.json")"`;

export interface SupervisedOptions {
  readonly folder: string;
  readonly program: string;
  readonly size: number;
  /** Further lines of each `node.conf`. */
  readonly settings: readonly string[];
}

export interface Write {
  readonly work_id: string;
  readonly ms: number;
  /** Undefined if the write was acknowledged. */
  readonly error: string | undefined;
}

export class SupervisedCluster {
  readonly ids: readonly string[];
  readonly urls: readonly string[];
  readonly #options: SupervisedOptions;
  readonly #supervisors: { readonly child: ChildProcess; readonly exit: Promise<unknown[]> }[] = [];

  private constructor(options: SupervisedOptions, ports: readonly number[]) {
    this.#options = options;
    this.ids = ports.map((_, at) => `node-${at + 1}`);
    this.urls = ports.map((port) => `http://127.0.0.1:${port}`);
  }

  /** Writes the files. Nothing runs before `start`. */
  static async prepare(options: SupervisedOptions): Promise<SupervisedCluster> {
    const { folder, size, settings } = options;
    const ports = await freePorts(size);
    const cluster = new SupervisedCluster(options, ports);
    const hosts = cluster.ids.map(
      (id, at) => `  - host: 127.0.0.1\n    port: ${ports[at]}\n    name: ${id}\n`,
    );
    await writeFile(join(folder, 'hosts.yaml'), `known_hosts:\n${hosts.join('')}`);
    const voters = `RINGRIFT_P2P_VOTERS=${cluster.ids.join(',')}`;
    for (const id of cluster.ids)
      await writeFile(
        join(folder, `${id}.conf`),
        [`NODE_ID=${id}`, voters, ...settings].join('\n'),
      );
    return cluster;
  }

  async start(): Promise<void> {
    for (const id of this.ids) this.#launch(id);
    for (const url of this.urls) await until(`${url} is ready`, () => isReady(url));
  }

  #launch(id: string): void {
    const { folder, program } = this.#options;
    const start = [process.execPath, program, 'start', '--data-dir', id];
    const words = [
      program,
      'supervise',
      '--',
      ...start,
      '--config',
      `${id}.conf`,
      '--hosts',
      'hosts.yaml',
    ];
    const output = openSync(join(folder, `${id}.log`), 'a');
    const child = spawn(process.execPath, words, {
      cwd: folder,
      env: {},
      stdio: ['ignore', output, output],
    });
    closeSync(output);
    this.#supervisors.push({ child, exit: once(child, 'exit') });
  }

  pids(): Promise<readonly (number | undefined)[]> {
    return Promise.all(
      this.ids.map(async (id) => (await readNodeFile(join(this.#options.folder, id)))?.pid),
    );
  }

  /** Runs `quorate rolling-restart`, which is told of the first node only. */
  restart(): Promise<{ code: unknown; stdout: string; stderr: string }> {
    const { folder, program } = this.#options;
    const words = [
      program,
      'rolling-restart',
      '--url',
      String(this.urls[0]),
      '--command',
      STOP_NODE,
    ];
    const env = { PATH: process.env['PATH'], FOLDER: folder };
    return new Promise((resolve) => {
      execFile(process.execPath, words, { env }, (error, stdout, stderr) =>
        resolve({ code: error?.code ?? 0, stdout, stderr }),
      );
    });
  }

  /**
   * Adds an item at every interval until `during` settles, without waiting for earlier answers. Each node is the first
   * choice of one client.
   */
  async writeDuring(during: Promise<unknown>, intervalMs: number): Promise<readonly Write[]> {
    const clients = this.urls.map((url) =>
      connect([...new Set([url, ...this.urls])], { timeoutMs: 120_000 }),
    );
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
  async failuresOf(writes: readonly Write[]): Promise<readonly string[]> {
    const failures = writes.flatMap(({ work_id, error }) =>
      error === undefined ? [] : [`${work_id}: ${error}`],
    );
    for (const url of this.urls) {
      const stored = await itemsAt(url);
      failures.push(
        ...writes
          .filter(({ work_id }) => !stored.has(work_id))
          .map(({ work_id }) => `${url} lacks ${work_id}`),
      );
    }
    return failures;
  }

  /** Stops the supervisors, and returns their exit codes. */
  async stop(): Promise<readonly unknown[]> {
    for (const { child } of this.#supervisors) child.kill('SIGTERM');
    return Promise.all(this.#supervisors.map(async ({ exit }) => (await exit)[0]));
  }
}

async function itemsAt(url: string): Promise<ReadonlySet<string>> {
  const { work } = connect(url, { timeoutMs: 120_000 });
  // A linearizable read waits until the node has applied every acknowledged write.
  await work.get('w-0');
  const ids = new Set<string>();
  for await (const { work_id } of work.each({})) ids.add(work_id);
  return ids;
}

async function isReady(url: string): Promise<boolean> {
  const response = await fetch(`${url}/readyz`).catch(() => undefined);
  await response?.arrayBuffer();
  return response?.ok === true;
}
