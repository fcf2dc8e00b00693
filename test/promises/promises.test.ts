/** What the last release promised: its programs run against this build, and its data opens whole. */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../support/processes/free-ports.ts';
import { loadConfig } from '../../src/config/config.ts';
import { Node } from '../../src/node/node.ts';
import { quorate } from '../cli/command.ts';
import { connect } from '../../src/client/client.ts';
import { until } from '../support/condition.ts';
import { temporaryFolder } from '../support/folder.ts';
import { QUIET_NODE } from '../support/quiet-node.ts';
import { apiShape, brokenApi, metricNames, type OperationShape } from './api-shape.ts';
import { commandAnswers, damagedCopy, settingsOf } from './commands.ts';
import { answersOf, framesOf } from './conversation.ts';
import { broken } from './kept.ts';
import { ALONE, CLUSTER, readRecording, type Recording, storeOf } from './release.ts';
import { contentsAt } from './stored-contents.ts';

let release: Recording;
beforeAll(async () => {
  release = await readRecording();
});

async function started(
  directory: string,
  flags: Readonly<Record<string, string>> = {},
): Promise<string> {
  const own = { NODE_ID: 'node-1', CLUSTER_ID: 'fleet-a', DATA_DIR: directory, P2P_PORT: '0' };
  const loaded = loadConfig({ env: QUIET_NODE, flags: { ...own, ...flags } });
  if (loaded.kind === 'faults') throw new Error(JSON.stringify(loaded.faults));
  const node = await Node.start(loaded.config, pino({ level: 'silent' }));
  onTestFinished(async () => {
    await node.stop();
    const end = await node.ended;
    if (end.kind === 'fault') throw end.fault;
  });
  return node.url;
}

/** Before its first run, this loop has null where the recording has a duration. */
async function hasCompared(url: string): Promise<boolean> {
  const { background_loops: loops } = await connect(url).cluster.status();
  const named = loops.find(({ name }) => name === 'digests main');
  return (named?.runs ?? 0) > 0;
}

async function copyOf(store: string): Promise<string> {
  const copy = join(await temporaryFolder(), 'data');
  await cp(store, copy, { recursive: true });
  return copy;
}

describe('a program of the last release', () => {
  test('gets every answer and stream frame that it got', async () => {
    const url = await started(join(await temporaryFolder(), 'data'));
    expect(broken(release.requests, await answersOf(url))).toEqual([]);
    expect(broken(release.frames, await framesOf(url))).toEqual([]);
  });

  test('finds its routes, fields and metrics', async () => {
    const url = await started(join(await temporaryFolder(), 'data'));
    const api = apiShape(await (await fetch(`${url}/openapi.json`)).json());
    expect(brokenApi(release.api as Readonly<Record<string, OperationShape>>, api)).toEqual([]);
    await answersOf(url);
    const metrics = metricNames(await (await fetch(`${url}/metrics`)).text());
    expect(release.metrics.filter((name) => !metrics.includes(name))).toEqual([]);
  });

  test('calls commands with its flags, and gets their exit codes and results', async () => {
    const url = await started(join(await temporaryFolder(), 'data'));
    await answersOf(url);
    await framesOf(url);
    await until('digests were compared once', () => hasCompared(url));
    const [port] = await freePorts(1);
    const damaged = join(await temporaryFolder(), 'damaged');
    await damagedCopy(ALONE, damaged);
    const places = {
      url,
      nobody: `http://127.0.0.1:${port}`,
      directory: await copyOf(ALONE),
      damaged,
      none: join(await temporaryFolder(), 'none'),
    };
    expect(broken(release.commands, await commandAnswers(quorate, places))).toEqual([]);
  });

  test('says its settings as before', async () => {
    expect(broken(release.settings, await settingsOf(quorate))).toEqual([]);
  });
});

describe('data that the last release stored', () => {
  test('opens whole on a node alone', async () => {
    const url = await started(await copyOf(ALONE));
    expect(broken(release.contents.alone, await contentsAt(url))).toEqual([]);
  });

  test('opens whole on each node of a cluster', async () => {
    const ports = await freePorts(CLUSTER.length);
    const PEERS = CLUSTER.map((id, place) => `${id}@127.0.0.1:1:${ports[place]}`).join(',');
    const urls = await Promise.all(
      CLUSTER.map(async (id, place) =>
        started(await copyOf(storeOf(id)), {
          NODE_ID: id,
          PEERS,
          RAFT_PORT: String(ports[place]),
          RAFT_ELECTION: '2s',
        }),
      ),
    );
    for (const url of urls) {
      await until('the node serves', async () => (await fetch(`${url}/readyz`)).ok);
      expect(broken(release.contents.cluster, await contentsAt(url))).toEqual([]);
    }
  });
});
