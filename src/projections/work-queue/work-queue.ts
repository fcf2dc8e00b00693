/**
 * The work queue projection. Items are claimed under a lease, completed at most once, and retried after a failure.
 *
 * ```
 *              time, dependencies                 start
 *  scheduled ─────────────────────▶ pending ─┬─▶ claimed ──▶ running
 *      ▲                              ▲   claim     │  │        │ │
 *      │                              │             └──┴───┬────┘ │
 *      │                              ├── release, expiry ─┤      │ complete (from both)
 *      ├───────── fail: backoff ──────┼───────────────────┤      ▼
 *      │                              │                   │   completed
 *      │                              │                   ├─▶ failed     not retryable
 *      │                              │                   ├─▶ dead       failed, attempts exhausted
 *      │                              │                   ├─▶ timeout    expired, attempts exhausted
 *      └─────────── retry ────────────┴───── from these ◀─┴─▶ cancelled  also directly from waiting
 * ```
 *
 * A claim's fencing token is the token of the entry that granted it. The token and the item's id identify the grant.
 */
import { z } from 'zod';
import { COUNT, TOKEN } from '../state-machine/fields.ts';
import {
  command,
  DUTIES_MAX,
  projection,
  type ReadonlyTables,
} from '../state-machine/projection.ts';
import { addWork, addWorkBatch } from './add-work.ts';
import { batchCommands } from './batch-commands.ts';
import { CLAIM_PROCESSES, CLAIM_PROCESSES_SINCE } from './holders/claim-processes.ts';
import { CLAIM_REFUSALS, CLAIM_REQUEST, claimWork, LEASE_SECONDS } from './claim-work.ts';
import { activateWork, due, endClaims, expireWork } from './duties.ts';
import { DEPENDENCY_REFUSALS, settleDependents } from './dependencies.ts';
import { FINISHED, UNMEETABLE } from './items/dependency-failures.ts';
import { FACTS } from './facts.ts';
import { folds } from './folds.ts';
import {
  extendWork,
  failWork,
  HOLDER_REFUSALS,
  releaseWork,
  reportRunning,
  startWork,
} from './holder-commands.ts';
import { KEPT_CLAIMS, KEPT_CLAIMS_SINCE } from './holders/kept-claims.ts';
import { KEPT_RESULTS } from './items/kept-results.ts';
import { LANES, turnLanesIntoGroups } from './scheduling/lanes.ts';
import { LAPSED_CLAIMS, LATE_COMPLETION_SINCE } from './holders/lapsed-claims.ts';
import { completeWorkOrLate } from './late-completion.ts';
import {
  claimCommand,
  holderBatchCommand,
  holderCommand,
  MACHINE_REFUSALS,
} from './machine-tokens.ts';
import {
  CANCELLATION,
  cancelWork,
  pauseQueue,
  purgeWork,
  resumeQueue,
  RETRY,
  retryWork,
  setQueue,
} from './operator-commands.ts';
import { TEMPORARY_EXCLUSIONS } from './scheduling/temporary-exclusions.ts';
import { LIMITS, QUEUE_LIMITS, QUEUE_REFUSALS, queueRow, QUEUES } from './items/queues.ts';
import { RESERVATIONS } from './scheduling/reservation-table.ts';
import {
  BATCH_MAX,
  DEPENDENCY_FAILURES_SINCE,
  FORMER_ITEMS,
  JSON_OBJECT,
  needsRules,
  QUEUE_NAME,
  TEXT,
  WORK_ID,
  WORK_ITEM,
} from './items/work-item.ts';
import { TURNS } from './scheduling/turns.ts';
import { ENDED, WAITING, WORK } from './items/work-table.ts';
import { FIRST_FIT_SINCE } from './items/shape.ts';

/** The maximum retry delay that a holder may request: one week. */
const DELAY_SECONDS_MAX = 7 * 24 * 60 * 60;
const LIMIT_MAX = 1_000_000;

const QUEUE = z.object({ queue: QUEUE_NAME });
const NAMED = z.object({ work_id: WORK_ID });
const HELD = NAMED.extend({ token: TOKEN });
const HELD_TOKEN_OPTIONAL = NAMED.extend({
  token: TOKEN.nullable()
    .default(null)
    .describe('The fencing token of the claim. May be left out if the item was claimed only once.'),
});
const COMPLETION = HELD_TOKEN_OPTIONAL.extend({
  result: JSON_OBJECT.default({}).describe('The result: any JSON object.'),
});
export const NEEDS_RULES_3 = needsRules(3);
const CLAIM_2 = CLAIM_REQUEST.extend({ keep_lease: NEEDS_RULES_3, capacity: NEEDS_RULES_3 });

