/** Commands that retry or cancel many items in one entry, with one result for each. */
import { z } from 'zod';
import { IDENTIFIER } from '../state-machine/fields.ts';
import type { Refusal } from '../state-machine/outcome.ts';
import { command, type Decision, type RuleContext } from '../state-machine/projection.ts';
import { toItemRefusal } from './add-work.ts';
import { refuseTransition } from './holder-commands.ts';
import { CANCELLATION, cancelWork, RETRY, retryWork } from './operator-commands.ts';
import { hasStatus } from './items/work-search.ts';
import { STATUSES, WORK } from './items/work-table.ts';

/** Each fact repeats the reason or the excluded nodes, so these batches are smaller than others. */
const CHANGED_MAX = 250;

const SELECTED = z.object({
  work_ids: z.array(IDENTIFIER).min(1).max(CHANGED_MAX).describe('The items.'),
  statuses: z
    .array(z.enum(STATUSES))
    .min(1)
    .max(STATUSES.length)
    .default([...STATUSES])
    .describe('An item is changed only if it still has one of these statuses.'),
});

function decideEach(
  ctx: RuleContext,
  { work_ids, statuses }: z.output<typeof SELECTED>,
  rule: (work_id: string) => Decision,
): Decision {
  const decide = (work_id: string): Refusal | undefined => {
    const row = ctx.tables.of(WORK).get(work_id);
    if (row !== undefined && !hasStatus(row, statuses)) return refuseTransition(row);
    // The cast is safe because the rules for one item return no results.
    return rule(work_id) as Refusal | undefined;
  };
  return {
    results: work_ids.map((work_id) => {
      const refusal = decide(work_id);
      return refusal === undefined ? { work_id, ok: true } : toItemRefusal(work_id, refusal);
    }),
  };
}

export const batchCommands = {
  retry_work_batch: command({
    summary: 'Retry up to 250 items, each with its own answer.',
    role: 'operator',
    traffic: 'control',
    since: 3,
    schema: SELECTED.extend({ excluded_nodes: RETRY.shape.excluded_nodes }),
    decide: (ctx, { excluded_nodes, ...selected }) =>
      decideEach(ctx, selected, (work_id) => retryWork(ctx, { work_id, excluded_nodes })),
  }),
  cancel_work_batch: command({
    summary:
      'Cancel up to 250 items, each with its own answer. A holder may learn of it only when it extends its lease.',
    traffic: 'control',
    whenFull: 'accept',
    since: 3,
    schema: SELECTED.extend({ reason: CANCELLATION.shape.reason }),
    decide: (ctx, { reason, ...selected }) =>
      decideEach(ctx, selected, (work_id) => cancelWork(ctx, { work_id, reason })),
  }),
};
