/**
 * Generators for every command type. Names come from small pools, so that commands touch the same rows. A generated
 * intent is aimed when it is proposed: its ids and tokens are replaced by those of an existing row.
 *
 * A test fails if a registered command type has no recipe here.
 */
import * as fc from 'fast-check';
import { RULES_VERSION } from '../../../src/projections/state-machine/rules.ts';
import { ASSIGNMENTS } from '../../../src/projections/assignments/assignment-table.ts';
import {
  WORKFLOW_STATUSES,
  type WorkflowStatus,
} from '../../../src/projections/dc-jobs/dc-job-states.ts';
import {
  DC_JOBS,
  type DcJobRow,
  SUB_WORKFLOWS,
  WORKFLOWS,
} from '../../../src/projections/dc-jobs/dc-job-table.ts';
import { GROUPS } from '../../../src/projections/groups/group-table.ts';
import { SEALED_LOGS } from '../../../src/projections/groups/sealed-logs.ts';
import { type ClaimKind, JOB_CLAIMS } from '../../../src/projections/jobs/claim-table.ts';
import { JOB_STATUSES } from '../../../src/projections/jobs/job-states.ts';
import { JOBS as JOB_ROWS } from '../../../src/projections/jobs/job-table.ts';
import { DC_STATUSES } from '../../../src/projections/jobs/result-table.ts';
import { LOCK_WAITERS } from '../../../src/projections/locks/lock-line.ts';
import { LOCKS } from '../../../src/projections/locks/lock-table.ts';
import type { StateMachine } from '../../../src/projections/state-machine/state-machine.ts';
import { rulesInForce } from '../../../src/projections/state-machine/rules.ts';
import { SESSIONS } from '../../../src/projections/state-machine/sessions.ts';
import { NODE_LEVELS } from '../../../src/projections/nodes/node-table.ts';
import { UNMEETABLE } from '../../../src/projections/work-queue/items/dependency-failures.ts';
import { LAPSED_CLAIMS } from '../../../src/projections/work-queue/holders/lapsed-claims.ts';
import { ON_DEPENDENCY_FAILURE } from '../../../src/projections/work-queue/items/work-item.ts';
import { WORK } from '../../../src/projections/work-queue/items/work-table.ts';
import { EVENT_RECIPES, EVENT_WEIGHTS } from './event-recipes.ts';
import { asGenerated, type Data, type Recipe, recipe } from './recipe.ts';

/** Selects the existing row that a command targets. 0 keeps the generated values. */
const which = fc.oneof(
  { weight: 1, arbitrary: fc.constant(0) },
  { weight: 4, arbitrary: fc.integer({ min: 1, max: 1_000 }) },
);
const token = fc.oneof(fc.nat(40), fc.constant(Number.MAX_SAFE_INTEGER));
const tokenOrNone = fc.oneof(token, fc.constant(null));

const owner = fc.constantFrom('ann', 'bob', 'cem');
const node = fc.constantFrom('n1', 'n2', 'n3');
const members = fc.array(fc.record({ id: node, store: node, addresses: fc.constant([]) }), {
  maxLength: 3,
});
const lock = fc.constantFrom('door', 'gate', 'well', 'z');
const queue = fc.constantFrom('default', 'slow', 'q.3');
const job = fc.constantFrom('j1', 'j2', 'j3', 'j4', 'j5');
const datacenter = fc.constantFrom('east', 'west');
/** The key of a datacenter job. Ended jobs keep their ids for a day, so the pool is large. */
const dcJob = {
  job_id: fc.integer({ min: 1, max: 500 }).map((number) => `d${number}`),
  dc_id: datacenter,
};
const workflow = fc.constantFrom('f1', 'f2', 'f3');
const part = { ...dcJob, workflow_id: workflow, worker_id: node };
const group = fc.constantFrom('job/j1', 'job/j2', 'gate/g1');
const workId = fc.integer({ min: 1, max: 14 }).map((number) => `w${number}`);
const session = fc.integer({ min: 1, max: 40 });
const leaseSeconds = fc.constantFrom(1, 20, 60, 600);

