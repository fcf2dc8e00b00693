/** The event types that a webhook can subscribe to, and their payloads. */
import { z } from 'zod';
import { COUNT, IDENTIFIER, INDEX } from '../state-machine/fields.ts';

/** From this rules version on, events about items name the queue, and a webhook can be limited to queues. */
export const QUEUES_SINCE = 4;

const QUEUE = IDENTIFIER.exactOptional().describe('The queue of the item. Since rules version 4.');
const CONFIG = z.string().describe('The training configuration.');
const RUN = z.object({
  config: CONFIG,
  work_id: z.string().describe('The item of the run.'),
  queue: QUEUE,
});
const MODEL = z.string().nullable().describe('The name of the model; null: not reported.');
const NODE = z.object({ node_id: z.string().describe('The id of the node.') });

export const EVENT_DATA = {
  training_triggered: RUN.extend({
    games: COUNT.describe('The games that triggered the run.'),
    priority: z.int().describe('The priority of the item.'),
  }),
  training_started: RUN.extend(NODE.shape),
  training_complete: RUN.extend({
    model: MODEL,
    elo: z.number().nullable().describe('The rating of the model; null: not reported.'),
  }),
  training_paused: z.object({
    config: CONFIG,
    stagnant_runs: COUNT.describe('Consecutive runs without enough improvement.'),
  }),
  model_promoted: z.object({
    config: CONFIG,
    model: MODEL,
    elo: z.number().describe('The rating of the model.'),
    former_elo: z.number().nullable().describe('The best rating before; null: none.'),
  }),
  node_offline: NODE,
  node_benched: NODE.extend({
    items: COUNT.describe('The items that the machine failed and others completed.'),
    seconds: z.number().describe('How long the machine gets no work.'),
  }),
  node_unbenched: NODE.extend({
    reason: z.enum(['time', 'operator', 'needed']).describe('Why the machine gets work again.'),
  }),
  work_dead: z.object({
    work_id: z.string().describe('The id of the item.'),
    queue: QUEUE,
    status: z.string().describe('`failed`, `dead` or `timeout`.'),
    error: z.string().describe('The beginning of its error.'),
  }),
  leader_changed: z.object({
    leader_id: z.string().describe('The node id of the new leader.'),
    term: COUNT.describe('The term that it began.'),
  }),
  divergence: z.object({
    group: z.string().describe('The group of the entry.'),
    entry: INDEX.describe('The index of the entry.'),
    node_id: IDENTIFIER.describe('The node that found the difference.'),
    other: IDENTIFIER.describe('The node that it differs from.'),
    verdict: z.string().describe('Whether a majority agrees with `node_id`.'),
  }),
  /** Sent by `test_webhook`, regardless of the webhook's subscriptions. */
  test: z.object({}),
};

export type EventData = {
  readonly [Type in EventType]: Readonly<z.output<(typeof EVENT_DATA)[Type]>>;
};

export type EventType = keyof typeof EVENT_DATA;

/** The event types of rules version 2. */
export const EVENT_TYPES_2 = [
  'training_triggered',
  'training_started',
  'training_complete',
  'training_paused',
  'model_promoted',
  'node_offline',
  'work_dead',
  'leader_changed',
  'divergence',
] as const satisfies readonly EventType[];

export const EVENT_TYPES = [...EVENT_TYPES_2, 'node_benched', 'node_unbenched'] as const;

export type WebhookEvent<Types extends EventType = EventType> = {
  readonly [Type in Types]: { readonly type: Type; readonly data: EventData[Type] };
}[Types];

/** An event about an item. */
export type ItemEvent = Extract<WebhookEvent, { readonly data: { readonly work_id: string } }>;

// The cast is safe because each type is paired with the schema of its own data.
export const WEBHOOK_EVENT = z.union(
  Object.entries(EVENT_DATA).map(([type, data]) =>
    z.object({
      type: z.literal(type).describe('The type of the event.'),
      data: data.describe('The fields that the receiver gets.'),
    }),
  ),
) as z.ZodType<WebhookEvent>;

export const FORMATS = ['generic', 'slack'] as const;
export type Format = (typeof FORMATS)[number];
