/**
 * However many different requests wait, a claim looks at few of them and writes as much as it is given. Speed follows from
 * that, so looks and rows are counted here, and no time is taken.
 */
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { hasClaimableWork } from '../../../src/projections/work-queue/claim-work.ts';
import { ClaimSearch } from '../../../src/projections/work-queue/scheduling/claim-search.ts';
import { CLAIM_FILTER } from '../../../src/projections/placement/claim-filter.ts';
import { QueueWorld } from '../../support/projections/queue-world.ts';

const WAITING = 20_000;
const BATCH = 1_000;

/** A world in which so many items wait, each with columns of its own. */
function worldOf(columns: (place: number) => object): QueueWorld {
  const world = new QueueWorld();
  world.do('raise_rules_version', { version: 2 });
  for (let first = 0; first < WAITING; first += BATCH) {
    const items = Array.from({ length: BATCH }, (_, at) => ({
      work_id: `w${first + at}`,
      ...columns(first + at),
    }));
    world.do('add_work_batch', { items });
  }
  return world;
}

const isFound = vi.spyOn(ClaimSearch.prototype, 'isFound');
const mayFind = vi.spyOn(ClaimSearch.prototype, 'mayFind');

/** How many items, and parts of the tree, were looked at since the last test. */
function looks(): { readonly items: number; readonly parts: number } {
  return { items: isFound.mock.calls.length, parts: mayFind.mock.calls.length };
}

afterEach(() => {
  isFound.mockClear();
  mayFind.mockClear();
});

// Test files share their modules, and a spy that stays would record the calls of all later files.
afterAll(() => {
  vi.restoreAllMocks();
});

const FREE = { cpu_milli: 10_000, memory_mib: 1_000_000_000 };

describe('where 20 000 items ask for different amounts of memory', () => {
  let world: QueueWorld;
  beforeAll(() => {
    world = worldOf((place) => ({ requires: { memory_mib: 1000 + place } }));
    isFound.mockClear();
    mayFind.mockClear();
  });

  test('who has too little for any looks at none of them', () => {
    const resources = { ...FREE, memory_mib: 999 };
    const filter = CLAIM_FILTER.parse({ resources });
    expect(hasClaimableWork(world.tables, world.moment, 'n1', filter)).toBe(false);
    expect(world.claimIds('n1', { resources })).toEqual([]);
    expect(looks()).toEqual({ items: 0, parts: 2 });
  });

  test('a claim of 100 looks at little more, and writes three rows for each', () => {
    const { entries, machine } = world;
    const from = machine.position.index;
    expect(world.claimIds('n1', { resources: FREE })).toHaveLength(100);
    expect(entries.at(-1)?.index).toBe(from + 1);
    expect(looks().items).toBeLessThan(400);
    expect(looks().parts).toBeLessThan(1_000);
    const [{ changes } = { changes: [] }] = machine.undo.above(from);
    expect(changes).toHaveLength(300);
  });

  test('the only one that fits is found without looking at all the others', () => {
    world.do('add_work', { work_id: 'small', requires: { memory_mib: 10 } });
    expect(world.claimIds('n1', { resources: { ...FREE, memory_mib: 500 } })).toEqual(['small']);
    expect(looks().items).toBeLessThan(100);
    expect(looks().parts).toBeLessThan(200);
  });
});

describe('where 20 000 groups wait', () => {
  let world: QueueWorld;
  const resources = { ...FREE, memory_mib: 500 };
  beforeAll(() => {
    world = worldOf((place) => ({
      group_key: `group-${place}`,
      requires: { memory_mib: 1000 + place },
    }));
  });

  test('a claimer that has too little for any looks at none of them', () => {
    expect(world.claimIds('n1', { resources })).toEqual([]);
    expect(looks()).toEqual({ items: 0, parts: 1 });
  });

  test('an item that joins a waiting group is found without looking at the other groups', () => {
    world.do('add_work', { work_id: 'small', group_key: 'group-12345' });
    expect(world.claimIds('n1', { resources })).toEqual(['small']);
    expect(looks().parts).toBeLessThan(300);
  });

  test('they are served in the order in which they began to wait', () => {
    expect(world.claimIds('n1', { resources: FREE, max: 3 })).toEqual(['w0', 'w1', 'w2']);
    expect(looks().parts).toBeLessThan(100);
  });
});

test('work for other nodes is not looked at', () => {
  const world = worldOf((place) => ({ target_node: `node-${place}` }));
  expect(world.claimIds('n1')).toEqual([]);
  expect(looks().items).toBe(0);
  expect(world.claimIds('node-17')).toEqual(['w17']);
  expect(looks().items).toBeLessThan(5);
});

test('work that excludes the claimer is not looked at, and hides no other work', () => {
  const world = worldOf((place) => ({ excluded_nodes: ['n1', `node-${place}`] }));
  expect(world.claimIds('n1')).toEqual([]);
  expect(looks().items).toBe(0);
  world.do('add_work', { work_id: 'open', excluded_nodes: ['n2'] });
  expect(world.claimIds('n1')).toEqual(['open']);
  expect(world.claimIds('node-0', { max: 1 })).toEqual(['w1']);
  expect(looks().items).toBeLessThan(100);
});

test.each([
  ['types', (place: number) => ({ work_type: `type-${place}` }), { work_types: ['none'] }],
  [
    'things that one lacks here and the other there',
    (place: number) => ({ requires: place % 2 ? { cpu_milli: 900 } : { memory_mib: place } }),
    { resources: { cpu_milli: 500, memory_mib: 0 } },
  ],
])('where nothing fits for %s, a claim looks at each item once at most', (_, columns, filter) => {
  const world = worldOf(columns);
  // The first of the last kind asks for nothing.
  world.claimIds('n1', filter);
  expect(looks().items).toBeLessThanOrEqual(WAITING + 1);
});

test('a claim of 100 among items that do not fit looks at each item once at most', () => {
  const world = worldOf((place) =>
    place % 200 === 199
      ? {}
      : { requires: { capabilities: [`c${place}`] }, excluded_nodes: ['n1'] },
  );
  expect(world.claimIds('n1')).toHaveLength(100);
  expect(looks().items).toBeLessThan(WAITING + 300);
});