/** Awkward JSON payloads: nesting, unusual keys, fractions and lone surrogates. */
const json: fc.Arbitrary<Data> = fc.oneof(
  { weight: 4, arbitrary: fc.constant({}) },
  {
    weight: 2,
    arbitrary: fc.dictionary(fc.string({ maxLength: 5 }), fc.jsonValue({ maxDepth: 3 })),
  },
  {
    weight: 1,
    arbitrary: fc.constantFrom<Data>(
      { 10: 'ten', 9: 'nine', a: [0.1, -0, 1e21, 2 ** 53, -(2 ** 33)] },
      { half: '\ud800', 'whole\u0000': '😀', long: 'ü'.repeat(300) },
    ),
  },
);

const text = fc.oneof(fc.constant(''), fc.constantFrom('boom', 'Größe 😀', 'x'.repeat(200)));

const requires = fc.constantFrom<Data>(
  {},
  {},
  {},
  { capabilities: ['cuda', 'avx'] },
  { gpu_models: ['A100'], min_gpus: 1 },
  { min_gpu_milli: 300, cpu_milli: 500 },
  { min_gpu_power_milli: 600, memory_mib: 1_000 },
);

const item = fc.record(
  {
    work_id: workId,
    work_type: fc.constantFrom('selfplay', 'training'),
    queue,
    priority: fc.constantFrom(0, 50, 50, 100),
    config: json,
    max_attempts: fc.integer({ min: 1, max: 3 }),
    timeout_seconds: fc.constantFrom(30, 3600),
    on_dependency_failure: fc.constantFrom(...ON_DEPENDENCY_FAILURE),
    /** A delay, which `fromNow` converts into a timestamp. */
    not_before: fc.constantFrom(null, null, null, 1, 5_000, 60_000),
    depends_on: fc.oneof(
      { weight: 4, arbitrary: fc.constant([]) },
      { weight: 1, arbitrary: fc.array(workId, { maxLength: 3 }) },
    ),
    requires,
    excluded_nodes: fc.subarray(['n1', 'n2'], { maxLength: 1 }),
    target_node: fc.constantFrom(null, null, null, 'n1', 'n3'),
    unique_key: fc.constantFrom(null, null, null, 'k1', 'k2'),
    group_key: fc.constantFrom(null, 'g1', 'g2', 'g3'),
  },
  { requiredKeys: ['work_id'] },
);

const filter = fc.record(
  {
    queues: fc.constantFrom(['default'], ['slow', 'default'], ['q.3', 'slow', 'default']),
    work_types: fc.constantFrom(null, ['selfplay'], ['training']),
    capabilities: fc.constantFrom([], ['cuda', 'avx']),
    gpu: fc.constantFrom(
      null,
      { model: 'A100-SXM4-80GB', count: 2 },
      { model: 'T4', count: 1, milli: 500 },
    ),
    resources: fc.constantFrom(null, { cpu_milli: 1_500, memory_mib: 4_000 }),
    max: fc.constantFrom(1, 3, 100),
  },
  { requiredKeys: ['queues'] },
);

const HASH = fc.constantFrom('a'.repeat(64), '0'.repeat(64), '12'.repeat(32));

/** A placement candidate. Most are unregistered, because registered nodes rarely stay alive in these histories. */
const candidate = fc.record({
  node_id: fc.constantFrom('n1', 'm2', 'm3'),
  gpu_model: fc.constantFrom(null, 'A100', 'T4'),
  gpu_power: fc.constantFrom(250, 800),
  capacity_free: fc.nat(4_000),
  load: fc.constantFrom(0, 500, 800, 801),
  draining: fc.boolean(),
});

const placed = {
  job_id: job,
  job_type: fc.constantFrom('selfplay', 'training'),
  board_type: fc.constant('square8'),
  num_players: fc.integer({ min: 1, max: 4 }),
  config: json,
};

/** The existing rows that a command can target. */
interface Target {
  readonly rows: (machine: StateMachine) => readonly Data[];
  /** The columns that are copied from the row into the command. */
  readonly columns: readonly string[];
}

