/** Which starts of a node begin a new history. */
import { randomUUID } from 'node:crypto';
import { cp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { beforeEach, expect, test } from 'vitest';
import { loadConfig } from '../../src/config/config.ts';
import { repairLog } from '../../src/log/offline/repair.ts';
import { NewHistories } from '../../src/node/new-histories.ts';
import { Node } from '../../src/node/node.ts';
import { startWithRepair } from '../../src/node/self-repair.ts';
import type { Group } from '../../src/protocols/group/group.ts';
import { JOB, temporaryDirectory } from '../support/log/fixtures.ts';
import { QUIET_NODE } from '../support/quiet-node.ts';

const SILENT = pino({ level: 'silent' });
/** Leaves a new log at rules version 1, as release 0.1.0 does. */
const startAsRelease: typeof startWithRepair = (config, logger) => Node.start(config, logger);

let directory: string;

beforeEach(async () => {
  directory = join(await temporaryDirectory(), 'data');
});

interface Run {
  readonly start?: typeof startWithRepair;
  readonly meanwhile?: (node: Node) => Promise<unknown>;
}

/** Starts a node and stops it. @returns the history that it served */
async function run(dataDir: string, { start = startWithRepair, meanwhile }: Run = {}) {
  const flags = { DATA_DIR: dataDir, NODE_ID: 'n1', P2P_PORT: '0' };
  const loaded = loadConfig({ env: QUIET_NODE, flags });
  if (loaded.kind === 'faults') throw new Error(JSON.stringify(loaded.faults));
  const node = await start(loaded.config, SILENT);
  try {
    await meanwhile?.(node);
    return { history: node.main.lineage.history, last: node.main.machine.position.index };
  } finally {
    await node.stop();
  }
}

test('a restart keeps the history, and a store that came without its mark begins one', async () => {
  const { history } = await run(directory);
  expect(await run(directory)).toMatchObject({ history });
  await rm(join(directory, 'place'));
  const begun = await run(directory);
  expect(begun.history).not.toBe(history);
  expect(await run(directory)).toMatchObject({ history: begun.history });
});

test('a store of the first release has no mark, and gets no entry for that', async () => {
  const start = startAsRelease;
  const first = await run(directory, { start });
  const second = await run(directory, { start });
  await rm(join(directory, 'place'));
  const last = second.last + (second.last - first.last);
  expect(await run(directory, { start })).toEqual({ history: first.history, last });
});

test('a repaired store begins a history', async () => {
  const { history } = await run(directory);
  const target = `${directory}-repaired`;
  await repairLog({ directory, target, drawId: randomUUID, now: 1, isRunning: () => false });
  expect((await run(target)).history).not.toBe(history);
});

test('a copy of a running node is noticed when it is written over the files in place', async () => {
  const place = join(directory, 'place');
  let copied = '';
  const meanwhile = async () => (copied = await readFile(place, 'utf8'));
  const { history } = await run(directory, { meanwhile });
  await writeFile(place, copied);
  expect((await run(directory)).history).not.toBe(history);
});

test('a copy that is put back before the node stops is noticed', async () => {
  const copy = `${directory}-copy`;
  await run(directory);
  await cp(directory, copy, { recursive: true });
  const meanwhile = async () => {
    await rm(directory, { recursive: true });
    await cp(copy, directory, { recursive: true });
  };
  const { history } = await run(directory, { meanwhile });
  expect((await run(directory)).history).not.toBe(history);
});

test.each([
  { rules: 2, start: startWithRepair, begins: true },
  { rules: 1, start: startAsRelease, begins: false },
])(
  'with rules version $rules, a restored group that leads before main begins a history: $begins',
  async ({ start, begins }) => {
    const meanwhile = async ({ log, main }: Node) => {
      const config = { dataDir: directory, restored: true, cluster: undefined };
      const histories = await NewHistories.examine({ config, log, logger: SILENT });
      await histories.follow({ machine: main.machine, leader: undefined } as Group);
      const wanted = histories.ofGroup(JOB)(main.machine.tables);
      expect(wanted !== undefined).toBe(begins);
    };
    await run(directory, { start, meanwhile });
  },
);
