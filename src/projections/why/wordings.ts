/**
 * The words for each type of fact that has a subject. A test fails if a type is missing. `template.ts` has the syntax.
 *
 * A template reads the fields of the fact, then those that `steps.ts` adds (`command`, `machine`, `attempt`), then those of
 * the command. Each sentence names its subject, because it may be told as the cause of another subject's step.
 */
import { type Fields, fill, formatField, hasValue } from './template.ts';

type Wording = string | ((fields: Fields) => string);

/** Chooses a wording by the value of a field. */
function by(field: string, cases: Readonly<Record<string, Wording>>, otherwise: Wording): Wording {
  const known = new Map(Object.entries(cases));
  return (fields) => templateOf(known.get(String(fields[field])) ?? otherwise, fields);
}

function all(...parts: readonly Wording[]): Wording {
  return (fields) => parts.map((part) => templateOf(part, fields)).join('');
}

function templateOf(wording: Wording, fields: Fields): string {
  return typeof wording === 'string' ? wording : wording(fields);
}

const ATTEMPT = '[attempt {attempt} of ]{work_id}[ on {machine}]';

const CANCELLED = '{work_id} was cancelled[ by {actor}][ with the reason {reason}]';

const WORK: Readonly<Record<string, Wording>> = {
  work_added:
    '{work_id} was added to the queue {queue}[ in a batch of {batch}][, priority {priority}][, to start after {waiting_on}][, not before {not_before}]',
  work_activated: by(
    'command',
    { complete_work: '{work_id} is offered' },
    '{work_id} is offered: its time has come',
  ),
  work_claimed:
    '{node_id} claimed {work_id} {how}[, in a batch of {batch}]: attempt {attempt}, token {token}, lease {lease_ms}',
  work_started: `${ATTEMPT} started`,
  work_extended: `the lease for ${ATTEMPT} was extended`,
  work_completed: all(
    '{work_id} was completed[ by {machine}][ in attempt {attempt}]',
    by('late', { true: ', after its lease had ended' }, ''),
  ),
  work_failed: all(
    `${ATTEMPT} failed[ with {error}]; `,
    by(
      'status',
      { dead: 'no attempt is left, so it is dead', failed: 'it is not to be retried' },
      'the next may start at {not_before}[, first on another machine than {passes_by}]',
    ),
  ),
  work_readmitted: '{work_id} may run on {node_ids} again',
  work_released: '{work_id} was given back[ by {machine}]; the attempt does not count',
  work_cancel_requested: '[{actor} ]asked to cancel {work_id}[ with the reason {reason}]',
  work_cancelled: by(
    'command',
    { cancel_work: CANCELLED, cancel_work_batch: CANCELLED },
    '{work_id} was stopped[ on {machine}] and is cancelled',
  ),
  work_expired: all(
    `${ATTEMPT} `,
    by(
      'reason',
      {
        'lease-expired': 'was not extended in time',
        timeout: 'reached its time limit',
        'process-gone': 'lost its worker process',
      },
      'was lost',
    ),
    by(
      'status',
      { pending: '; offered again', cancelled: '; it is cancelled' },
      '; no attempt is left, so it has timed out',
    ),
  ),
  work_retried:
    '{work_id} was retried with fresh attempts, and is {status}[; not on {excluded_nodes}]',
  work_dependency_failed: by(
    'status',
    { failed: '{work_id} failed, because it depends on {dependency}' },
    '{work_id} no longer waits for {dependency}, and is {status}',
  ),
  work_dependents_settled: 'the items that depend on {work_id} were told that it was not completed',
  work_purged: 'a purge of the queue {queue} deleted {work_ids}',
  work_reserved: '{node_id} keeps freed resources for {work_id}',
  work_unreserved: '{node_id} no longer keeps resources for {work_id}, but for a more urgent item',
  queue_set:
    'the limits of the queue {queue} were set: soft {soft}, hard {hard}, recovery {recovery}',
  queue_paused: 'the queue {queue} was paused',
  queue_resumed: 'the queue {queue} was resumed',
  queue_level_changed: by(
    'level',
    {
      reject: 'the queue {queue} is full, and refuses new items',
      throttle: 'the queue {queue} asks producers to slow down',
    },
    'the queue {queue} accepts new items freely again',
  ),
};

