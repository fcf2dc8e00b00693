/** The event types that a webhook can subscribe to, and their payloads. */
import type { BenchEventData } from './bench-events.ts';

interface OfRun {
  readonly config: string;
  readonly work_id: string;
}

export interface EventData extends BenchEventData {
  readonly training_triggered: OfRun & { readonly games: number; readonly priority: number };
  readonly training_started: OfRun & { readonly node_id: string };
  readonly training_complete: OfRun & {
    readonly model: string | null;
    readonly elo: number | null;
  };
  readonly training_paused: { readonly config: string; readonly stagnant_runs: number };
  readonly model_promoted: {
    readonly config: string;
    readonly model: string | null;
    readonly elo: number;
    readonly former_elo: number | null;
  };
  readonly node_offline: { readonly node_id: string };
  readonly work_dead: { readonly work_id: string; readonly status: string; readonly error: string };
  readonly leader_changed: { readonly leader_id: string; readonly term: number };
  readonly divergence: {
    readonly group: string;
    readonly entry: number;
    readonly node_id: string;
    readonly other: string;
    readonly verdict: string;
  };
  /** Sent by `test_webhook`, regardless of the webhook's subscriptions. */
  readonly test: Readonly<Record<string, never>>;
}

export type EventType = keyof EventData;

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

export const FORMATS = ['generic', 'slack'] as const;
export type Format = (typeof FORMATS)[number];
