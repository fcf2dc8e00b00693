/** The alerts of the overview, and the GPUs of the fleet. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { runSurvey, SharedSurvey } from '../../../src/api/state/fleet-survey.ts';
import { Alert } from '../../../src/projections/why/alert.ts';
import { BlockedItems } from '../../../src/projections/why/blocked-items.ts';
import { clusterAlerts } from '../../../src/projections/why/cluster-alerts.ts';
import { machineAlerts, queueAlerts } from '../../../src/projections/why/fleet-alerts.ts';
import { placeItems } from '../../../src/projections/why/fleet-view.ts';
import { FleetWorld } from '../../support/projections/fleet-world.ts';

class Fleet extends FleetWorld {
  get input() {
    return { tables: this.tables, moment: this.reading, claims: [] };
  }

  /** Returns each alert about items with their ids. */
  async alerts() {
    const { itemAlerts } = await runSurvey(this.input);
    return itemAlerts.map(({ alert, items }) => ({
      ...Alert.parse(alert),
      ids: items.map(({ work_id }) => work_id),
    }));
  }

  withGpus(node_id: string, gpu_count: number): this {
    this.do('register_node', { node_id, worker: {}, gpu_model: 'H100', gpu_count, reports: true });
    return this;
  }

  kill(work_id: string, error: string, node_id = 'a'): this {
    return this.add(work_id).fail(node_id, [work_id], { error, retryable: false });
  }

  addBatches(count: number, itemOf: (number: number) => object): this {
    for (let first = 0; first < count; first += 1000) {
      const items = Array.from({ length: 1000 }, (_, at) => ({
        work_id: `w${first + at}`,
        ...itemOf(first + at),
      }));
      this.do('add_work_batch', { items });
    }
    return this;
  }
}

describe('items that cannot start', () => {
  test('are grouped by queue and reason, without those that only wait their turn', async () => {
    const fleet = new Fleet([]).withGpus('a', 1);
    fleet.add('runs', { requires: { min_gpus: 1 } }).take('runs', 'a');
    fleet.add('next', { requires: { min_gpus: 1 } }).add('later', { not_before: fleet.now + 1e6 });
    fleet
      .add(['t1', 't2'], { queue: 'defualt' })
      .add('p', { queue: 'held' })
      .do('pause_queue', { queue: 'held' });
    fleet
      .add('g1', { requires: { gpu_models: ['B200'] } })
      .add('g2', { requires: { gpu_models: ['A10'] } });
    fleet.add('big', { requires: { min_gpus: 2 } }).add('bigger', { requires: { min_gpus: 4 } });
    expect(await fleet.alerts()).toMatchObject([
      { reason: 'gpu-model', ids: ['g1'] },
      { reason: 'gpu-model', ids: ['g2'] },
      { reason: 'too-large', ids: ['big', 'bigger'] },
      {
        summary: '2 items in defualt cannot start',
        detail: expect.stringContaining('did you mean default?'),
      },
      { reason: 'queue-paused', remedy: 'run `quorate queues resume held`' },
    ]);
  });

  test('include those whose machines are dead, but not those that a machine has just failed', async () => {
    const fleet = new Fleet(['a', 'b']);
    fleet.add('w').fail('a', ['w']).observe('b', 'dead');
    expect(await fleet.alerts()).toEqual([]);
    fleet.observe('a', 'dead');
    expect(await fleet.alerts()).toMatchObject([{ reason: 'machines-gone', ids: ['w'] }]);
  });

  test('include a whole chain behind a failed item, until that is retried', async () => {
    const fleet = new Fleet(['a']).add('w-1');
    fleet
      .addBatches(1000, (number) => ({ depends_on: [`w${number - 1}`] }))
      .do('cancel_work', { work_id: 'w-1' });
    expect(await fleet.alerts()).toMatchObject([
      { reason: 'dependency-failed', count: 1000, remedy: expect.stringContaining('retry w-1') },
    ]);
    fleet.do('retry_work', { work_id: 'w-1' });
    expect(await fleet.alerts()).toEqual([]);
  });

  test('are found in small slices, between which the tables may change', () => {
    const fleet = new Fleet(['a']).addBatches(1000, () => ({ queue: 'unserved' }));
    const steps = new BlockedItems(fleet.tables, fleet.moment, []).find();
    let step = steps.next();
    for (let turn = 0; step.done !== true; step = steps.next()) {
      expect(step.value).toBeLessThan(300);
      fleet.do('cancel_work', { work_id: `w${turn++}` });
    }
    expect(step.value[0]?.alert.count).toBe(1000);
  });

  test('of too many shapes are examined in part, and such a survey is shared for a while', async () => {
    const fleet = new Fleet(Array.from({ length: 200 }, (_, number) => `m${number}`));
    fleet.addBatches(1000, (number) => ({ queue: 'unserved', requires: { memory_mib: number } }));
    let now = 0;
    const shared = new SharedSurvey({ monotonic: () => now });
    const first = await shared.get(fleet.input);
    expect([first.isPartial, first.itemAlerts.length]).toEqual([true, 1]);
    fleet.do('purge_work', { queue: 'unserved', statuses: ['pending'] });
    expect(await shared.get(fleet.input)).toBe(first);
    now += 20_000;
    expect((await shared.get(fleet.input)).itemAlerts).toEqual([]);
  });
});

