/** Why an item waits: each reason, and agreement with what claims do. */
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Capacity } from '../../../src/client/worker/capacity.ts';
import { CLAIM_FILTER } from '../../../src/projections/placement/claim-filter.ts';
import { explainWork } from '../../../src/projections/why/explain.ts';
import { REASON_CODES, WorkExplanation } from '../../../src/projections/why/explanation.ts';
import {
  judgeMachines,
  knownWorkers,
  VERDICTS,
  type WaitingClaim,
} from '../../../src/projections/why/machine-verdicts.ts';
import { EXAMINED_MAX } from '../../../src/projections/why/items-ahead.ts';
import { workView } from '../../../src/projections/work-queue/queries.ts';
import { WORK } from '../../../src/projections/work-queue/items/work-table.ts';
import { FleetWorld } from '../../support/projections/fleet-world.ts';

interface Machine {
  readonly gpu_model?: string;
  readonly gpu_count?: number;
  readonly cpu_milli?: number;
  readonly worker?: { queues?: string[]; work_types?: string[] | null; capabilities?: string[] };
}

class Fleet extends FleetWorld {
  readonly #machines = new Map<string, Machine>();

  constructor(machines: Readonly<Record<string, Machine>> = {}) {
    super([]);
    for (const [node_id, machine] of Object.entries(machines)) {
      this.#machines.set(node_id, machine);
      this.do('register_node', { node_id, worker: {}, ...machine });
    }
  }

  explain(work_id = 'w', claims: readonly WaitingClaim[] = []): WorkExplanation {
    return WorkExplanation.parse(explainWork(this.tables, this.reading, work_id, claims));
  }

  codes(work_id = 'w'): readonly string[] {
    return this.explain(work_id).reasons.map(({ code }) => code);
  }

  /** Claims one item with the resources that the client's worker would report as free. */
  claimAsWorker(node_id: string): string | undefined {
    const {
      gpu_model = 'H100',
      gpu_count = 0,
      cpu_milli = 0,
      worker,
    } = this.#machines.get(node_id)!;
    const gpu = gpu_count === 0 ? null : { model: gpu_model, count: gpu_count };
    const capacity = new Capacity({ ...worker, gpu, resources: { cpu_milli, memory_mib: 0 } });
    for (const { work_id } of this.tables.of(WORK).select('by_holder', [node_id]))
      capacity.allocate(workView(this.tables, this.reading, work_id) as never);
    return this.claim(node_id, capacity.claimFilter(1), 86_400)[0]?.work_id;
  }

  finish(work_id: string): void {
    this.do('complete_work', { work_id, token: this.row(work_id).token });
  }
}

const H100 = {
  gpu_model: 'NVIDIA H100 80GB HBM3',
  gpu_count: 8,
  cpu_milli: 8000,
  worker: { work_types: ['selfplay', 'training'], capabilities: ['cuda'] },
};

