/** Items count by what they take in memory, whatever their form. */
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { NO_MEMBERS } from '../../../src/log/format/members.ts';
import { StateMachine } from '../../../src/projections/state-machine/state-machine.ts';
import {
  cutSnapshot,
  encodeSnapshot,
  restoreSnapshot,
} from '../../../src/projections/state-machine/snapshot.ts';
import { WORK } from '../../../src/projections/work-queue/items/work-table.ts';
import { limited } from '../limited.ts';
import { QueueWorld } from '../../support/projections/queue-world.ts';

const OBJECTS = { list: Array.from({ length: 1000 }, () => ({})) };
const NAMES = Array.from({ length: 100 }, (_, at) => String(at).padEnd(128, 'x'));

test.each([
  ['empty objects', { config: OBJECTS }, 56_000],
  ['one wide character', { config: { text: '€'.padEnd(10_000) } }, 20_000],
  ['long requirements', { requires: { capabilities: NAMES } }, 12_800],
])('an item with %s counts against the limit of memory', (_, item, bytes) => {
  const world = new QueueWorld();
  const limit = limited(world.machine, bytes);
  expect(limit.refusal('add_work')).toBeUndefined();
  world.do('add_work', { work_id: 'w', ...item });
  expect(limit.refusal('add_work')).toMatchObject({ code: 'backpressure' });
  world.do('cancel_work', { work_id: 'w' });
  expect(limit.refusal('add_work')).toBeUndefined();
  expect(world.tables.of(WORK).endedPayloadBytes).toBeGreaterThan(8000);
});

test('items from a snapshot share their empty values, as they did before the restart', async () => {
  const world = new QueueWorld();
  world.do('add_work', { work_id: 'bare' });
  world.do('add_work', {
    work_id: 'full',
    config: { a: 1 },
    requires: { cpu_milli: 5 },
    excluded_nodes: ['n'],
    depends_on: ['bare'],
  });
  const identity = { group: 'main', incarnation: 0, configuration: NO_MEMBERS };
  const restored = new StateMachine({ projections: world.machine.projections });
  await restoreSnapshot(
    restored,
    Readable.from(encodeSnapshot(cutSnapshot(world.machine), identity)),
  );
  const [before, after] = [world.tables.of(WORK), restored.tables.of(WORK)];
  expect(after.get('full')).toEqual(before.get('full'));
  for (const column of [
    'config',
    'requires',
    'excluded_nodes',
    'depends_on',
    'waiting_on',
  ] as const)
    expect(after.get('bare')![column], column).toBe(before.get('bare')![column]);
});

test('since rules version 2, a claim ends when its configs reach 4 MiB', () => {
  const world = new QueueWorld();
  const config = { text: 'x'.repeat(900_000) };
  for (let at = 0; at < 13; at++) world.do('add_work', { work_id: `w${at}`, config });
  expect(world.claimIds('n1', { max: 6 })).toHaveLength(6);
  world.do('raise_rules_version', { version: 2 });
  expect(world.claimIds('n1', { max: 6 })).toHaveLength(5);
  expect(world.claimIds('n1', { max: 6 })).toEqual(['w11', 'w12']);
});
