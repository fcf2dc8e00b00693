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
import { IDENTIFIER, TOKEN } from '../state-machine/fields.ts';
import {
  command,
  DUTIES_MAX,
  projection,
  type ReadonlyTables,
} from '../state-machine/projection.ts';
import { addWork, addWorkBatch } from './add-work.ts';
import { batchCommands } from './batch-commands.ts';
import { CLAIM_PROCESSES } from './holders/claim-processes.ts';
import { claimWork } from './claim-work.ts';
import { activateWork, due, endClaims, expireWork } from './duties.ts';
import { settleDependents } from './dependencies.ts';
import { FINISHED, UNMEETABLE } from './items/dependency-failures.ts';
import { type Facts, folds } from './facts.ts';
import { extendWork, failWork, releaseWork, reportRunning, startWork } from './holder-commands.ts';
import { KEPT_CLAIMS } from './holders/kept-claims.ts';
import { KEPT_RESULTS } from './items/kept-results.ts';
import { LANES, turnLanesIntoGroups } from './scheduling/lanes.ts';
import { LAPSED_CLAIMS } from './holders/lapsed-claims.ts';
import { completeWorkOrLate } from './late-completion.ts';
import { confineMachines } from './machine-tokens.ts';
import {
  cancelWork,
  pauseQueue,
  purgeWork,
  resumeQueue,
  retryWork,
  setQueue,
} from './operator-commands.ts';
import { TEMPORARY_EXCLUSIONS } from './scheduling/temporary-exclusions.ts';
import { LIMITS, queueRow, QUEUES } from './items/queues.ts';
import { RESERVATIONS } from './scheduling/reservation-table.ts';
import { CAPACITY } from './scheduling/reservations.ts';
import { CLAIM_FILTER } from '../placement/claim-filter.ts';
import {
  BATCH_MAX,
  JSON_OBJECT,
  LEASE_SECONDS_MAX,
  TEXT,
  WORK_ITEM,
  WORK_ITEM_1,
} from './items/work-item.ts';
import { TURNS } from './scheduling/turns.ts';
import { ENDED, WAITING, WORK } from './items/work-table.ts';

/** The maximum retry delay that a holder may request: one week. */
const DELAY_SECONDS_MAX = 7 * 24 * 60 * 60;
const LEASE_SECONDS = z.int().min(1).max(LEASE_SECONDS_MAX);
const LIMIT = z.int().min(0).max(1_000_000);

const QUEUE = z.object({ queue: IDENTIFIER });
const HELD = z.object({ work_id: IDENTIFIER, token: TOKEN });
/** Like `HELD`, but the token may be omitted if the item was claimed only once. */
const HELD_TOKEN_OPTIONAL = HELD.extend({ token: TOKEN.nullable().default(null) });
/** The schema of `claim_work` under rules version 1. */
const CLAIM_1 = z.object({
  node_id: IDENTIFIER,
  work_id: IDENTIFIER.nullable().default(null),
  filter: CLAIM_FILTER.nullable().default(null),
  lease_seconds: LEASE_SECONDS.default(60),
});
const CLAIM_2 = CLAIM_1.extend({ process: z.int().min(0).optional() });
const COMPLETION = HELD_TOKEN_OPTIONAL.extend({ result: JSON_OBJECT.default({}) });
/** Stands for a field of rules version 3 in the schemas of earlier versions. */
export const NEEDS_RULES_3 = z
  .never({
    error: 'needs rules version 3; finish the upgrade of all nodes: `quorate upgrade finish`',
  })
  .optional();

function workChanged(tables: ReadonlyTables, { work_id }: { readonly work_id: string }): number {
  return tables.of(WORK).get(work_id)?.changed_index ?? 0;
}

function queueChanged(tables: ReadonlyTables, { queue }: { readonly queue: string }): number {
  return queueRow(tables, queue).changed_index;
}

function batchOf<Item extends z.ZodType>(item: Item) {
  return z.object({ items: z.array(item).min(1).max(BATCH_MAX) });
}

const producerCommands = {
  add_work: command({
    summary: 'Add an item of work.',
    traffic: 'dispatch',
    whenFull: 'refuse',
    schema: WORK_ITEM,
    former: [{ until: 2, schema: WORK_ITEM_1 }],
    changed: workChanged,
    decide: addWork,
  }),
  add_work_batch: command({
    summary: 'Add up to 1 000 items, each with its own answer. They may depend on each other.',
    traffic: 'dispatch',
    whenFull: 'refuse',
    schema: batchOf(WORK_ITEM),
    former: [{ until: 2, schema: batchOf(WORK_ITEM_1) }],
    decide: addWorkBatch,
  }),
  cancel_work: command({
    summary: 'Cancel an item. The holder of a claimed item is told to stop.',
    traffic: 'control',
    whenFull: 'accept',
    schema: z.object({ work_id: IDENTIFIER, reason: TEXT.default('') }),
    changed: workChanged,
    decide: cancelWork,
  }),
};