const MACHINES: Readonly<Record<string, Wording>> = {
  node_registered:
    '{node_id} registered[ as {roles}][ with {gpu_count}x{gpu_model}][, for the queues {queues}][, version {version}]',
  node_state_changed: by(
    'state',
    {
      dead: '{node_id} was found dead[ by node {observers}]',
      suspect: '{node_id} was suspected of being dead[ by node {observers}]',
      left: '{node_id} left the fleet',
    },
    '{node_id} was heard from again',
  ),
  node_drained: '{node_id} was drained, and gets no new work',
  node_undrained: '{node_id} was undrained, and gets work again',
  node_level_set: by(
    'level',
    { normal: 'the load of {node_id} is normal again' },
    '{node_id} is {level}, and gets items last',
  ),
  node_forgotten: '{node_id} was forgotten',
  node_benched:
    '{node_id} was benched until {until}, because others completed {items} items that it failed',
  node_unbenched: by(
    'reason',
    {
      time: '{node_id} gets work again, because its time on the bench is over',
      needed: '{node_id} gets work again, because too much of the fleet was benched',
    },
    '{node_id} was taken off the bench',
  ),
  node_slowed: '{node_id} paused, because it failed several items in a row',
  node_slowdown_ended: 'the pause of {node_id} ended',
  node_failures_forgotten: 'the failures of {node_id} were forgotten',
  stats_window_flushed: '{node_id} reported measurements',
  fleet_change_recorded: by(
    'event',
    {
      dead: '{node_id} was found dead, as `main` recorded',
      left: '{node_id} left the fleet, as `main` recorded',
    },
    '{node_id} joined the fleet, as `main` recorded',
  ),
  leader_changed: '{leader_id} became the leader',
  divergence_reported: 'the state of {node_id} was found to differ from that of other nodes',
  gpu_power_set: 'the power of {model} was set to {power_milli} thousandths of an H100',
};

const LOCKS_AND_ASSIGNMENTS: Readonly<Record<string, Wording>> = {
  lock_acquired: by(
    'acquired_count',
    { 1: '{owner} acquired {name}: token {token}, lease {lease_ms}' },
    '{owner} acquired {name} again, with a new token',
  ),
  lock_renewed: '{owner} renewed {name}, which it holds with token {token}',
  lock_released: '{owner} released {name}',
  lock_delayed: '{owner} did not renew {name} in time; nobody gets it until {blocked_until}',
  lock_expired: '{name} is free, because {owner} did not renew it in time',
  lock_wait_began: '{owner} joined the line for {name} at position {position}',
  lock_wait_confirmed: '{owner} still waits for {name}',
  lock_wait_abandoned: '{owner} stopped waiting for {name}',
  lock_wait_expired: '{owner} lost its place in the line for {name}, because it did not answer',
  lock_offered: '{name} was offered to {owner}, the first in line',
  lock_waiters_called: 'all who wait for {name} were asked to confirm their places',
  job_assigned: '{job_id} was assigned to {node_id}: token {token}',
  job_placed:
    '{chosen} was chosen for {job_id} as the best candidate that could take it[; passed over: {passed_over}]',
  job_started: '{job_id} started on {node_id}',
  job_assignment_completed: '{job_id} was completed by {node_id}',
  job_assignment_failed: '{job_id} failed on {node_id}[ with {error}]',
  job_reassigned: '{job_id} was moved from {from_node_id} to {node_id} with token {token}',
};

const ROLE = by(
  'kind',
  {
    gate_leader: 'the leadership of job {job_id}',
    dc_manager: 'the management of job {job_id} in {dc_id}',
    dc_lease: 'the lease of job {job_id} in {dc_id}',
  },
  'the leadership of job {job_id} in {dc_id}',
);
const WORKFLOW = 'workflow {workflow_id} of job {job_id} in {dc_id}';