const JOBS: Target = {
  columns: ['job_id', 'token'],
  rows: ({ tables }) =>
    [...tables.of(ASSIGNMENTS).rows()].filter((row) => row.completed_at === null).map(asData),
};
const HELD_LOCKS: Target = {
  columns: ['name', 'owner', 'token'],
  rows: ({ tables }) => [...tables.of(LOCKS).rows()].map(asData),
};
const WAITERS: Target = {
  columns: ['name', 'owner'],
  rows: ({ tables }) => [...tables.of(LOCK_WAITERS).select('by_deadline', [])].map(asData),
};
const HELD_WORK: Target = {
  columns: ['work_id', 'token'],
  rows: ({ tables }) => [...tables.of(WORK).select('by_deadline', [])].map(asData),
};
const HELD_OR_LAPSED_WORK: Target = {
  ...HELD_WORK,
  rows: (machine) => [
    ...HELD_WORK.rows(machine),
    ...[...machine.tables.of(LAPSED_CLAIMS).rows()].map(asData),
  ],
};
const SCHEDULED_WORK: Target = {
  columns: ['work_id'],
  rows: ({ tables }) => [...tables.of(WORK).select('ripening', [])].map(asData),
};
const UNMEETABLE_WORK: Target = {
  columns: ['work_id'],
  rows: ({ tables }) => [...tables.of(UNMEETABLE).select('by_age', [])].map(asData),
};
const LIVE_GROUPS: Target = {
  columns: ['id', 'incarnation'],
  rows: ({ tables }) =>
    [...tables.of(GROUPS).select('by_state', [])]
      .filter((row) => row.ended_at === null)
      .map(asData),
};

/** Targets the job claims of one kind. */
function claimsOf(kind: ClaimKind, columns: readonly string[]): Target {
  return {
    columns,
    rows: ({ tables }) => [...tables.of(JOB_CLAIMS).select('by_kind', [kind])].map(asData),
  };
}

const CHANGED_JOBS: Target = {
  columns: ['job_id', 'fencing_token'],
  rows: ({ tables }) =>
    [...tables.of(JOB_ROWS).select('by_id', [])].map(({ job_id, changed_index }) => ({
      job_id,
      fencing_token: changed_index,
    })),
};

/** Aims at a job that a gate leads. Includes the gate's token from rules version 3 on. */
function byLeader(machine: StateMachine, data: Data): Data {
  const columns = rulesInForce(machine.tables) < 3 ? ['job_id'] : ['job_id', 'token'];
  return at(claimsOf('gate_leader', columns))(machine, data);
}

function dcJobs(isMeant: (row: DcJobRow) => boolean): Target {
  return {
    columns: ['job_id', 'dc_id'],
    rows: ({ tables }) => [...tables.of(DC_JOBS).select('by_id', [])].filter(isMeant).map(asData),
  };
}
const CANCELLING_JOBS = dcJobs(({ status }) => status === 'cancelling');
const OPEN_JOBS = dcJobs(({ ended_at }) => ended_at === null);
const UNCONFIRMED_JOBS = dcJobs((row) => row.confirmed_by.length < row.confirmations);

function workflowsIn(...statuses: readonly WorkflowStatus[]): Target {
  return {
    columns: ['job_id', 'dc_id', 'workflow_id'],
    rows: ({ tables }) =>
      [...tables.of(WORKFLOWS).select('by_job', [])]
        .filter(({ status }) => statuses.includes(status))
        .map(asData),
  };
}
const LIVE_WORKFLOWS = workflowsIn('pending', 'assigned', 'running');
const LIVE_PARTS: Target = {
  columns: ['job_id', 'dc_id', 'workflow_id', 'worker_id'],
  rows: ({ tables }) => [...tables.of(SUB_WORKFLOWS).select('by_job', [])].map(asData),
};

/** Aims a takeover at a claim, with the claim's current token as `seen_token`. */
function withSeenToken({ rows, columns }: Target): Recipe['aim'] {
  const seen = (machine: StateMachine): readonly Data[] =>
    rows(machine).map((row) => ({ ...row, seen_token: row['token'] }));
  return at({ rows: seen, columns: [...columns, 'seen_token'] });
}