const holderCommands = {
  claim_work: command({
    summary: 'Claim the best items that a filter allows, or one item by its id.',
    traffic: 'dispatch',
    whenFull: 'accept',
    schema: CLAIM_2.extend({
      keep_lease: z
        .boolean()
        .optional()
        .describe('The claim lasts as long as its lease, even if the machine is found dead.'),
      capacity: CAPACITY.optional(),
    }),
    former: [
      { until: 3, schema: CLAIM_2.extend({ keep_lease: NEEDS_RULES_3, capacity: NEEDS_RULES_3 }) },
      { until: 2, schema: CLAIM_1.extend({ keep_lease: NEEDS_RULES_3, capacity: NEEDS_RULES_3 }) },
    ],
    decide: claimWork,
  }),
  start_work: command({
    summary: 'Mark a claimed item as running.',
    traffic: 'control',
    whenFull: 'accept',
    fenced: true,
    schema: HELD_TOKEN_OPTIONAL,
    changed: workChanged,
    decide: startWork,
  }),
  report_running_work: command({
    summary:
      'Mark up to 1 000 held items as running. Worker loops send it; `start_work` stays possible.',
    traffic: 'control',
    whenFull: 'accept',
    fenced: true,
    since: 3,
    schema: batchOf(HELD),
    decide: reportRunning,
  }),
  extend_work: command({
    summary: 'Extend the leases of up to 1 000 held items. The answer can tell the holder to stop.',
    traffic: 'control',
    whenFull: 'accept',
    fenced: true,
    schema: z.object({
      items: z
        .array(HELD.extend({ lease_seconds: LEASE_SECONDS.nullable().default(null) }))
        .min(1)
        .max(BATCH_MAX),
    }),
    decide: extendWork,
  }),
  complete_work: command({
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
    former: [{ until: 3, schema: COMPLETION.extend({ late: NEEDS_RULES_3 }) }],
    changed: workChanged,
    decide: completeWorkOrLate,
  }),
  fail_work: command({
    summary: 'Report that an attempt failed. The item is tried again while it has attempts left.',
    traffic: 'control',
    fenced: true,
    schema: HELD_TOKEN_OPTIONAL.extend({
      error: TEXT.default(''),
      retryable: z.boolean().default(true),
      delay_seconds: z.int().min(0).max(DELAY_SECONDS_MAX).nullable().default(null),
    }),
    changed: workChanged,
    decide: failWork,
  }),
  release_work: command({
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
    schema: z.object({
      work_id: IDENTIFIER,
      excluded_nodes: WORK_ITEM.shape.excluded_nodes.removeDefault().nullable().default(null),
    }),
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
        .default([...ENDED]),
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
      soft: LIMIT.default(LIMITS.soft),
      hard: LIMIT.default(LIMITS.hard),
      recovery: LIMIT.default(LIMITS.recovery),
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
    schema: z.object({ items: z.array(HELD).max(DUTIES_MAX) }),
    decide: expireWork,
  }),
  end_claims: command({
    summary: 'End the claims of worker processes that are gone while their nodes live on.',
    origin: 'duty',
    traffic: 'control',
    since: 2,
    schema: z.object({ items: z.array(HELD).max(DUTIES_MAX) }),
    decide: endClaims,
  }),
  activate_work: command({
    summary: 'Offer scheduled items whose time has come.',
    origin: 'duty',
    traffic: 'control',
    schema: z.object({ items: z.array(z.object({ work_id: IDENTIFIER })).max(DUTIES_MAX) }),
    decide: activateWork,
  }),
  settle_dependents: command({
    summary: 'Run or fail items whose dependencies ended without being completed.',
    origin: 'duty',
    traffic: 'control',
    since: 2,
    schema: z.object({ items: z.array(z.object({ work_id: IDENTIFIER })).max(DUTIES_MAX) }),
    decide: settleDependents,
  }),
};

export const workQueue = projection<Facts>({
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
    ...confineMachines(holderCommands),
    ...operatorCommands,
    ...batchCommands,
    ...duties,
  },
  folds,
  due,
  migrations: { 2: turnLanesIntoGroups },
});
