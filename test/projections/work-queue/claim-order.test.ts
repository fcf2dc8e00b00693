/** Claim order, said a second time: sort everything, take the first, begin again. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  gpuKeys,
  gpuPower,
  acceptedGpuKeys,
} from '../../../src/projections/placement/gpu-power.ts';
import { hasClaimableWork } from '../../../src/projections/work-queue/claim-work.ts';
import { TURNS } from '../../../src/projections/work-queue/scheduling/turns.ts';
import { rulesInForce } from '../../../src/projections/state-machine/rules.ts';
import { LANES } from '../../../src/projections/work-queue/scheduling/lanes.ts';
import { QUEUES } from '../../../src/projections/work-queue/items/queues.ts';
import { CLAIM_FILTER, type ClaimFilter } from '../../../src/projections/placement/claim-filter.ts';
import { WORK, type WorkRow } from '../../../src/projections/work-queue/items/work-table.ts';
import { anyFilter, anyItem, anySteps } from './any-command.ts';
import { QueueWorld } from '../../support/projections/queue-world.ts';
import { runs } from '../../property-runs.ts';

interface Left {
  cpu: number;
  memory: number;
  whole: number;
  share: number;
}

/** Every item that is offered to the node, were there room for it. */
function offered(world: QueueWorld, node_id: string, filter: ClaimFilter): WorkRow[] {
  const power = gpuPower(world.tables, filter.gpu?.model ?? 'CPU');
  return [...world.tables.of(WORK).rows()].filter(
    (row) =>
      filter.queues.includes(row.queue) &&
      world.tables.of(QUEUES).get(row.queue)?.paused !== true &&
      (row.status === 'pending' ||
        (row.status === 'scheduled' &&
          row.waiting_on.length === 0 &&
          (row.not_before ?? 0) <= world.now)) &&
      (row.target_node === null || row.target_node === node_id) &&
      !row.excluded_nodes.includes(node_id) &&
      (filter.work_types === null || filter.work_types.includes(row.work_type)) &&
      row.requires.capabilities.every((name) => filter.capabilities.includes(name)) &&
      (row.requires.gpu_models.length === 0 ||
        row.requires.gpu_models.some((name) =>
          acceptedGpuKeys(name).some((key) =>
            gpuKeys(world.tables, filter.gpu?.model ?? 'CPU').has(key),
          ),
        )) &&
      row.requires.min_gpu_power_milli <= power,
  );
}

function left(filter: ClaimFilter): Left {
  const { gpu, resources } = filter;
  const isWhole = gpu?.milli === 1000;
  return {
    cpu: resources?.cpu_milli ?? 0,
    memory: resources?.memory_mib ?? 0,
    whole: isWhole ? gpu.count : 0,
    share: isWhole ? 0 : (gpu?.milli ?? 0),
  };
}

/** Takes what an item needs. @returns whether it was there */
function taken(from: Left, { requires }: WorkRow): boolean {
  const share = requires.min_gpu_milli;
  const whole = requires.min_gpus;
  if (requires.cpu_milli > from.cpu || requires.memory_mib > from.memory) return false;
  if (whole > from.whole || (share > from.share && from.whole === 0)) return false;
  from.cpu -= requires.cpu_milli;
  from.memory -= requires.memory_mib;
  from.whole -= whole;
  if (share > from.share) {
    from.whole -= 1;
    from.share = 1000;
  }
  from.share -= share;
  return true;
}

function turnOf({ queue, priority, group_key }: WorkRow): string {
  return `${queue} ${priority} ${group_key ?? ''}`;
}

/** Since rules version 2 groups that were never served take turns in the order in which they began to wait. */
function beginnings({ tables }: QueueWorld): ReadonlyMap<string, number> {
  const began = new Map<string, number>();
  if (rulesInForce(tables) < 2) return began;
  for (const turn of tables.of(TURNS).rows())
    if (turn.waits_since !== null)
      began.set(`${turn.queue} ${turn.priority} ${turn.group_key}`, turn.waits_since);
  // The claim offers what has become due, soonest first.
  const due = [...tables.of(WORK).rows()].filter(({ status }) => status === 'scheduled');
  due.sort(
    (one, other) =>
      (one.not_before ?? 0) - (other.not_before ?? 0) || (one.work_id < other.work_id ? -1 : 1),
  );
  for (const row of due)
    if (row.waiting_on.length === 0 && !began.has(turnOf(row)))
      began.set(turnOf(row), row.added_index * 1024 + row.position);
  return began;
}