const OPEN_SESSIONS: Target = {
  columns: ['session'],
  rows: ({ tables }) => [...tables.of(SESSIONS).select('by_use', [])].map(asData),
};

function asData(row: object): Data {
  return row as Data;
}

/** Copies the columns of the row that `which` selects into the command, if there is such a row. */
function at({ rows, columns }: Target): Recipe['aim'] {
  return (machine, { which, ...data }) => {
    const candidates = which === 0 ? [] : rows(machine);
    const row = candidates[(which as number) % candidates.length];
    if (row === undefined) return data;
    return { ...data, ...Object.fromEntries(columns.map((column) => [column, row[column]])) };
  };
}

/** Converts `not_before` into a timestamp, and omits `on_dependency_failure` before rules version 2. */
function fromNow(
  { position, tables }: StateMachine,
  { on_dependency_failure, ...data }: Data,
): Data {
  const delay = data['not_before'];
  const known = rulesInForce(tables) < 2 ? data : { ...data, on_dependency_failure };
  return typeof delay === 'number' ? { ...known, not_before: position.at + delay } : known;
}

/** Leaves out a field until rules version 3 is in force. */
function withoutEarly(field: string, aim: Recipe['aim']): Recipe['aim'] {
  return (machine, data) => {
    const { [field]: _early, ...rest } = data;
    return aim(machine, rulesInForce(machine.tables) < 3 ? rest : data);
  };
}

/** Applies `aim` to each element of the field `list`. */
function each(list: string, aim: Recipe['aim']): Recipe['aim'] {
  return (machine, data) => ({
    ...data,
    [list]: (data[list] as readonly Data[]).map((member) => aim(machine, member)),
  });
}

const several = <Member>(member: fc.Arbitrary<Member>): fc.Arbitrary<Member[]> =>
  fc.array(member, { minLength: 1, maxLength: 4 });

/** Unwraps a list of `{ session }` objects into session ids. */
function sessionIds({ sessions }: Data): readonly unknown[] {
  return (sessions as readonly Data[]).map(({ session: name }) => name);
}

/** Aims at a live group, whose id goes into the field `group`. */
function ofGroup(machine: StateMachine, data: Data): Data {
  const { id, ...rest } = at(LIVE_GROUPS)(machine, { id: data['group'], ...data });
  return { ...rest, group: id };
}

function ofJobGroup(machine: StateMachine, data: Data): Data {
  const { id } = at(LIVE_GROUPS)(machine, { id: 'job/none', which: data['which'] });
  return { ...data, job_id: String(id).split('/')[1] };
}