function workChanged(tables: ReadonlyTables, { work_id }: { readonly work_id: string }): number {
  return tables.of(WORK).get(work_id)?.changed_index ?? 0;
}

function queueChanged(tables: ReadonlyTables, { queue }: { readonly queue: string }): number {
  return queueRow(tables, queue).changed_index;
}

function batchOf<Item extends z.ZodType>(item: Item) {
  return z.object({ items: z.array(item).min(1).max(BATCH_MAX).describe('The items, in order.') });
}

function dutyOf<Item extends z.ZodType>(item: Item) {
  return z.object({ items: z.array(item).max(DUTIES_MAX).describe('The items that are due.') });
}

const producerCommands = {
  add_work: command({
    summary: 'Add an item of work.',
    traffic: 'dispatch',
    whenFull: 'refuse',
    schema: WORK_ITEM,
    former: FORMER_ITEMS,
    changed: workChanged,
    decide: addWork,
  }),
  add_work_batch: command({
    summary: 'Add up to 1 000 items, each with its own answer. They may depend on each other.',
    traffic: 'dispatch',
    whenFull: 'refuse',
    schema: batchOf(WORK_ITEM),
    former: FORMER_ITEMS.map(({ until, schema }) => ({ until, schema: batchOf(schema) })),
    decide: addWorkBatch,
  }),
  cancel_work: command({
    summary: 'Cancel an item. The holder of a claimed item is told to stop.',
    traffic: 'control',
    whenFull: 'accept',
    schema: CANCELLATION,
    changed: workChanged,
    decide: cancelWork,
  }),
};

const holderCommands = {
  claim_work: claimCommand({
    summary: 'Claim the best items that a filter allows, or one item by its id.',
    traffic: 'dispatch',
    whenFull: 'accept',
    schema: CLAIM_REQUEST,
    former: [
      { until: KEPT_CLAIMS_SINCE, schema: CLAIM_2 },
      { until: CLAIM_PROCESSES_SINCE, schema: CLAIM_2.omit({ process: true }) },
    ],
    decide: claimWork,
  }),
  start_work: holderCommand({
    summary: 'Mark a claimed item as running.',
    traffic: 'control',
    whenFull: 'accept',
    fenced: true,
    schema: HELD_TOKEN_OPTIONAL,
    changed: workChanged,
    decide: startWork,
  }),
  report_running_work: holderBatchCommand({
    summary:
      'Mark up to 1 000 held items as running. Worker loops send it; `start_work` stays possible.',
    traffic: 'control',
    whenFull: 'accept',
    fenced: true,
    since: 3,
    schema: batchOf(HELD),
    decide: reportRunning,
  }),
  extend_work: holderBatchCommand({
    summary: 'Extend the leases of up to 1 000 held items. The answer can tell the holder to stop.',
    traffic: 'control',
    whenFull: 'accept',
    fenced: true,
    schema: batchOf(
      HELD.extend({
        lease_seconds: LEASE_SECONDS.nullable()
          .default(null)
          .describe('The new length of the lease in seconds; null: the same as before.'),
      }),
    ),
    decide: extendWork,
  }),
  complete_work: holderCommand({
    summary: 'Complete a held item with its result.',
    traffic: 'control',
    whenFull: 'accept',
    fenced: true,
    schema: COMPLETION.extend({
      late: z
        .boolean()
        .optional()
        .describe(
          'Also accept the result after the lease of `token` has ended, if nobody was granted the item since.',
        ),
    }),
    former: [{ until: LATE_COMPLETION_SINCE, schema: COMPLETION.extend({ late: NEEDS_RULES_3 }) }],
    changed: workChanged,
    decide: completeWorkOrLate,
  }),
  fail_work: holderCommand({
    summary: 'Report that an attempt failed. The item is tried again while it has attempts left.',
    traffic: 'control',
    fenced: true,
    schema: HELD_TOKEN_OPTIONAL.extend({
      error: TEXT.default('').describe('The reason of the failure.'),
      retryable: z.boolean().default(true).describe('Whether another attempt can help.'),
      delay_seconds: COUNT.max(DELAY_SECONDS_MAX)
        .nullable()
        .default(null)
        .describe('Seconds until the next attempt; null: longer after each attempt.'),
    }),
    changed: workChanged,
    decide: failWork,
  }),
  release_work: holderCommand({
    summary: 'Give a held item back. The attempt is not counted.',
    traffic: 'control',
    whenFull: 'accept',
    fenced: true,
    schema: HELD,
    changed: workChanged,
    decide: releaseWork,
  }),
};

