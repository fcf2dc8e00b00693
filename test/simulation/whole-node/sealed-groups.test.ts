/** Sealed groups on whole nodes, step by step in virtual time. */
import { expect, test } from 'vitest';
import { sealedLogByName, type SealedLogRow } from '../../../src/projections/groups/sealed-logs.ts';
import { JOBS } from '../../../src/projections/jobs/job-table.ts';
import { isComplete } from '../../../src/protocols/hosting/sealed-log.ts';
import {
  SEALED_RETENTION_MS,
  type SimulatedNode,
} from '../../support/simulation/whole-node/node.ts';
import { drawPlan } from '../../support/simulation/whole-node/plan.ts';
import { World } from '../../support/simulation/whole-node/world.ts';

const JOB = 'job/7';

class Story {
  readonly world: World;

  constructor() {
    const plan = drawPlan(1, { voters: 3, faults: [], milliseconds: 120_000 });
    this.world = new World({ ...plan, clients: 0, spares: 0 }, {}, false);
  }

  async until(look: () => boolean): Promise<void> {
    await this.world.runUntil(this.world.loop.now + 2 * SEALED_RETENTION_MS, look);
    expect(this.world.laws.violations).toEqual([]);
    expect(look(), String(look)).toBe(true);
  }

  async done<Value>(promise: Promise<Value>): Promise<Value> {
    let isDone = false;
    const settled = promise.finally(() => (isDone = true));
    await this.until(() => isDone);
    return settled;
  }

  async tell({ running }: SimulatedNode, name: string, type: string, said: object = {}) {
    const group = name === 'main' ? running!.main : (await this.done(running!.groups.group(name)))!;
    const data = group.machine.command(type)!.schema.parse(said);
    return this.done(group.propose({ type, data, actor: 'test' }, 'control', 10_000));
  }

  /** @returns the nodes, the leader of the group first */
  async begin(): Promise<readonly [SimulatedNode, SimulatedNode, SimulatedNode]> {
    const { world } = this;
    await this.until(() => world.leader !== undefined);
    await this.tell(world.leader!, 'main', 'raise_rules_version', { version: 2 });
    await this.tell(world.leader!, 'main', 'create_job_raft', { job_id: '7' });
    await this.until(() => world.nodes.some(leads));
    const leader = world.nodes.find(leads)!;
    await this.tell(leader, JOB, 'set_job', { job_id: 'first' });
    const [one, other] = world.nodes.filter((node) => node !== leader);
    return [leader, one!, other!];
  }

  async jobsAt({ running }: SimulatedNode): Promise<readonly string[]> {
    const group = await this.done(running!.groups.group(JOB));
    return [...group!.machine.tables.of(JOBS).select('by_id', [])].map(({ job_id }) => job_id);
  }
}

function leads({ running }: SimulatedNode): boolean {
  return running?.groups.inMemory(JOB)?.isLeader === true;
}

function rowAt({ running }: SimulatedNode): SealedLogRow | undefined {
  return running && sealedLogByName(running.main.machine.tables, JOB);
}

function keeps(node: SimulatedNode): boolean {
  const row = rowAt(node);
  return row !== undefined && isComplete(node.running!.log, row);
}

test('a sealed log outlasts a power cut, is read without a majority, and goes when its retention ends', async () => {
  const story = new Story();
  const nodes = await story.begin();
  const [node, ...others] = nodes;
  await story.tell(node, JOB, 'seal');
  await story.until(() => nodes.every(keeps));
  const row = rowAt(node)!;
  const bounds = node.running!.log.bounds(row);
  for (const one of nodes) one.powerCut();
  for (const one of nodes) one.start();
  await story.until(() => nodes.every(keeps));
  for (const other of others) other.kill();
  const { groups, log } = node.running!;
  expect(await story.jobsAt(node)).toEqual(['first']);
  expect(await story.tell(node, JOB, 'set_job', { job_id: 'late' })).toEqual({
    kind: 'refused',
    code: 'sealed',
  });
  await story.until(() => groups.inMemory(JOB) === undefined);
  expect([groups.status().hosted, log.bounds(row)]).toEqual([0, bounds]);
  for (const other of others) other.start();
  await story.until(() => nodes.every(({ running }) => running?.log.groups().length === 1));
  expect(node.running!.main.now()).toBeGreaterThanOrEqual(row.kept_until);
  await story.done(node.stop());
  expect(node.life.timers).toBe(0);
});

test('a deposed leader replaces the entries that only it has by those that were sealed', async () => {
  const story = new Story();
  const [deposed, ...others] = await story.begin();
  for (const other of others) other.kill();
  const group = deposed.running!.groups.inMemory(JOB)!;
  for (let job = 0; job < 20; job++)
    void group.propose({ type: 'set_job', data: { job_id: `lost-${job}` } }, 'control');
  await story.until(() => deposed.running!.log.bounds(group.id).last > 20);
  deposed.kill();
  await story.done(story.world.sleep(1_000));
  for (const other of others) other.start();
  await story.until(() => others.some(leads));
  await story.tell(others.find(leads)!, JOB, 'set_job', { job_id: 'second' });
  await story.tell(others.find(leads)!, JOB, 'seal');
  await story.until(() => others.every(keeps));
  deposed.start();
  await story.until(() => keeps(deposed));
  expect(await story.jobsAt(deposed)).toEqual(['first', 'second']);
});

test('a log that all others have trimmed is copied with its snapshot', async () => {
  const story = new Story();
  const [leader, other, away] = await story.begin();
  away.kill();
  const submission = { text: 'x'.repeat(60_000) };
  for (const job_id of 'abcde') await story.tell(leader, JOB, 'set_job', { job_id, submission });
  for (const { running } of [leader, other]) {
    const { id, snapshots } = running!.groups.inMemory(JOB)!;
    await story.done(snapshots.take().then((index) => running!.log.trim(id, index)));
  }
  await story.tell(leader, JOB, 'seal');
  await story.until(() => [leader, other].every(keeps));
  away.start();
  await story.until(() => keeps(away));
  expect(away.running!.log.floor(rowAt(away)!).index).toBeGreaterThan(0);
  expect(await story.jobsAt(away)).toEqual(['a', 'b', 'c', 'd', 'e', 'first']);
});