describe('an item that no machine fits', () => {
  test.each([
    [{ queue: 'defualt' }, 'no-worker', /from the queue defualt \(did you mean default\?\)/],
    [{ queue: 'render' }, 'no-worker', /from the queue render$/],
    [{ target_node: 'gpu1' }, 'target-node', /only gpu1 may run it.*did you mean gpu-1\?/],
    [{ excluded_nodes: ['gpu-1'] }, 'excluded-node', /must not run on gpu-1/],
    [{ work_type: 'trainig' }, 'work-type', /did you mean training\?/],
    [
      { requires: { capabilities: ['CUDA'] } },
      'capabilities',
      /CUDA, which is missing on gpu-1 \(did you mean cuda\?/,
    ],
    [
      { requires: { gpu_models: ['H1OO'] } },
      'gpu-model',
      /have NVIDIA H100 80GB HBM3 \(did you mean H100\?/,
    ],
    [{ requires: { min_gpu_power: 1.1 } }, 'gpu-power', /power of 1.1, .* at most 1 /],
    [
      { requires: { min_gpus: 16, cpu_milli: 1 } },
      'too-large',
      /needs 16 GPUs, .* more than 8 GPUs$/,
    ],
  ])('%j is explained as %s', (item, code, words) => {
    const fleet = new Fleet({ 'gpu-1': H100 }).add('w', item);
    expect(fleet.codes()).toEqual([code]);
    expect(fleet.explain().summary).toMatch(words);
  });

  test('is explained before its start time', () => {
    const fleet = new Fleet({ 'gpu-1': H100 });
    const not_before = fleet.reading.now + 7_200_000;
    fleet.add('w', { not_before, requires: { gpu_models: ['B200'] } });
    expect(fleet.explain().reasons).toMatchObject([
      { code: 'start-time', until: not_before, detail: expect.stringMatching(/in 2 h$/) },
      { code: 'gpu-model' },
    ]);
  });

  test('is judged by its target alone, and by no machine that is gone', () => {
    const fleet = new Fleet({ a: H100, b: {}, c: {} }).observe('a', 'dead');
    fleet
      .add('w', { target_node: 'b', requires: { min_gpus: 1 } })
      .add('v', { requires: { min_gpus: 9 } });
    expect(fleet.explain().reasons).toMatchObject([{ code: 'too-large', machines: ['b'] }]);
    expect(fleet.explain('v').reasons).toMatchObject([{ code: 'too-large', machines: ['b', 'c'] }]);
  });
});

test('dependencies are followed to the item that is dead or purged', () => {
  const fleet = new Fleet({ n: {} }).add('a', { max_attempts: 1 });
  fleet.add('b', { depends_on: ['a'] }).add('w', { depends_on: ['b'] });
  const token = fleet.take('a', 'n');
  expect(fleet.explain('b').summary).toBe('it depends on a, which is claimed by n');
  expect(fleet.explain('a')).toMatchObject({
    reasons: [],
    summary: 'a does not wait: it is claimed by n',
  });
  fleet.do('fail_work', { work_id: 'a', token });
  expect(fleet.explain().summary).toBe('it depends through b on a, which is dead');
  fleet.do('purge_work', { queue: 'default' });
  expect(fleet.codes()).toEqual(['dependency-removed', 'dependency-unfinished']);
});

test('a failure is followed by a backoff, and then by a pass over the machine', () => {
  const fleet = new Fleet({ a: {}, b: {} }).add('w').fail('a', ['w'], { delay_seconds: 5 });
  expect(fleet.codes()).toEqual(['backoff']);
  expect(fleet.settle(6000).codes()).toEqual(['not-claimed', 'failed-there']);
  fleet.do('pause_queue', { queue: 'default' });
  expect(fleet.codes()).toEqual(['queue-paused']);
});

test('machines that fit but get no items are named with their state', () => {
  const fleet = new Fleet({ a: {}, b: {}, c: {}, d: {} });
  const failed = fleet.addMany(5, { max_attempts: 9 });
  fleet.fail('a', failed).add('w', { priority: 99 });
  expect(fleet.codes()).toContain('machines-slowed');
  fleet.complete('b', failed).settle().observe('c', 'dead').do('drain_node', { node_id: 'd' });
  expect(fleet.explain().reasons.slice(1)).toMatchObject([
    { code: 'machines-benched', machines: ['a'], until: fleet.node('a').benched_until },
    { code: 'machines-drained', machines: ['d'] },
    { code: 'machines-gone', machines: ['c'] },
  ]);
});

test('a reservation explains both the awaited item and the item that it holds back', () => {
  const fleet = new Fleet({ n: H100 }).add('old', { requires: { min_gpus: 2 } });
  fleet.claimAsWorker('n');
  fleet
    .add('big', { priority: 90, requires: { min_gpus: 8 } })
    .add('w', { requires: { min_gpus: 1 } });
  expect(fleet.claimAsWorker('n')).toBeUndefined();
  expect(fleet.codes('big')).toEqual(['reserved', 'machines-busy']);
  expect(fleet.codes()).toEqual(['machines-reserved', 'items-ahead']);
});

test('workers that do not register are known by their items and their waiting claims', () => {
  const fleet = new Fleet().add(['a', 'b']).add('x', { group_key: 'other' });
  fleet.add('w', { requires: { gpu_models: ['A10O'] } });
  const claim = { node_id: 'script', filter: CLAIM_FILTER.parse({ gpu: { model: 'A100' } }) };
  expect(fleet.explain('w', [claim]).reasons).toMatchObject([
    { code: 'gpu-model', suggestion: 'A100' },
  ]);
  fleet.take('a', 'script');
  expect(fleet.codes()).toEqual(['unregistered-machines', 'items-ahead', 'group-turns']);
});

test('the count of a long queue stops at its limit, and says so', () => {
  const fleet = new Fleet({ n: {} });
  for (let batch = 0; batch <= EXAMINED_MAX / 1000; batch++)
    fleet.do('add_work_batch', {
      items: Array.from({ length: 1000 }, (_, at) => ({ work_id: `${batch}-${at}` })),
    });
  expect(fleet.add('w').explain()).toMatchObject({
    items_ahead: EXAMINED_MAX,
    is_count_partial: true,
    reasons: [{}, { detail: 'at least 10 000 items are ahead of it' }],
  });
});

test('the manual lists every code', () => {
  const page = readFileSync(new URL('../../../docs/waiting.md', import.meta.url), 'utf8');
  expect(REASON_CODES.filter((code) => !page.includes(`| \`${code}\` |`))).toEqual([]);
});

describe('in any fleet', () => {
  const NAMES = ['a', 'b', 'c'] as const;
  const mostly = <Value>(usual: Value, ...rare: Value[]) =>
    fc.constantFrom(usual, usual, usual, ...rare);
  const anyMachine = fc.record({
    gpu_model: mostly('H100', 'A10'),
    gpu_count: mostly(4, 0, 2),
    cpu_milli: mostly(4000, 1000),
    worker: fc.record({
      queues: mostly(['q', 'r'], ['q'], ['r']),
      work_types: mostly(null, ['x']),
      capabilities: mostly(['k'], []),
    }),
  });
  const anyItem = fc.record({
    queue: mostly('q', 'r'),
    work_type: mostly('x', 'y'),
    priority: mostly(50, 10, 90),
    group_key: fc.constantFrom(null, 'g', 'h'),
    target_node: mostly<string | null>(null, null, null, 'a', 'b'),
    excluded_nodes: mostly<string[]>([], [], ['a']),
    requires: fc.record({
      min_gpus: fc.constantFrom(0, 1, 1, 2, 4),
      cpu_milli: mostly(0, 1000, 3000),
      gpu_models: mostly<string[]>([], ['H100']),
      capabilities: mostly<string[]>([], ['k']),
      min_gpu_power: mostly(0, 0.5),
    }),
  });
  const anyFleet = fc
    .record({
      machines: fc.record({ a: anyMachine, b: anyMachine, c: anyMachine }),
      items: fc.array(anyItem, { minLength: 6, maxLength: 24 }),
      claimers: fc.array(fc.constantFrom(...NAMES), { maxLength: 5 }),
      drained: mostly('c', 'a'),
      item: anyItem,
    })
    .map((plan) => () => {
      const fleet = new Fleet(plan.machines);
      for (const [at, item] of plan.items.entries()) fleet.add(`i${at}`, item);
      for (const node_id of plan.claimers) fleet.claimAsWorker(node_id);
      fleet.do('drain_node', { node_id: plan.drained });
      return fleet.add('w', plan.item);
    });

  function machinesOf(fleet: Fleet): ReturnType<typeof judgeMachines> {
    const waiting = { tables: fleet.tables, moment: fleet.reading, row: fleet.row('w') };
    return judgeMachines(waiting, knownWorkers(fleet.tables, []));
  }

  /** Lets a machine claim and complete other items until it is granted `w` or nothing. */
  function workThrough(
    fleet: Fleet,
    node_id: string,
  ): { before: number; isGranted: boolean; verdict: string } {
    const verdictNow = (): string =>
      String(machinesOf(fleet).find((one) => one.node_id === node_id)?.verdict);
    for (let before = 0; ; before++) {
      const verdict = verdictNow();
      const granted = fleet.claimAsWorker(node_id);
      if (granted === undefined) return { before, isGranted: false, verdict: verdictNow() };
      if (granted === 'w') return { before, isGranted: true, verdict };
      fleet.finish(granted);
    }
  }

  test('a machine is said to have room exactly if its claims reach the item', () => {
    const seen = new Set<string>();
    fc.assert(
      fc.property(anyFleet, (create) => {
        const fleet = create();
        expect(fleet.codes()).not.toEqual([]);
        const { isGranted, verdict } = workThrough(fleet, 'a');
        seen.add(verdict);
        expect(['idle', 'working'].includes(verdict)).toBe(isGranted);
      }),
      { numRuns: 150 },
    );
    expect([...seen].filter((verdict) => !VERDICTS.includes(verdict as never))).toEqual([
      'undefined',
    ]);
    expect([...seen]).toEqual(
      expect.arrayContaining(['idle', 'working', 'busy', 'too-large', 'drained']),
    );
  });

  test('the items ahead are those that an idle machine is granted first', () => {
    fc.assert(
      fc.property(anyFleet, (create) => {
        const fleet = create();
        const [best] = machinesOf(fleet);
        fc.pre(best?.verdict === 'idle');
        const { items_ahead } = fleet.explain();
        expect(workThrough(fleet, best.node_id)).toMatchObject({
          isGranted: true,
          before: items_ahead,
        });
      }),
      { numRuns: 40 },
    );
  });
});
