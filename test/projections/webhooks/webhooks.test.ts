import { expect, test } from 'vitest';
import {
  nextEvent,
  OUTBOX,
  OUTBOX_MAX,
  webhookRow,
  WEBHOOKS_MAX,
} from '../../../src/projections/webhooks/outbox.ts';
import { webhookView } from '../../../src/projections/webhooks/webhook-queries.ts';
import { WORK, type WorkRow } from '../../../src/projections/work-queue/items/work-table.ts';
import { World } from '../../support/projections/world.ts';

const url = 'https://hooks.example';

function worldWith(...ids: readonly string[]): World {
  const world = new World();
  world.raiseRules();
  for (const id of ids) world.do('put_webhook', { id, url });
  return world;
}

function eventsIn(world: World): readonly object[] {
  return [...world.tables.of(OUTBOX).rows()].map(({ id, event }) => ({
    id,
    type: event.type,
    ...event.data,
  }));
}

function fail(world: World, work_id: string, error: string): void {
  world.do('claim_work', { node_id: 'n', work_id });
  world.do('fail_work', { work_id, token: world.tables.of(WORK).get(work_id)!.token, error });
}

test('work is announced when it is given up, whatever the cause, and not before', () => {
  const world = worldWith('h');
  world.do('add_work', { work_id: 'again' });
  fail(world, 'again', 'once');
  for (const work_id of ['last', 'lost']) world.do('add_work', { work_id, max_attempts: 1 });
  world.do('add_work', { work_id: 'after', depends_on: ['last'], on_dependency_failure: 'fail' });
  fail(world, 'last', '😀'.repeat(300));
  world.duties();
  world.do('claim_work', { node_id: 'n', work_id: 'lost' });
  world.pass(3_600_000).duties();
  expect(eventsIn(world)).toMatchObject([
    { type: 'work_dead', work_id: 'last', status: 'dead', error: '😀'.repeat(200) },
    { type: 'work_dead', work_id: 'after', status: 'failed' },
    { type: 'work_dead', work_id: 'lost', status: 'timeout', error: 'lease-expired' },
  ]);
});

test('a webhook with queues gets the events of their items, and all events without a queue', () => {
  const world = worldWith('all');
  world.do('put_webhook', { id: 'some', url, queues: ['train', 'eval'] });
  for (const queue of ['train', 'other']) {
    world.do('add_work', { work_id: queue, queue, max_attempts: 1 });
    fail(world, queue, 'no');
  }
  world.do('no_op', { leader_id: 'a' });
  expect(eventsIn(world)).toMatchObject([
    { id: 'all', work_id: 'train', queue: 'train' },
    { id: 'some', work_id: 'train', queue: 'train' },
    { id: 'all', work_id: 'other', queue: 'other' },
    { id: 'all', type: 'leader_changed' },
    { id: 'some', type: 'leader_changed' },
  ]);
  world.do('put_webhook', { id: 'some', url });
  expect(webhookView(world.tables, 'some')?.queues).toBeNull();
});

test('the events of a training run name the queue that it was added to', () => {
  const world = worldWith();
  world.do('put_webhook', { id: 'h', url, queues: ['train'] });
  world.do('configure_training', { config: 'hex', queue: 'train' });
  world.do('report_training', { config: 'hex', games: 100_000 });
  world.duties();
  world.do('configure_training', { config: 'hex', queue: 'other' });
  const [{ work_id }] = [...world.tables.of(WORK).rows()] as [WorkRow];
  world.do('claim_work', { node_id: 'n', work_id });
  world.do('complete_work', { work_id, token: world.tables.of(WORK).get(work_id)!.token });
  expect(eventsIn(world)).toMatchObject(
    ['triggered', 'started', 'complete'].map((end) => ({
      type: `training_${end}`,
      queue: 'train',
    })),
  );
});

test('before rules version 4, events name no queue, and a webhook cannot be limited', () => {
  const world = new World().raiseRules(3);
  expect(() => world.do('put_webhook', { id: 'h', url, queues: ['a'] })).toThrow(
    'needs rules version 4',
  );
  world.do('put_webhook', { id: 'h', url });
  for (const work_id of ['before', 'after']) {
    world.do('add_work', { work_id, max_attempts: 1 });
    fail(world, work_id, 'no');
    world.raiseRules();
  }
  const dead = { id: 'h', type: 'work_dead', status: 'dead', error: 'no' };
  expect(eventsIn(world)).toEqual([
    { ...dead, work_id: 'before' },
    { ...dead, work_id: 'after', queue: 'default' },
  ]);
});

test('a webhook gets only what it asks for, and a term has no fact where none asks', () => {
  const world = worldWith();
  world.do('put_webhook', { id: 'other', url, events: ['work_dead'] });
  expect(world.do('no_op', { leader_id: 'a' }).facts).toEqual([]);
  world.do('put_webhook', { id: 'h', url });
  world.elect().do('no_op', { leader_id: 'b' });
  expect(eventsIn(world)).toEqual([{ id: 'h', type: 'leader_changed', leader_id: 'b', term: 2 }]);
});

test('a late record moves no cursor: not twice, not ahead, not of a deleted namesake', () => {
  const world = worldWith('h');
  const { incarnation } = webhookRow(world.tables, 'h');
  const record = (sequence: number) =>
    world.apply('record_webhook_attempt', { id: 'h', incarnation, sequence, error: null }).kind;
  expect(record(1)).toBe('refused');
  world.do('test_webhook', { id: 'h' });
  world.do('test_webhook', { id: 'h' });
  expect([2, 1, 1].map(record)).toEqual(['refused', 'applied', 'refused']);
  expect(world.refused('skip_webhook_events', { id: 'h', through: 3 }).code).toBe('conflict');
  world.do('delete_webhook', { id: 'h' });
  expect(eventsIn(world)).toEqual([]);
  world.do('put_webhook', { id: 'h', url });
  world.do('test_webhook', { id: 'h' });
  expect(record(1)).toBe('refused');
});

test('webhooks are bounded; a full outbox drops the oldest of the longest backlog, and counts it', () => {
  const ids = Array.from({ length: WEBHOOKS_MAX }, (_, place) => `h${place}`);
  const world = worldWith(...ids);
  expect(world.refused('put_webhook', { id: 'more', url }).about).toEqual({ limit: WEBHOOKS_MAX });
  const size = () => world.tables.of(OUTBOX).size;
  while (size() + WEBHOOKS_MAX < OUTBOX_MAX) world.do('no_op', { leader_id: 'a' });
  while (size() < OUTBOX_MAX) world.do('test_webhook', { id: 'h7' });
  world.do('test_webhook', { id: 'h1' });
  expect(size()).toBe(OUTBOX_MAX);
  expect(
    ids.map((id) => webhookView(world.tables, id)!).filter(({ dropped }) => dropped > 0),
  ).toMatchObject([{ id: 'h7', dropped: 1 }]);
  expect(nextEvent(world.tables, webhookRow(world.tables, 'h7'))?.sequence).toBe(2);
});