/** Every command type of the group `main`. */
export const RECIPES: Readonly<Record<string, Recipe>> = {
  no_op: recipe({ leader_id: node }),
  configuration: recipe({ voters: members, outgoing: members, learners: members }),
  correct_clock: recipe({ ahead: fc.integer({ min: -60_000, max: 60_000 }) }),
  raise_rules_version: recipe({ version: fc.constantFrom(2, 2, 3, 3, 4, RULES_VERSION + 2) }),
  state_root: recipe({
    at_index: fc.nat(60),
    digest: HASH,
    roots: fc.dictionary(fc.constantFrom('locks', 'rules'), HASH),
    rules: fc.constant(1),
  }),
  begin_history: recipe({
    history: fc.constantFrom('h1', 'h2', 'h3', 'h4'),
    base: fc.constant('c1'),
    after: fc.nat(60),
  }),

  open_session: recipe({}),
  open_client_session: recipe({ nonce: fc.nat(3) }),
  close_session: recipe({ which, session }, at(OPEN_SESSIONS)),
  close_idle_sessions: recipe(
    { sessions: several(fc.record({ which, session })) },
    (machine, data) => ({
      sessions: sessionIds(each('sessions', at(OPEN_SESSIONS))(machine, data)),
    }),
  ),

  acquire_lock: recipe({
    name: lock,
    owner,
    ttl_seconds: leaseSeconds,
    lock_delay_seconds: fc.constantFrom(0, 0, 15),
  }),
  renew_lock: recipe({ which, name: lock, owner, token }, at(HELD_LOCKS)),
  release_lock: recipe({ which, name: lock, owner, token: tokenOrNone }, at(HELD_LOCKS)),
  expire_lock: recipe(
    { locks: several(fc.record({ which, name: lock, token })) },
    each('locks', at({ ...HELD_LOCKS, columns: ['name', 'token'] })),
  ),
  join_lock_line: recipe({ name: lock, owner }),
  leave_lock_line: recipe({ which, name: lock, owner }, at(WAITERS)),
  expire_lock_waiters: recipe(
    { waiters: several(fc.record({ which, name: lock, owner })) },
    each('waiters', at(WAITERS)),
  ),

  assign_job: recipe({ ...placed, node_id: node }),
  place_job: recipe({
    ...placed,
    // The few shared ids are soon taken.
    job_id: fc.oneof(
      job,
      fc.nat(99).map((number) => `p${number}`),
    ),
    candidates: fc.array(candidate, { maxLength: 4 }),
  }),
  start_job: recipe({ which, job_id: job, token }, at(JOBS)),
  complete_job_assignment: recipe({ which, job_id: job, token, result: json }, at(JOBS)),
  fail_job_assignment: recipe({ which, job_id: job, token, error: text }, at(JOBS)),
  move_assignments: recipe({ node_id: node }),
  reassign_job: recipe({ which, job_id: job, token, node_id: node }, at(JOBS)),

  set_gpu_power: recipe({
    model: fc.constantFrom('A100', 'T4', 'RTX 6000 Ada'),
    power_milli: fc.constantFrom(0, 500, 900),
  }),

  create_group: {
    data: fc
      .record({ id: group, voters: fc.subarray(['n1', 'n2', 'n3']) })
      .map(({ id, voters }) => ({ id, kind: id.slice(0, id.indexOf('/')), voters })),
    aim: asGenerated,
  },
  destroy_group: recipe({ which, id: group }, (machine, data) => {
    const { id } = at({ ...LIVE_GROUPS, columns: ['id'] })(machine, data);
    return { id };
  }),
  create_job_raft: recipe({ job_id: job }),
  destroy_job_raft: recipe({ job_id: job }),
  found_group: recipe(
    {
      which,
      group,
      incarnation: fc.integer({ min: 1, max: 60 }),
      members: fc.constant([{ id: 'n1', store: 's1', addresses: ['n1:1'] }]),
    },
    ofGroup,
  ),
  job_sealed: recipe(
    {
      which,
      group,
      incarnation: fc.integer({ min: 1, max: 60 }),
      index: fc.integer({ min: 1, max: 9 }),
      root: HASH,
      kept: fc.record({ term: fc.constant(1), retention_ms: fc.constantFrom(0, 1e9) }),
    },
    ofGroup,
  ),
  delete_sealed_log: recipe({ id: group, incarnation: fc.constant(1) }, (machine, data) => {
    const [row] = machine.tables.of(SEALED_LOGS).select('by_end', []);
    return row === undefined ? data : { id: row.id, incarnation: row.incarnation };
  }),
  note_gate_jobs: recipe(
    {
      jobs: several(
        fc.record({
          which,
          group: fc.constantFrom('gate/a', 'gate/b'),
          job_id: fc.constant('none'),
          status: fc.constantFrom('running', 'cancelling'),
          created_at: fc.integer({ min: 1, max: 3 }),
          ended_at: fc.constant(null),
          changed_index: fc.integer({ min: 1, max: 9 }),
        }),
      ),
    },
    each('jobs', ofJobGroup),
  ),
  summarize_groups: recipe(
    {
      summaries: several(
        fc.record({
          which,
          group,
          incarnation: fc.constant(1),
          index: fc.integer({ min: 1, max: 9 }),
          jobs: fc.subarray([{ status: 'running', count: 2 }]),
          dc_jobs: fc.subarray([{ status: 'failed', count: 1 }]),
        }),
      ),
    },
    each('summaries', ofGroup),
  ),

  add_work: { data: item, aim: fromNow },
  add_work_batch: recipe(
    { items: fc.array(item, { minLength: 1, maxLength: 8 }) },
    each('items', fromNow),
  ),
  cancel_work: recipe({ work_id: workId, reason: text }),
  claim_work: recipe(
    {
      node_id: node,
      work_id: fc.oneof({ weight: 3, arbitrary: fc.constant(null) }, workId),
      filter: fc.oneof({ weight: 5, arbitrary: filter }, fc.constant(null)),
      lease_seconds: leaseSeconds,
      process: fc.constantFrom(undefined, 1, 2),
      keep_lease: fc.boolean(),
      capacity: fc.constantFrom(undefined, { gpus: 8, cpu_milli: 64_000, memory_mib: 256_000 }),
    },
    withoutEarly('capacity', withoutEarly('keep_lease', asGenerated)),
  ),
  start_work: recipe({ which, work_id: workId, token: tokenOrNone }, at(HELD_WORK)),
  extend_work: recipe(
    {
      items: several(
        fc.record({ which, work_id: workId, token, lease_seconds: fc.constantFrom(null, 5, 300) }),
      ),
    },
    each('items', at(HELD_WORK)),
  ),
  complete_work: recipe(
    { which, work_id: workId, token: tokenOrNone, result: json, late: fc.boolean() },
    withoutEarly('late', at(HELD_OR_LAPSED_WORK)),
  ),
  fail_work: recipe(
    {
      which,
      work_id: workId,
      token: tokenOrNone,
      error: text,
      retryable: fc.boolean(),
      delay_seconds: fc.constantFrom(null, 0, 40),
    },
    at(HELD_WORK),
  ),
  release_work: recipe({ which, work_id: workId, token }, at(HELD_WORK)),
  retry_work: recipe({ work_id: workId, excluded_nodes: fc.constantFrom(null, [], ['n2']) }),
  retry_work_batch: recipe({
    work_ids: several(workId),
    excluded_nodes: fc.constantFrom(null, ['n2']),
  }),
  cancel_work_batch: recipe({
    work_ids: several(workId),
    statuses: fc.subarray(['scheduled', 'pending', 'claimed', 'running'], { minLength: 1 }),
    reason: text,
  }),
  report_running_work: recipe(
    { items: several(fc.record({ which, work_id: workId, token })) },
    each('items', at(HELD_WORK)),
  ),
  purge_work: recipe({
    queue,
    statuses: fc.subarray(['completed', 'dead', 'pending', 'cancelled'], { minLength: 1 }),
  }),
  pause_queue: recipe({ queue }),
  resume_queue: recipe({ queue }),
  set_queue: recipe({
    queue,
    soft: fc.constantFrom(2, 20),
    hard: fc.constantFrom(20, 30),
    recovery: fc.constantFrom(0, 1),
  }),
  expire_work: recipe(
    { items: several(fc.record({ which, work_id: workId, token })) },
    each('items', at(HELD_WORK)),
  ),
  end_claims: recipe(
    { items: several(fc.record({ which, work_id: workId, token })) },
    each('items', at(HELD_WORK)),
  ),
  activate_work: recipe(
    { items: several(fc.record({ which, work_id: workId })) },
    each('items', at(SCHEDULED_WORK)),
  ),
  register_node: recipe({ node_id: node, gpu_count: fc.constantFrom(0, 8) }),
  node_membership_event: recipe({
    events: several(
      fc.record({
        node_id: node,
        event: fc.constantFrom('join', 'alive', 'suspect', 'dead', 'left'),
        incarnation: fc.nat(2),
        source: fc.constantFrom('swim', 'http'),
      }),
    ),
  }),
  drain_node: recipe({ node_id: node }),
  undrain_node: recipe({ node_id: node }),
  unbench_node: recipe({ node_id: node }),
  update_bench: recipe({}),
  node_level_changed: recipe({ node_id: node, level: fc.constantFrom(...NODE_LEVELS) }),
  set_job: recipe({
    job_id: job,
    status: fc.oneof(
      { weight: 5, arbitrary: fc.constant('submitted') },
      { weight: 1, arbitrary: fc.constantFrom(...JOB_STATUSES) },
    ),
    total_completed: fc.nat(9),
    errors: fc.constantFrom([], ['boom']),
  }),
  delete_job: recipe({ job_id: job }),
  set_target_dcs: recipe({ job_id: job, target_dcs: fc.array(datacenter, { maxLength: 3 }) }),
  add_target_dc: recipe({ job_id: job, dc_id: datacenter }),
  set_callback: recipe({ which, job_id: job, callback_addr: fc.constant('10.0.0.9:80') }, byLeader),
  remove_callback: recipe({ job_id: job }),
  set_job_submission: recipe({ job_id: job, submission: json }),
  cleanup_old_jobs: recipe({ max_age_seconds: fc.constantFrom(0, 60, 86_400) }),
  set_dc_result: recipe({
    job_id: job,
    dc_id: datacenter,
    status: fc.constantFrom(...DC_STATUSES),
    total_completed: fc.nat(9),
  }),
  set_workflow_dc_result: recipe({
    job_id: job,
    dc_id: datacenter,
    workflow_id: fc.constantFrom('f1', 'f2'),
    result: json,
  }),
  gate_membership_event: recipe({
    events: several(
      fc.record({
        node_id: node,
        event: fc.constantFrom('join', 'alive', 'alive', 'suspect', 'dead', 'leave'),
        lease_seconds: leaseSeconds,
      }),
    ),
  }),
  expire_gates: recipe({ gates: several(fc.record({ gate_id: node })) }),
  expire_leases: recipe(
    { leases: several(fc.record({ which, job_id: job, dc_id: datacenter })) },
    each('leases', at(claimsOf('dc_lease', ['job_id', 'dc_id']))),
  ),
  set_fence_token: recipe({ job_id: job, fence_token: tokenOrNone }),
  assume_gate_leadership: recipe({ job_id: job, leader_id: node }),
  takeover_gate_leadership: recipe(
    { which, job_id: job, leader_id: node, seen_token: token },
    withSeenToken(claimsOf('gate_leader', ['job_id'])),
  ),
  release_gate_leadership: recipe(
    { which, job_id: job, token },
    at(claimsOf('gate_leader', ['job_id', 'token'])),
  ),
  process_leadership_claim: recipe(
    { which, job_id: job, claimer_id: node, fencing_token: token },
    at(CHANGED_JOBS),
  ),
  update_dc_manager: recipe(
    {
      which,
      job_id: job,
      dc_id: datacenter,
      manager_id: node,
      seen_token: fc.constantFrom(null, 7),
    },
    withSeenToken(claimsOf('dc_manager', ['job_id', 'dc_id'])),
  ),
  release_dc_managers: recipe({ job_id: job }),
  create_lease: recipe({
    job_id: job,
    dc_id: datacenter,
    lease_holder: node,
    lease_seconds: leaseSeconds,
  }),
  release_lease: recipe(
    { which, job_id: job, dc_id: datacenter, token },
    at(claimsOf('dc_lease', ['job_id', 'dc_id', 'token'])),
  ),
  create_job: recipe({ ...dcJob, confirmations: fc.constantFrom(0, 1, 2) }),
  track_remote_job: recipe(
    { ...dcJob, which, leader_id: node, seen_token: fc.constantFrom(null, 7) },
    withSeenToken(claimsOf('job_leader', ['job_id', 'dc_id'])),
  ),
  complete_job: recipe({ which, ...dcJob }, at(OPEN_JOBS)),
  register_workflow: recipe(
    { which, ...dcJob, workflow_id: workflow, workflow: json },
    at(OPEN_JOBS),
  ),
  register_sub_workflow: recipe({ which, ...part }, at(LIVE_WORKFLOWS)),
  update_workflow_progress: recipe(
    { which, ...part, progress: json, sequence: fc.integer({ min: 1, max: 9 }) },
    at(LIVE_PARTS),
  ),
  record_sub_workflow_result: recipe({ which, ...part, result: json }, at(LIVE_PARTS)),
  mark_workflow_completed: recipe(
    { which, ...dcJob, workflow_id: workflow },
    at(workflowsIn('assigned', 'running')),
  ),
  mark_workflow_failed: recipe(
    { which, ...dcJob, workflow_id: workflow, error: text },
    at(LIVE_WORKFLOWS),
  ),
  mark_aggregation_failed: recipe(
    { which, ...dcJob, workflow_id: workflow, error: text },
    at(workflowsIn('completed')),
  ),
  update_workflow_status: recipe(
    { which, ...dcJob, workflow_id: workflow, status: fc.constantFrom(...WORKFLOW_STATUSES) },
    at(LIVE_WORKFLOWS),
  ),
  update_job_status: recipe(
    { which, ...dcJob, status: fc.constantFrom('running', 'completing') },
    at(OPEN_JOBS),
  ),
  update_context: recipe({ which, ...dcJob, context_updates: json }, at(OPEN_JOBS)),
  assume_job_leadership: recipe({ which, ...dcJob, leader_id: node }, at(OPEN_JOBS)),
  takeover_job_leadership: recipe(
    { which, ...dcJob, leader_id: node, seen_token: token },
    withSeenToken(claimsOf('job_leader', ['job_id', 'dc_id'])),
  ),
  release_job_leadership: recipe(
    { which, ...dcJob, token },
    at(claimsOf('job_leader', ['job_id', 'dc_id', 'token'])),
  ),
  initiate_cancellation: recipe({ which, ...dcJob }, at(OPEN_JOBS)),
  complete_cancellation: recipe({ which, ...dcJob }, at(CANCELLING_JOBS)),
  provision_confirmed: recipe({ which, ...dcJob, confirming_node_id: node }, at(UNCONFIRMED_JOBS)),
  flush_stats_window: recipe({
    node_id: node,
    boot: fc.constantFrom('b1', 'b2'),
    sequence: fc.integer({ min: 1, max: 5 }),
    at: fc.nat(90_000),
    duration_ms: fc.constant(5_000),
    windows: several(
      fc.record({
        job_id: job,
        count: fc.integer({ min: 1, max: 9 }),
        sum: fc.constantFrom(0.5, 7),
        min: fc.constantFrom(-1, 0.1),
        max: fc.constantFrom(2, 1e9),
        values: fc.constantFrom([], [{ value: 1.02, count: 3 }]),
      }),
    ).map((windows) => [...new Map(windows.map((it) => [it['job_id'], it])).values()]),
  }),
  settle_dependents: recipe(
    { items: several(fc.record({ which, work_id: workId })) },
    each('items', at(UNMEETABLE_WORK)),
  ),
  ...EVENT_RECIPES,
};

