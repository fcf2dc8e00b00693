/** How the group of a job follows the fleet and its job, on three nodes in this process. */
import { expect, test } from 'vitest';
import { type Command, decodeEntry, type Entry } from '../../../src/log/format/command.ts';
import { DC_JOBS } from '../../../src/projections/dc-jobs/dc-job-table.ts';
import type { Group } from '../../../src/protocols/group/group.ts';
import { until } from '../../support/condition.ts';
import { World } from '../../support/projections/world.ts';
import { LocalGroups } from '../../support/protocols/local-groups.ts';

const GROUP = 'job/7';
const JOB = { job_id: '7' };
const SCHEMAS = new World().raiseRules().machine;

class Scene {
  readonly groups: LocalGroups;

  private constructor(groups: LocalGroups) {
    this.groups = groups;
  }

  static async start(): Promise<Scene> {
    const groups = await LocalGroups.founded(3);
    const { group } = await groups.cluster.untilLed();
    for (const version of [2, 3])
      await group.propose(
        { type: 'raise_rules_version', data: { version }, actor: 'ana' },
        'control',
        60_000,
      );
    return new Scene(groups);
  }

  async inMain(type: string, data: object): Promise<void> {
    expect(await this.groups.tell(type, parsed(type, data))).toMatchObject({
      outcome: { kind: 'applied' },
    });
  }

  async inGroup(type: string, data: object, group = GROUP): Promise<void> {
    const answer = await this.groups.propose(this.groups.at('n1'), group, {
      type,
      data: parsed(type, data),
    });
    expect(answer).toMatchObject({ outcome: { kind: 'applied' } });
  }

  /** Waits for an entry without loading the group. */
  untilEntry(type: string, count = 1): Promise<readonly Entry[]> {
    return until(`the group has ${count} of ${type}`, async () => {
      const group = this.groups.at('n1').groups.inMemory(GROUP);
      const entries = group === undefined ? [] : await entriesOf(group);
      const found = entries.filter((entry) => entry.type === type);
      return found.length >= count && found;
    });
  }

  get state(): string | undefined {
    return this.groups.rowAt(this.groups.at('n1'), GROUP)?.state;
  }
}

function parsed(type: string, data: object): Command['data'] {
  return SCHEMAS.command(type)!.schema.parse(data);
}

async function entriesOf({ history, machine }: Group): Promise<readonly Entry[]> {
  const entries: Entry[] = [];
  for await (const chunk of history.read(1, { to: machine.position.index }))
    entries.push(...chunk.map(({ frame }) => decodeEntry(frame)));
  return entries;
}

test('a resting group stops the parts of a job that main cancels, and seals itself after its end', async () => {
  const scene = await Scene.start();
  await scene.inMain('set_job', JOB);
  await scene.inMain('create_job_raft', { ...JOB, seal_after_seconds: 0 });
  await scene.inGroup('create_job', { ...JOB, dc_id: 'west' });
  await scene.inGroup('complete_job', { ...JOB, dc_id: 'west' });
  // Another part may come while the job is open.
  await scene.groups.untilAsleep();
  await scene.inGroup('create_job', { ...JOB, dc_id: 'east' });
  await scene.groups.untilAsleep();
  await scene.inMain('set_job', { ...JOB, status: 'cancelling' });
  await scene.untilEntry('follow_job');
  await scene.inMain('set_job', { ...JOB, status: 'cancelled' });
  await until('the group is sealed', () => scene.state === 'sealed');
  const sealed = await until('it can be read', () => scene.groups.at('n1').groups.group(GROUP));
  expect([...sealed.machine.tables.of(DC_JOBS).select('by_id', [])]).toMatchObject([
    { status: 'cancelled' },
    { status: 'completed' },
  ]);
  expect(scene.groups.nodes.flatMap(({ errors }) => errors)).toEqual([]);
});

test('the parts follow a job in the group of a gate, and their group waits for its end', async () => {
  const scene = await Scene.start();
  await scene.inMain('create_group', { id: 'gate/a', kind: 'gate' });
  await scene.inMain('create_job_raft', { ...JOB, seal_after_seconds: 0 });
  await scene.inGroup('set_job', JOB, 'gate/a');
  await scene.groups.untilAsleep();
  await scene.inGroup('create_job', { ...JOB, dc_id: 'west' });
  await scene.inGroup('complete_job', { ...JOB, dc_id: 'west' });
  await scene.groups.untilAsleep();
  await scene.inGroup('create_job', { ...JOB, dc_id: 'east' });
  await scene.groups.untilAsleep();
  await scene.inGroup('set_job', { ...JOB, status: 'cancelling' }, 'gate/a');
  await scene.untilEntry('follow_job');
  await scene.inGroup('set_job', { ...JOB, status: 'cancelled' }, 'gate/a');
  await until('the group is sealed', () => scene.state === 'sealed');
  const sealed = await until('it can be read', () => scene.groups.at('n1').groups.group(GROUP));
  expect([...sealed.machine.tables.of(DC_JOBS).select('by_id', [])]).toMatchObject([
    { status: 'cancelled' },
    { status: 'completed' },
  ]);
  expect(scene.groups.nodes.flatMap(({ errors }) => errors)).toEqual([]);
});

test('a group that has its job itself ignores a job of that id in main, and waits before its seal', async () => {
  const scene = await Scene.start();
  await scene.inMain('create_job_raft', { ...JOB, seal_after_seconds: 1 });
  await scene.inGroup('set_job', JOB);
  await scene.inGroup('create_job', JOB);
  await scene.inMain('set_job', { ...JOB, status: 'failed' });
  await scene.groups.untilAsleep();
  await scene.inGroup('update_job_status', { ...JOB, status: 'running' });
  await scene.inGroup('set_job', { ...JOB, status: 'completed' });
  await until('the group is sealed', () => scene.state === 'sealed');
  const entries = await entriesOf(
    await until('it can be read', () => scene.groups.at('n1').groups.group(GROUP)),
  );
  const at = (type: string): number => entries.findLast((entry) => entry.type === type)!.at;
  // The wait is measured by the log time of main, which may be a little ahead.
  expect(at('seal_if_done') - at('set_job')).toBeGreaterThan(500);
  expect(entries.find(({ type }) => type === 'raise_rules_version')?.actor).toBe('ana');
});

test('the death and the return of a manager wake its group, and other joins arrive with its next use', async () => {
  const scene = await Scene.start();
  await scene.inMain('register_node', { node_id: 'm1' });
  await scene.inMain('create_job_raft', JOB);
  await scene.inGroup('track_remote_job', { ...JOB, leader_id: 'm1' });
  for (const [place, event] of ['dead', 'alive'].entries()) {
    await scene.groups.untilAsleep();
    await scene.inMain('node_membership_event', {
      events: [{ node_id: 'm1', event, source: 'http' }],
    });
    await scene.untilEntry('record_fleet_changes', place + 1);
  }
  await scene.groups.untilAsleep();
  await scene.inMain('register_node', { node_id: 'm2' });
  await scene.inGroup('update_context', { ...JOB, context_updates: {} });
  expect(
    (await scene.untilEntry('record_fleet_changes', 3)).map(({ data }) => data['events']),
  ).toMatchObject([
    [{ node_id: 'm1', event: 'dead' }],
    [{ node_id: 'm1', event: 'join' }],
    [{ node_id: 'm2', event: 'join' }],
  ]);
});