function reference(world: QueueWorld, node_id: string, filter: ClaimFilter): string[] {
  const turns = new Map<string, number>();
  for (const turn of world.tables.of(TURNS).rows())
    turns.set(`${turn.queue} ${turn.priority} ${turn.group_key}`, turn.served);
  const waiting = new Set(offered(world, node_id, filter));
  const began = beginnings(world);
  const has = left(filter);
  const ids: string[] = [];
  while (ids.length < filter.max) {
    const sorted = [...waiting].sort(
      (one, other) =>
        other.priority - one.priority ||
        (turns.get(turnOf(one)) ?? 0) - (turns.get(turnOf(other)) ?? 0) ||
        (began.get(turnOf(one)) ?? 0) - (began.get(turnOf(other)) ?? 0) ||
        one.added_index - other.added_index ||
        one.position - other.position,
    );
    const next = sorted.find((row) => taken(has, row));
    if (next === undefined) break;
    waiting.delete(next);
    turns.set(turnOf(next), Number.MAX_SAFE_INTEGER - 1000 + ids.length);
    ids.push(next.work_id);
  }
  return ids;
}

const anyItems = fc.array(anyItem, { minLength: 3, maxLength: 20, size: 'max' });
const node = fc.constantFrom('n1', 'n2');

describe('a claim', () => {
  test.each([1, 2])('under rules version %i gives what sorting all items would give', (rules) => {
    let given = 0;
    fc.assert(
      fc.property(anySteps(60), anyItems, anyFilter, node, (steps, items, filter, node_id) => {
        const world = new QueueWorld();
        for (const step of steps) step(world);
        if (rules === 2) world.apply('raise_rules_version', { version: 2 });
        for (const queue of ['default', 'q2']) world.do('set_queue', { queue });
        world.do('resume_queue', { queue: 'default' });
        for (const [place, item] of items.entries())
          world.apply('add_work', { ...item, work_id: `x${place}` });
        const parsed = CLAIM_FILTER.parse(filter);
        // Twice, so that the turns of the first claim count in the second.
        for (const claimer of [node_id, 'n3']) {
          const expected = reference(world, claimer, parsed);
          expect(hasClaimableWork(world.tables, world.moment, claimer, parsed)).toBe(
            expected.length > 0,
          );
          expect(world.claim(claimer, filter).map(({ work_id }) => work_id)).toEqual(expected);
          given += expected.length;
        }
      }),
      runs(300),
    );
    expect(given).toBeGreaterThan(60);
  });

  test('among more groups than one part of the tree holds gives what sorting would give', () => {
    const item = fc.record({
      group_key: fc.nat(150).map((number) => `g${number}`),
      priority: fc.constantFrom(50, 50, 50, 90),
      target_node: fc.constantFrom(null, null, 'n1', 'n2'),
      requires: fc.record({ cpu_milli: fc.nat(900), memory_mib: fc.nat(900) }),
    });
    const resources = fc.record({ cpu_milli: fc.nat(3000), memory_mib: fc.nat(3000) });
    const round = fc.tuple(fc.array(item, { minLength: 40, maxLength: 40 }), resources, node);
    fc.assert(
      fc.property(fc.array(round, { minLength: 12, maxLength: 12 }), (rounds) => {
        const world = new QueueWorld();
        world.do('raise_rules_version', { version: 2 });
        for (const [number, [added, free, node_id]] of rounds.entries()) {
          const items = added.map((columns, at) => ({ ...columns, work_id: `w${number}-${at}` }));
          world.do('add_work_batch', { items });
          const filter = { resources: free, max: 20 };
          const expected = reference(world, node_id, CLAIM_FILTER.parse(filter));
          expect(world.claimIds(node_id, filter)).toEqual(expected);
        }
      }),
      runs(30),
    );
  });

  test('goes on with the turns of before when rules version 2 takes effect', () => {
    const world = new QueueWorld().add(['a1', 'a2'], { group_key: 'a' });
    world.add(['b1', 'b2'], { group_key: 'b' }).add(['c1', 'c2'], { group_key: 'c' });
    world.add('d1', { group_key: 'd', work_type: 'training' });
    expect(world.claimIds('n1', { max: 1 })).toEqual(['a1']);
    world.do('raise_rules_version', { version: 2 });
    expect(world.tables.of(LANES).size).toBe(0);
    expect(world.claimIds('n1')).toEqual(['b1', 'c1', 'd1', 'a2', 'b2', 'c2']);
  });

  test('serves groups of one priority in turn, however many items each has', () => {
    fc.assert(
      fc.property(fc.array(fc.constantFrom('a', 'b', 'c'), { minLength: 1 }), (groups) => {
        const world = new QueueWorld();
        for (const [place, group_key] of groups.entries()) world.add(`w${place}`, { group_key });
        const order = world.claimIds('n1').map((id) => world.row(id).group_key);
        const seen = new Map<string | null, number>();
        for (const group of order) seen.set(group, (seen.get(group) ?? 0) + 1);
        // Until a group runs out, no group is two turns ahead of another.
        const least = Math.min(...seen.values());
        const early = order.slice(0, least * seen.size);
        for (const group of seen.keys())
          expect(early.filter((other) => other === group)).toHaveLength(least);
      }),
    );
  });
});
