/** I8: one memory limit holds for all groups of a node. `npm run limits` fills real nodes. */
import { expect, test } from 'vitest';
import type { DedupKey } from '../../../src/log/format/command.ts';
import { UNDO_LIMITS } from '../../../src/projections/tables/undo-ring.ts';
import { GROUP_PROJECTIONS } from '../../../src/projections/registry.ts';
import { NodeMemory } from '../../../src/protocols/group/node-memory.ts';
import { World } from '../../support/projections/world.ts';

const LIMIT = 1_000_000;
const submission = { text: 'x'.repeat(50_000) };
const main = new World();

function groupWith(jobs: number): World {
  const world = new World({ projections: GROUP_PROJECTIONS.job });
  world.do('raise_rules_version', { version: 2 });
  for (let n = 0; n < jobs; n++) world.do('set_job', { job_id: `j${n}`, submission });
  return world;
}

function refusedBy(memory: NodeMemory, bytes = 0, once?: DedupKey): readonly string[] {
  return ['add_work', 'acquire_lock', 'complete_work', 'state_root'].filter((type) =>
    memory.refusal({ type, data: {}, once }, main.machine, bytes),
  );
}

test('the rows of all groups count together, also at rest, until a group ends', () => {
  const memory = new NodeMemory(LIMIT);
  memory.markUnloaded(1, groupWith(10).machine);
  expect(refusedBy(memory)).toEqual([]);
  memory.markUnloaded(2, groupWith(10).machine);
  expect(refusedBy(memory)).toEqual(['add_work']);
  memory.markUnloaded(3, groupWith(5).machine);
  expect(refusedBy(memory, 0, { key: 'k', print: 'p' })).toEqual(['add_work', 'acquire_lock']);
  expect(refusedBy(memory, 0, { session: 1, seq: 1 })).toContain('complete_work');
  memory.markEnded(1);
  expect(refusedBy(memory)).toEqual([]);
});

test.each([
  [150, []],
  [250, ['add_work']],
])('%i groups count from their creation, before they are opened', (groups, refused) => {
  const [memory, world] = [new NodeMemory(LIMIT), new World()];
  for (let n = 0; n < groups; n++) world.do('create_job_raft', { job_id: `j${n}` });
  memory.markChanged(0, world.machine);
  expect(refusedBy(memory)).toEqual(refused);
});

test('awake groups crowd a node before they fill it, and give their memory back at rest', () => {
  const [memory, { machine }] = [new NodeMemory(LIMIT), groupWith(0)];
  const state = () => [memory.isCrowdedByGroups, memory.isFullOfGroups, refusedBy(memory)];
  for (let group = 1; group <= 8; group++) memory.markChanged(group, machine);
  expect(state()).toEqual([true, false, []]);
  for (let group = 9; group <= 11; group++) memory.markChanged(group, machine);
  expect(state()).toEqual([true, true, ['add_work']]);
  for (let group = 1; group <= 11; group++) memory.markUnloaded(group, machine);
  expect(state()).toEqual([false, false, []]);
});

test('rows alone keep no group from waking', () => {
  const memory = new NodeMemory(LIMIT);
  memory.markChanged(1, groupWith(25).machine);
  expect([memory.isCrowdedByGroups, memory.isFullOfGroups]).toEqual([false, false]);
});

test('the outcomes of a group count until their page is finished', () => {
  const [memory, world] = [new NodeMemory(LIMIT), groupWith(0)];
  const used = [255, 256].map((index) => {
    while (world.machine.position.index < index) world.do('set_job', { job_id: 'j' });
    memory.markChanged(1, world.machine);
    return memory.used;
  });
  expect(used[0]! - used[1]!).toBe(255 * 128);
});

test('commands in progress hold up large commands only', () => {
  const memory = new NodeMemory(LIMIT);
  memory.commands.take(LIMIT / 4);
  expect(refusedBy(memory, 100)).toEqual([]);
  expect(refusedBy(memory, 10_000)).toEqual(['add_work', 'acquire_lock', 'complete_work']);
});

test('a value that is replaced by one of its size counts in the undo ring', () => {
  const world = groupWith(0);
  for (let n = 0; n < 200; n++) world.do('set_job', { job_id: 'j', submission });
  expect(world.machine.undo.size * submission.text.length).toBeLessThan(UNDO_LIMITS.bytes);
});

test('a full heap refuses, whatever the estimate says', () => {
  expect(refusedBy(new NodeMemory(LIMIT, () => 'high'))).toEqual(['add_work']);
  expect(refusedBy(new NodeMemory(LIMIT, () => 'critical'))).toEqual(['add_work', 'acquire_lock']);
});

test.each([
  [1, 'x', undefined],
  [1, 'x'.repeat(300), 'refused'],
  [2, 'x'.repeat(300), undefined],
])('a full node takes long results only if its rules drop old ones (%#)', (version, text, kind) => {
  const world = new World();
  if (version > 1) world.do('raise_rules_version', { version });
  const command = { type: 'complete_work', data: { result: { text } } };
  const memory = new NodeMemory(LIMIT, () => 'critical');
  expect(memory.refusal(command, world.machine, 0)?.kind).toBe(kind);
});