const JOBS: Readonly<Record<string, Wording>> = {
  job_set: 'job {job_id} was set[, with the status {status}]',
  job_targets_set: 'the datacenters of job {job_id} were set[ to {target_dcs}]',
  job_fenced: 'job {job_id} was fenced: claims with a token below {fence_token} are void',
  job_deleted: by(
    'command',
    { delete_job: 'job {job_id} was deleted' },
    'job {job_id} had ended, and was dropped',
  ),
  job_callback_set: by(
    'callback_addr',
    { null: 'the callback of job {job_id} was removed' },
    'the callback of job {job_id} was set to {callback_addr}',
  ),
  job_submission_set: 'the submission of job {job_id} was replaced',
  job_claimed: all('{holder} took ', ROLE, '[ from the holder of token {seen_token}]'),
  job_claim_released: all(
    '{holder} no longer has ',
    ROLE,
    '[, because `main` found it dead or gone at {gone_at}]',
  ),
  job_ended: 'job {job_id} ended as {status}, because all its datacenters have reported',
  dc_result_set:
    '{dc_id} reported job {job_id} as {status}[: {total_completed} completed, {total_failed} failed]',
  dc_lease_expired: 'the lease of {holder} on job {job_id} in {dc_id} was not renewed in time',
  workflow_dc_result_set: `the result of ${WORKFLOW} was reported`,
  gate_renewed: 'the gate {gate_id} is alive, in session {session}',
  gate_state_changed: 'the gate {gate_id} is {state}',
  gate_session_ended: all(
    'the gate {gate_id} ',
    by(
      'reason',
      { expired: 'did not renew its session', dead: 'was found dead', left: 'left' },
      'restarted',
    ),
  ),
  gate_forgotten: 'the gate {gate_id} was forgotten',
  dc_job_created: 'job {job_id} was created in {dc_id}',
  dc_job_tracked: 'job {job_id} is tracked in {dc_id}',
  dc_job_moved: all(
    'job {job_id} became {status} in {dc_id}',
    by('command', { follow_job: ', following the job across datacenters' }, ''),
  ),
  dc_job_confirmed: '{node_id} confirmed job {job_id} in {dc_id}',
  dc_job_context_updated: 'the context of job {job_id} in {dc_id} was updated',
  dc_job_forgotten: 'job {job_id} was dropped in {dc_id}',
  workflow_registered: `${WORKFLOW} was registered`,
  workflow_moved: `${WORKFLOW} became {status}[ with {error}]`,
  workflow_progressed: `{worker_id} reported progress on ${WORKFLOW}`,
  sub_workflow_registered: `{worker_id} was given a part of ${WORKFLOW}`,
  sub_workflow_ended: `{worker_id} finished its part of ${WORKFLOW}`,
};

const OTHERS: Readonly<Record<string, Wording>> = {
  group_created: 'the group {id} was created[ on {voters}]',
  group_founded: 'the group {id} was founded by its members',
  group_sealed: 'the group {id} was sealed at its entry {sealed_index}',
  group_destroyed: 'the group {id} was destroyed',
  group_summarized: 'the group {group} reported the status of its jobs',
  gate_job_noted: 'the group {group} reported that job {job_id} is {status}',
  group_job_moved: by(
    'status',
    { null: 'the group {id} was told that job {job_id} was added again' },
    'the group {id} was told that job {job_id} is {status}',
  ),
  sealed_log_kept: 'the log of {id} is kept until {kept_until}',
  sealed_log_deleted: 'the log of {id} was deleted',
  training_config_added: 'the training of {config} was set up',
  training_configured: 'the settings of the training of {config} were changed',
  training_reported: 'games were reported for {config}',
  training_triggered: '{games} games of {config} triggered the run {work_id}',
  training_resumed: 'the training of {config} was resumed',
  training_deleted: 'the training of {config} was deleted',
  webhook_put: 'the webhook {id} was set',
  webhook_deleted: 'the webhook {id} was deleted',
  webhook_tested: 'a test event was queued for the webhook {id}',
  webhook_resealed: 'the secret of the webhook {id} was encrypted again',
  webhook_delivered: 'events were delivered to the webhook {id}',
  webhook_failed: 'a delivery to the webhook {id} failed[ with {error}]',
  webhook_events_skipped: 'the webhook {id} skipped the events up to {through}',
  refused: '{command}[ by {asker}][ for {work_id}] was refused: {detail}',
};

export const WORDINGS: ReadonlyMap<string, Wording> = new Map(
  [WORK, MACHINES, LOCKS_AND_ASSIGNMENTS, JOBS, OTHERS].flatMap((some) => Object.entries(some)),
);

/**
 * Returns a fact in words. A fact without a wording is told by its type and its plain fields.
 * @param fields the fact's fields, over those of its context
 */
export function describeFact(fact: Fields, fields: Fields): string {
  const { type, ...own } = fact;
  const wording = WORDINGS.get(String(type));
  if (wording !== undefined) return fill(templateOf(wording, fields), fields);
  const plain = Object.entries(own)
    .filter(
      ([, value]) => hasValue(value) && [value].flat().every((one) => typeof one !== 'object'),
    )
    .map(([name, value]) => `${name} ${formatField(name, value)}`);
  return [String(type).replaceAll('_', ' '), plain.join(', ')].filter(Boolean).join(': ');
}