const outOfMemory = (size: string): string =>
  `exit code 1\nTraceback (most recent call last):\n  File "train.py", line 9\n    raise error\ntorch.OutOfMemoryError: CUDA out of memory. Tried to allocate ${size} GiB\nwandb: run finished`;

test('errors are grouped by their cause, whatever sizes, paths and ids they name, for a day', async () => {
  const fleet = new Fleet([])
    .kill('one', outOfMemory('2.5'))
    .kill('two', outOfMemory('18'))
    .kill('three', outOfMemory('7'));
  fleet.kill('left', 'Error: item left has no /data/x.bin\n    at onError (a.js:1)\nNode.js v20');
  fleet.kill(
    'right',
    'Error: item right has no /data/y.bin\n    at onError (a.js:1)\nNode.js v20',
    'b',
  );
  fleet.kill('x', 'exit code 3').kill('y', 'exit code 4').kill('z', '');
  expect(await fleet.alerts()).toMatchObject([
    {
      summary: '3 items failed with the same error, all on a',
      detail: expect.stringMatching(/^torch\.Out.*GiB$/),
    },
    { summary: '2 items failed with the same error', ids: ['left', 'right'] },
    { summary: '3 other items failed', ids: ['x', 'y', 'z'] },
  ]);
  expect(await fleet.pass(24 * 3_600_000).alerts()).toEqual([]);
});

test('an error that recurs in attempts that are retried raises an alert until the items complete', async () => {
  const fleet = new Fleet(['idle']).add(['one', 'two', 'once', 'cancelled']);
  fleet.fail('a', ['one', 'two'], { error: outOfMemory('2'), delay_seconds: 0 });
  fleet.fail('a', ['once'], { error: 'a rare error', delay_seconds: 0 });
  fleet.take('cancelled', 'b');
  fleet.do('cancel_work', { work_id: 'cancelled', reason: outOfMemory('3') });
  fleet.take('two', 'b');
  const [alert, ...others] = await fleet.alerts();
  expect(others).toEqual([]);
  expect(alert).toMatchObject({
    summary: '2 items failed with the same error, and are tried again',
    ids: ['one', 'two'],
  });
  expect(alert).not.toHaveProperty('at');
  expect(await fleet.kill('three', outOfMemory('4')).complete('c', ['one']).alerts()).toMatchObject(
    [
      {
        alert_id: alert?.alert_id,
        summary: '2 items failed with the same error, and 1 is tried again',
        ids: ['three', 'two'],
      },
    ],
  );
});

test('one item that fails again and again raises an alert from its third failure', async () => {
  const fleet = new Fleet(['idle']).add('loop', { max_attempts: 100 });
  const fail = (machine: string) =>
    fleet.fail(machine, ['loop'], { error: 'no', delay_seconds: 0 });
  fail('a');
  expect(await fail('b').alerts()).toEqual([]);
  expect(await fail('c').alerts()).toMatchObject([
    { kind: 'error-repeated', summary: 'loop failed 3 times, and is tried again' },
  ]);
});

