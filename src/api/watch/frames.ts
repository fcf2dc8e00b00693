/**
 * The frame of a watch, and its items.
 *
 * ```
 *  put … put  synced   put remove synced   synced   reset  put … put  synced
 *  └─ first rows ──┘   └─── a batch ───┘   quiet    └──── starting over ───┘
 * ```
 */
import { z } from 'zod';
import { COUNT, INDEX } from '../../projections/state-machine/fields.ts';

const CHANGED = {
  list: COUNT.describe('The position of the list among the `watch` parameters, from 0.'),
  key: z.string().describe('The key of the row within its list.'),
  index: INDEX.describe('The entry that made the change. First rows have that of their `synced`.'),
};

export const WatchPut = z
  .object({
    kind: z.literal('put').describe('The row is new in the list, or has changed.'),
    ...CHANGED,
    row: z.record(z.string(), z.unknown()).describe('The row, as the list gives it at `index`.'),
  })
  .meta({ id: 'WatchPut', description: 'A row that is new in a watched list, or has changed.' });

export const WatchRemove = z
  .object({
    kind: z.literal('remove').describe('The row is gone, or no longer fits the filter.'),
    ...CHANGED,
  })
  .meta({ id: 'WatchRemove', description: 'A row that has left a watched list.' });

export const WatchSynced = z
  .object({
    kind: z.literal('synced').describe('The rows received so far equal the lists at `index`.'),
    index: INDEX.describe('Send it as `after` to resume.'),
    history: z.string().optional().describe('Send it as `history` to resume.'),
  })
  .meta({ id: 'WatchSynced', description: 'A position at which a mirror is complete.' });

export const RESET_REASONS = ['trimmed', 'diverged', 'too_far', 'too_large', 'too_slow'] as const;

export const WatchReset = z
  .object({
    kind: z.literal('reset').describe('Forget all rows. They follow again.'),
    reason: z.enum(RESET_REASONS).describe('Why the watch cannot go on from its position.'),
    detail: z.string().describe('The reason as a sentence.'),
  })
  .meta({ id: 'WatchReset', description: 'The watch starts over.' });

export const WatchItem = z
  .discriminatedUnion('kind', [WatchPut, WatchRemove, WatchSynced, WatchReset])
  .meta({ id: 'WatchItem', description: 'One step of a watch.' });
export type WatchItem = z.output<typeof WatchItem>;

export const ChangesFrame = z
  .object({
    kind: z.literal('changes').describe('Steps of a watch.'),
    items: z.array(WatchItem).describe('In order. A heartbeat may have none.'),
  })
  .meta({ id: 'ChangesFrame', description: 'Rows and changes of the watched lists.' });

/** Why a watch starts over. */
export type Reset = Omit<z.output<typeof WatchReset>, 'kind'>;

/** @param row the row as JSON */
export function putText(list: number, key: string, index: number, row: string): string {
  return `{"kind":"put","list":${list},"key":${JSON.stringify(key)},"index":${index},"row":${row}}`;
}

export function removeText(list: number, key: string, index: number): string {
  return `{"kind":"remove","list":${list},"key":${JSON.stringify(key)},"index":${index}}`;
}

export function syncedText(index: number, history: string | undefined): string {
  return JSON.stringify({ kind: 'synced', index, history });
}

export function resetText(reset: Reset): string {
  return JSON.stringify({ kind: 'reset', ...reset });
}

export function frameText(items: readonly string[]): string {
  return `{"kind":"changes","items":[${items.join(',')}]}`;
}