const operatorCommands = {
  retry_work: command({
    summary: 'Offer an item again that is dead, failed, timed out or cancelled.',
    role: 'operator',
    traffic: 'control',
    schema: RETRY,
    changed: workChanged,
    decide: retryWork,
  }),
  purge_work: command({
    summary:
      'Delete up to 1 000 items of a queue that have ended or wait. The answer has the number that remains.',
    role: 'operator',
    traffic: 'control',
    whenFull: 'accept',
    schema: QUEUE.extend({
      statuses: z
        .array(z.enum([...ENDED, ...WAITING]))
        .min(1)
        .max(ENDED.length + WAITING.length)
        .default([...ENDED])
        .describe('The statuses to delete.'),
    }),
    decide: purgeWork,
  }),
  pause_queue: command({
    summary: 'Pause a queue: none of its items can be claimed. Held items continue.',
    role: 'operator',
    traffic: 'control',
    whenFull: 'accept',
    schema: QUEUE,
    changed: queueChanged,
    decide: pauseQueue,
  }),
  resume_queue: command({
    summary: 'Resume a paused queue.',
    role: 'operator',
    traffic: 'control',
    whenFull: 'accept',
    schema: QUEUE,
    changed: queueChanged,
    decide: resumeQueue,
  }),
  set_queue: command({
    summary: 'Set the limits of a queue.',
    role: 'operator',
    traffic: 'control',
    whenFull: 'accept',
    schema: QUEUE.extend({
      soft: QUEUE_LIMITS.shape.soft.max(LIMIT_MAX).default(LIMITS.soft),
      hard: QUEUE_LIMITS.shape.hard.max(LIMIT_MAX).default(LIMITS.hard),
      recovery: QUEUE_LIMITS.shape.recovery.max(LIMIT_MAX).default(LIMITS.recovery),
    }).refine(({ soft, hard, recovery }) => recovery < soft && soft <= hard, {
      error: 'the limits must rise: recovery < soft ≤ hard',
      path: ['recovery'],
    }),
    changed: queueChanged,
    decide: setQueue,
  }),
};

const duties = {
  expire_work: command({
    summary: 'End claims whose lease or time limit has passed.',
    origin: 'duty',
    traffic: 'control',
    schema: dutyOf(HELD),
    decide: expireWork,
  }),
  end_claims: command({
    summary: 'End the claims of worker processes that are gone while their nodes live on.',
    origin: 'duty',
    traffic: 'control',
    since: CLAIM_PROCESSES_SINCE,
    schema: dutyOf(HELD),
    decide: endClaims,
  }),
  activate_work: command({
    summary: 'Offer scheduled items whose time has come.',
    origin: 'duty',
    traffic: 'control',
    schema: dutyOf(NAMED),
    decide: activateWork,
  }),
  settle_dependents: command({
    summary: 'Run or fail items whose dependencies ended without being completed.',
    origin: 'duty',
    traffic: 'control',
    since: DEPENDENCY_FAILURES_SINCE,
    schema: dutyOf(NAMED),
    decide: settleDependents,
  }),
};

export const workQueue = projection({
  name: 'work-queue',
  summary: 'Work items with priorities, dependencies, leases and retries, in bounded queues.',
  tables: [
    WORK,
    QUEUES,
    LANES,
    TURNS,
    UNMEETABLE,
    FINISHED,
    TEMPORARY_EXCLUSIONS,
    CLAIM_PROCESSES,
    KEPT_CLAIMS,
    LAPSED_CLAIMS,
    RESERVATIONS,
    KEPT_RESULTS,
  ],
  commands: {
    ...producerCommands,
    ...holderCommands,
    ...operatorCommands,
    ...batchCommands,
    ...duties,
  },
  facts: FACTS,
  folds,
  refusals: {
    ...QUEUE_REFUSALS,
    ...DEPENDENCY_REFUSALS,
    ...CLAIM_REFUSALS,
    ...HOLDER_REFUSALS,
    ...MACHINE_REFUSALS,
  },
  due,
  migrations: { [FIRST_FIT_SINCE]: turnLanesIntoGroups },
});