test('dead and benched machines raise alerts until they are drained, and so does a full queue', () => {
  const fleet = new Fleet(['a', 'b', 'c', 'gone']).observe('gone', 'dead');
  const ids = fleet.addMany(5);
  fleet.fail('a', ids).complete('b', ids).settle();
  expect(machineAlerts(fleet.tables).map(({ summary }) => summary)).toEqual([
    'gone is dead',
    'a is benched',
  ]);
  for (const node_id of ['gone', 'a']) fleet.do('drain_node', { node_id });
  expect(machineAlerts(fleet.tables)).toEqual([]);
  fleet.do('set_queue', { queue: 'small', soft: 2, hard: 2, recovery: 1 });
  fleet.addMany(2, { queue: 'small' });
  expect(queueAlerts(fleet.tables)).toMatchObject([
    { kind: 'queue-full', queue: 'small', count: 2 },
  ]);
});

test('a missing voter tells how many more may fail', () => {
  const voters = ['n1', 'n2', 'n3', 'n4', 'n5'];
  const details = [1, 2, 3].map(
    (count) =>
      clusterAlerts({ hasLeader: true, voters, missing: voters.slice(0, count), spaces: [] })[0]
        ?.detail,
  );
  expect(details).toEqual([
    '4 of 5 voters can be reached; the cluster survives 1 more failure',
    '3 of 5 voters can be reached; if one more fails, the cluster stops',
    '2 of 5 voters can be reached; that is no majority',
  ]);
});

test('in the mode etcd, the alerts name etcd and do not ask for a majority', () => {
  const cluster = { hasLeader: true, voters: ['n1', 'n2', 'n3'], missing: [], spaces: [] };
  const etcd = { outage: undefined, lackOfSpace: undefined };
  expect(clusterAlerts({ ...cluster, etcd })).toEqual([]);
  expect(clusterAlerts({ ...cluster, etcd: { ...etcd, lackOfSpace: 'compact it' } })).toMatchObject(
    [{ kind: 'etcd-full', severity: 'critical', remedy: 'compact it' }],
  );
  const cutOff = { ...cluster, hasLeader: false, etcd: { ...etcd, outage: 'no lease' } };
  expect(clusterAlerts(cutOff)).toMatchObject([
    { kind: 'no-leader', remedy: expect.stringContaining('etcd') },
    { kind: 'etcd-unreachable', severity: 'critical', detail: 'no lease' },
  ]);
  expect(clusterAlerts({ ...cluster, missing: ['n2', 'n3'], etcd })).toMatchObject([
    { kind: 'voter-missing', detail: expect.stringContaining('the cluster goes on') },
  ]);
});

test('shares fill a GPU before the next, and unused GPUs of a dead machine are not free', async () => {
  const fleet = new Fleet([]).withGpus('a', 4).withGpus('dead', 8).withGpus('left', 2);
  fleet.observe('dead', 'dead').observe('left', 'left');
  const needs = [{ min_gpu_milli: 500 }, { min_gpus: 2 }, { min_gpu_milli: 250 }, {}];
  for (const requires of needs) fleet.take(fleet.addMany(1, { requires })[0]!, 'a');
  expect(placeItems(fleet.tables, fleet.node('a'))).toMatchObject({
    used: [750, 1000, 1000, 0],
    items: [[0], [1, 2], [0], []].map((gpus) => ({ gpus })),
  });
  expect(await runSurvey(fleet.input)).toMatchObject({
    machines: { alive: 1, dead: 1, left: 1 },
    gpus: [{ model: 'H100', total: 12, in_use: 3, free: 1, unavailable: 8 }],
  });
});

test('the manual describes every kind of alert', () => {
  const page = readFileSync(new URL('../../../docs/overview.md', import.meta.url), 'utf8');
  expect(Alert.shape.kind.options.filter((kind) => !page.includes(`| \`${kind}\``))).toEqual([]);
});
