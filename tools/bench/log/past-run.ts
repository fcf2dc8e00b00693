/**
 * Fills a directory with the log of a fleet, in a process of its own, and prints samples of its states:
 *
 *     past-run <directory> <entries>
 *
 * Each item is added, claimed, extended and completed. The tables hold a row for every 50 entries: half of the items
 * wait, and half are finished and not purged yet.
 *
 * The group takes its snapshots by the default rules, so they lie as far apart as on a node that writes at full speed.
 */
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { workStats } from '../../../src/projections/work-queue/queries.ts';
import { OPENING } from '../load/workload.ts';
import { openInnerNode, proposeOrThrow } from './inner-node.ts';
import type { FleetLog, Sample } from './past.ts';

const ENTRIES_PER_ROW = 50;
const ITEMS_AT_ONCE = 250;
/** Long enough that a paused or starved run loses no claim. */
const lease_seconds = 3600;
const SAMPLES = 200;
const MACHINES = 50;

const [directory = '', wanted = ''] = process.argv.slice(2);
const entries = Number(wanted);
const half = entries / ENTRIES_PER_ROW / 2;
const queue = OPENING.data['queue'];
const inner = await openInnerNode(directory);
const { group } = inner;
const { machine } = group;

function propose(type: string, data: Record<string, unknown>): Promise<number> {
  return proposeOrThrow(group, { type, data });
}

function forItems(from: number, act: (number: number) => Promise<unknown>): Promise<unknown> {
  return Promise.all(Array.from({ length: ITEMS_AT_ONCE }, (_, at) => act(from + at)));
}

function add(number: number): Promise<number> {
  const config = { board: 'square8', games: 100, seed: number };
  return propose('add_work', { work_id: `item-${number}`, queue, config });
}

async function work(number: number): Promise<void> {
  const work_id = `item-${number}`;
  const node_id = `gpu-${number % MACHINES}`;
  // The first history has epoch 0, so the token is the index of the claim.
  const token = await propose('claim_work', { work_id, node_id, queues: [queue], lease_seconds });
  await propose('extend_work', { items: [{ work_id, token }] });
  await propose('complete_work', { work_id, token, result: { games: 100, elo: number % 2000 } });
}

for (let version = 2; version <= RULES_VERSION; version++)
  await propose('raise_rules_version', { version });
let [added, finished] = [0, 0];
for (; added < half; added += ITEMS_AT_ONCE) await forItems(added, add);
const samples: Sample[] = [];
while (machine.position.index < entries) {
  await Promise.all([forItems(added, add), forItems(finished, work)]);
  [added, finished] = [added + ITEMS_AT_ONCE, finished + ITEMS_AT_ONCE];
  if (workStats(machine.tables).by_status.completed >= half)
    await propose('purge_work', { queue, statuses: ['completed'] });
  const { index } = machine.position;
  if (index > (samples.length * entries) / SAMPLES)
    samples.push({ index, stats: workStats(machine.tables), work_id: `item-${finished - 1}` });
}
await inner.close();
const log: FleetLog = {
  entries,
  index: machine.position.index,
  rows: workStats(machine.tables).total,
  samples,
};
console.log(JSON.stringify(log));