/** The relative frequency of each command type. Default: 1. */
const WEIGHTS: Readonly<Record<string, number>> = {
  add_work: 6,
  add_work_batch: 4,
  claim_work: 8,
  acquire_lock: 4,
  join_lock_line: 4,
  assign_job: 2,
  place_job: 2,
  resume_queue: 3,
  undrain_node: 3,
  start_job: 2,
  activate_work: 2,
  create_group: 2,
  found_group: 3,
  job_sealed: 3,
  delete_sealed_log: 2,
  set_job: 8,
  update_dc_manager: 4,
  release_dc_managers: 2,
  create_job: 4,
  register_workflow: 6,
  register_sub_workflow: 6,
  mark_workflow_completed: 4,
  mark_aggregation_failed: 4,
  update_workflow_status: 3,
  assume_gate_leadership: 3,
  release_gate_leadership: 2,
  start_work: 2,
  register_node: 2,
  // Many commands need a later rules version.
  raise_rules_version: 5,
  ...EVENT_WEIGHTS,
};

export interface Intent {
  readonly type: string;
  readonly data: Data;
}

export const anyIntent: fc.Arbitrary<Intent> = fc.oneof(
  ...Object.entries(RECIPES).map(([type, { data }]) => ({
    weight: WEIGHTS[type] ?? 1,
    arbitrary: data.map((generated) => ({ type, data: generated })),
  })),
);

/** Returns the command data for an intent: aimed at the current state, and parsed by the command's schema. */
export function proposed(machine: StateMachine, { type, data }: Intent): Data {
  const recipeOfType = RECIPES[type];
  const rule = machine.command(type);
  if (recipeOfType === undefined || rule === undefined) return data;
  return rule.schema.parse(recipeOfType.aim(machine, data));
}
