/** Training and webhook metrics. Every node reports the same values, so aggregate with `max`, not `sum`. */
import { Gauge, type Registry } from 'prom-client';
import { TRAINING } from '../../projections/training/training-table.ts';
import { newGames, stateOf, TRAINING_STATES } from '../../projections/training/trigger.ts';
import {
  allWebhooks,
  backlogOf,
  nextEvent,
  type WebhookRow,
} from '../../projections/webhooks/outbox.ts';
import type { ServedNode } from '../state/served-node.ts';
import { addRisingCounter } from './rising-counter.ts';

export function measureTraining(registry: Registry, { main }: ServedNode): void {
  const registers = [registry];
  const states: Gauge = new Gauge({
    name: 'quorate_training_configs',
    help: 'Training configurations in each state.',
    labelNames: ['state'],
    registers,
    collect: () => {
      const now = { tables: main.machine.tables, at: main.now() };
      for (const state of TRAINING_STATES) states.set({ state }, 0);
      for (const row of now.tables.of(TRAINING).rows()) states.inc({ state: stateOf(row, now) });
    },
  });
  const games: Gauge = new Gauge({
    name: 'quorate_training_new_games',
    help: 'Games of each configuration that no completed run has used.',
    labelNames: ['config'],
    registers,
    collect: () => {
      games.reset();
      for (const row of main.machine.tables.of(TRAINING).rows())
        games.set({ config: row.config }, newGames(row));
    },
  });
}

const RESULTS = ['delivered', 'skipped', 'dropped'] as const;

export function measureWebhooks(registry: Registry, { main, clock }: ServedNode): void {
  const registers = [registry];
  const ofEach = (name: string, help: string, read: (row: WebhookRow) => number): void => {
    const gauge: Gauge = new Gauge({
      name,
      help,
      labelNames: ['webhook'],
      registers,
      collect: () => {
        gauge.reset();
        for (const row of allWebhooks(main.machine.tables))
          gauge.set({ webhook: row.id }, read(row));
      },
    });
  };
  ofEach('quorate_webhook_backlog', 'Events that wait for each webhook.', backlogOf);
  ofEach(
    'quorate_webhook_oldest_seconds',
    'How long the next event of each webhook has waited.',
    (row) => {
      const next = nextEvent(main.machine.tables, row);
      return next === undefined ? 0 : Math.max(0, clock.now() - next.at) / 1000;
    },
  );
  addRisingCounter(registry, {
    name: 'quorate_webhook_events_total',
    help: 'What became of the events of each webhook.',
    labelNames: ['webhook', 'result'],
    read: () =>
      allWebhooks(main.machine.tables).flatMap((row) =>
        RESULTS.map((result) => ({
          labels: { webhook: row.id, result },
          value: row[result],
          source: row.incarnation,
        })),
      ),
  });
}
