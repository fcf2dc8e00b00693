/**
 * Per-queue work metrics.
 *
 * Every node reports the same values for all queues, so aggregate over nodes with `max`, not `sum`. In gauges, at most
 * QUEUES_SHOWN queues have their own series, and the rest are summed under one label that is not a valid queue name.
 * Counters name every queue, because a sum would jump whenever a new queue displaces another one.
 */
import { Gauge, type Registry } from 'prom-client';
import { listQueues, type QueueView } from '../../projections/work-queue/queries.ts';
import { QUEUES_MAX, TOTALS } from '../../projections/work-queue/items/queues.ts';
import { HELD, readyAt, WAITING, WORK } from '../../projections/work-queue/items/work-table.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { ServedNode } from '../state/served-node.ts';
import { addRisingCounter } from './rising-counter.ts';

export const QUEUES_SHOWN = 100;
const OTHERS = '(others)';

const STATES = { waiting: WAITING, held: HELD } as const;

export function measureWork(registry: Registry, { main }: ServedNode): void {
  const registers = [registry];
  const queues = (): readonly QueueView[] =>
    listQueues(main.machine.tables, { after: undefined, limit: QUEUES_MAX }).rows;

  const items: Gauge = new Gauge({
    name: 'quorate_work_items',
    help: 'Items of work in each queue that wait, or that a node holds.',
    labelNames: ['queue', 'state'],
    registers,
    collect: () => {
      items.reset();
      for (const [queue, view] of labelQueues(queues()))
        for (const [state, statuses] of Object.entries(STATES))
          items.inc({ queue, state }, sum(statuses.map((status) => view.by_status[status])));
    },
  });

  addRisingCounter(registry, {
    name: 'quorate_work_events_total',
    help: 'What happened to the items of each queue, since it began.',
    labelNames: ['queue', 'event'],
    read: () =>
      queues().flatMap(({ queue, totals }) =>
        TOTALS.map((event) => ({ labels: { queue, event }, value: totals[event] })),
      ),
  });

  const oldest: Gauge = new Gauge({
    name: 'quorate_work_oldest_pending_seconds',
    help: 'How long the oldest item of each queue that can be claimed has waited.',
    labelNames: ['queue'],
    registers,
    collect: () => {
      const ages = new Map<string, number>();
      for (const [queue, view] of labelQueues(queues())) {
        const age = ageOfOldest(main, view.queue);
        ages.set(queue, Math.max(ages.get(queue) ?? 0, age));
      }
      oldest.reset();
      for (const [queue, age] of ages) oldest.set({ queue }, age);
    },
  });
}

/** Pairs each queue with its metric label. The queues are ordered by name. */
function labelQueues(queues: readonly QueueView[]): readonly (readonly [string, QueueView])[] {
  return queues.map((view, place) => [place < QUEUES_SHOWN ? view.queue : OTHERS, view]);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0);
}

/**
 * Returns the age of the oldest pending item in seconds, or 0 if there is none. A delayed item ages from its due time.
 */
function ageOfOldest(main: Group, queue: string): number {
  const work = main.machine.tables.of(WORK);
  const first = work.index('by_status').first(['pending', queue]);
  if (first === undefined) return 0;
  const row = work.at(first);
  // `added_at` is in log time and the due time is in wall-clock time. The clocks differ after a system suspend.
  const age = Math.min(main.now() - row.added_at, main.wallClock() - readyAt(row));
  return Math.max(0, age) / 1000;
}
