/** Jobs inside a datacenter: workflows, counters, context, provisioning and cancellation. */
import { describe, expect, test } from 'vitest';
import { type DcJobView, dcJobView } from '../../../src/projections/dc-jobs/dc-job-queries.ts';
import {
  LEGAL_DC_JOB_COMMANDS,
  DC_JOB_COMMANDS,
  type DcJobCommand,
  WORKFLOW_TRANSITIONS,
  LEGAL_WORKFLOW_COMMANDS,
  WORKFLOW_COMMANDS,
  WORKFLOW_STATUSES,
  type WorkflowCommand,
  type WorkflowStatus,
} from '../../../src/projections/dc-jobs/dc-job-states.ts';
import {
  DC_JOBS,
  SUB_WORKFLOWS,
  WORKFLOWS,
  WORKFLOWS_MAX,
} from '../../../src/projections/dc-jobs/dc-job-table.ts';
import { JOB_STATUSES, type JobStatus } from '../../../src/projections/jobs/job-states.ts';
import { World } from '../../support/projections/world.ts';

const DAY_MS = 24 * 60 * 60 * 1000;
const JOB = { job_id: 'j' };
const FLOW = { ...JOB, workflow_id: 'w' };
const PART = { ...FLOW, worker_id: 'x' };

class Manager extends World {
  constructor(job: object = {}) {
    super();
    this.raiseRules();
    this.do('create_job', { ...JOB, ...job });
  }

  get job(): DcJobView {
    const view = dcJobView(this.tables, this.moment, { job_id: 'j', dc_id: 'local' });
    if (view === undefined) throw new Error('there is no job');
    return view;
  }

  status(workflow_id = 'w'): WorkflowStatus | undefined {
    return this.tables.of(WORKFLOWS).get(`j/local/${workflow_id}`)?.status;
  }

  /** A workflow with a part on worker x. */
  assigned(): this {
    this.do('register_workflow', FLOW);
    this.do('register_sub_workflow', PART);
    return this;
  }
}

describe('a workflow', () => {
  test('moves from its registration to its end, and is counted', () => {
    const manager = new Manager().assigned();
    expect(manager.status()).toBe('assigned');
    manager.do('update_workflow_progress', { ...PART, progress: { done: 1 }, sequence: 1 });
    expect(manager.status()).toBe('running');
    manager.do('register_sub_workflow', { ...PART, worker_id: 'y' });
    const record = (worker_id: string): unknown =>
      manager.do('record_sub_workflow_result', { ...PART, worker_id, result: { n: 1 } }).results[0];
    expect(record('x')).toEqual({ recorded: true, parent_complete: false });
    expect(record('x')).toEqual({ recorded: false, parent_complete: false });
    expect(record('y')).toEqual({ recorded: true, parent_complete: true });
    manager.do('mark_workflow_completed', FLOW);
    expect(manager.job).toMatchObject({ workflows_total: 1, workflows_completed: 1 });
  });

  test('fails once, however often that is said, and a retry is not counted again', () => {
    const manager = new Manager().assigned();
    manager.do('mark_workflow_failed', { ...FLOW, error: 'boom' });
    expect(manager.refused('mark_workflow_failed', { ...FLOW, error: 'boom' })).toMatchObject({
      code: 'illegal-transition',
      about: { state: 'failed', command: 'mark_workflow_failed' },
    });
    manager.do('update_workflow_status', { ...FLOW, status: 'running' });
    manager.do('mark_workflow_completed', FLOW);
    expect(manager.job).toMatchObject({ workflows_completed: 0, workflows_failed: 1 });
  });

  test('passes over progress that is older than the newest', () => {
    const manager = new Manager().assigned();
    const progress = (sequence: number): object => ({ ...PART, progress: { sequence }, sequence });
    manager.do('update_workflow_progress', progress(2));
    expect(manager.do('update_workflow_progress', progress(1)).facts).toEqual([]);
    expect(manager.do('update_workflow_progress', progress(2)).facts).toEqual([]);
    expect(manager.tables.of(SUB_WORKFLOWS).get('j/local/w/x')?.progress).toEqual({ sequence: 2 });
  });

  test('I8: has at most so many others beside it', () => {
    const manager = new Manager();
    for (let flow = 0; flow < WORKFLOWS_MAX; flow++)
      manager.do('register_workflow', { ...JOB, workflow_id: `w${flow}` });
    const late = manager.refused('register_workflow', { ...JOB, workflow_id: 'late' });
    expect(late).toEqual({ code: 'backpressure', about: { limit: WORKFLOWS_MAX } });
  });
});

describe('a cancellation', () => {
  test('cancels what nobody runs, waits for the rest, and then cancels what has not reported', () => {
    const manager = new Manager().assigned();
    manager.do('register_workflow', { ...JOB, workflow_id: 'idle' });
    expect(manager.do('initiate_cancellation', JOB).results).toEqual([
      { pending_workflows: ['w'] },
    ]);
    expect([manager.job.status, manager.status('idle')]).toEqual(['cancelling', 'cancelled']);
    expect(manager.refused('register_workflow', { ...JOB, workflow_id: 'new' }).code).toBe(
      'illegal-transition',
    );
    manager.do('complete_cancellation', JOB);
    expect(manager.job).toMatchObject({ status: 'cancelled', workflows_cancelled: 2 });
  });

  test('is not undone by messages that come late', () => {
    const manager = new Manager().assigned();
    manager.do('initiate_cancellation', JOB);
    manager.do('mark_workflow_failed', { ...FLOW, error: 'stopped' });
    const again = { ...FLOW, status: 'running' };
    expect(manager.refused('update_workflow_status', again).code).toBe('illegal-transition');
    manager.do('complete_cancellation', JOB);
    for (const [type, data] of [
      ['update_workflow_progress', { ...PART, progress: {}, sequence: 9 }],
      ['record_sub_workflow_result', { ...PART, result: {} }],
      ['mark_workflow_completed', FLOW],
      ['update_job_status', { ...JOB, status: 'running' }],
    ] as const)
      expect(manager.refused(type, data), type).toMatchObject({
        code: 'illegal-transition',
        about: { state: 'cancelled', command: type },
      });
    expect(manager.job.status).toBe('cancelled');
  });
});

describe('the leader of a job in a datacenter', () => {
  test('is the manager that the entry names; its commands are refused once another leads', () => {
    const manager = new Manager();
    manager.do('assume_job_leadership', { ...JOB, leader_id: 'm1' });
    const { token } = manager.job.leader!;
    manager.do('register_workflow', { ...FLOW, token });
    manager.do('takeover_job_leadership', { ...JOB, leader_id: 'm2', seen_token: token });
    expect(manager.refused('complete_job', { ...JOB, token })).toMatchObject({
      code: 'stale-token',
      about: { holder: 'm2' },
    });
    manager.do('release_job_leadership', { ...JOB, token: manager.job.leader!.token });
    expect(manager.job.leader).toBeNull();
  });

  test('may be known before the job is', () => {
    const manager = new Manager();
    manager.do('track_remote_job', { job_id: 'far', dc_id: 'west', leader_id: 'm9' });
    const far = dcJobView(manager.tables, manager.moment, { job_id: 'far', dc_id: 'west' });
    expect(far).toMatchObject({ submission: null, leader: { leader_id: 'm9' } });
  });
});

test('a job is dispatched by the last confirmation it asked for; one node counts once', () => {
  const manager = new Manager({ confirmations: 2 });
  const confirm = (node: string): JobStatus => {
    manager.do('provision_confirmed', { ...JOB, confirming_node_id: node });
    return manager.job.status;
  };
  expect(['n1', 'n1', 'n2', 'n3'].map(confirm)).toEqual([
    'queued',
    'queued',
    'dispatching',
    'dispatching',
  ]);
});

test('the context is merged by key, and its version rises', () => {
  const manager = new Manager();
  const update = (context_updates: object): unknown =>
    manager.do('update_context', { ...JOB, context_updates }).results[0];
  expect(update({ a: 1, b: 2 })).toEqual({ layer_version: 1 });
  expect(update({ b: null, c: 3 })).toEqual({ layer_version: 2 });
  expect(manager.job).toMatchObject({ context: { a: 1, c: 3 }, layer_version: 2 });
  update({ half: 'x'.repeat(40_000) });
  const tooMuch = { ...JOB, context_updates: { other: 'x'.repeat(40_000) } };
  expect(manager.refused('update_context', tooMuch).code).toBe('conflict');
});

test('a job that is over is forgotten after a day, with its workflows', () => {
  const manager = new Manager().assigned();
  manager.do('complete_job', JOB);
  expect(manager.pass(DAY_MS - 1).duties()).toEqual([]);
  expect(manager.pass(1).duties()).toEqual(['cleanup_old_jobs']);
  const sizes = [DC_JOBS, WORKFLOWS, SUB_WORKFLOWS].map(
    (table) => manager.tables.of<never>(table as never).size,
  );
  expect(sizes).toEqual([0, 0, 0]);
});

/** Fields with which a command would be applied if all states allowed it. */
const FIELDS: Readonly<Record<DcJobCommand, object>> = {
  create_job: JOB,
  track_remote_job: { ...JOB, leader_id: 'm' },
  complete_job: JOB,
  register_workflow: FLOW,
  register_sub_workflow: PART,
  update_workflow_progress: { ...PART, progress: {}, sequence: 5 },
  record_sub_workflow_result: { ...PART, result: {} },
  mark_workflow_completed: FLOW,
  mark_workflow_failed: { ...FLOW, error: 'e' },
  mark_aggregation_failed: { ...FLOW, error: 'e' },
  update_workflow_status: { ...FLOW, status: 'failed' },
  update_job_status: { ...JOB, status: 'completed' },
  update_context: { ...JOB, context_updates: { a: 1 } },
  assume_job_leadership: { ...JOB, leader_id: 'm' },
  takeover_job_leadership: { ...JOB, leader_id: 'm' },
  release_job_leadership: JOB,
  initiate_cancellation: JOB,
  complete_cancellation: JOB,
  provision_confirmed: { ...JOB, confirming_node_id: 'n' },
};

function fieldsOf(manager: Manager, command: DcJobCommand): object {
  const token = manager.tables.of(DC_JOBS).size === 0 ? 0 : (manager.job.leader?.token ?? 0);
  if (command === 'takeover_job_leadership') return { ...FIELDS[command], seen_token: token };
  return command === 'release_job_leadership' ? { ...JOB, token } : FIELDS[command];
}

/** A job in a state, with a workflow that runs and a leader. */
function jobIn(state: JobStatus): Manager {
  const manager = new Manager().assigned();
  manager.do('assume_job_leadership', { ...JOB, leader_id: 'm' });
  if (state === 'submitted') return manager;
  if (!state.startsWith('cancel')) manager.do('update_job_status', { ...JOB, status: state });
  else manager.do('initiate_cancellation', JOB);
  if (state === 'cancelled') manager.do('complete_cancellation', JOB);
  return manager;
}

// A new job is queued: `submitted` is a state of gates only, and has the same cells.
describe.each(JOB_STATUSES.filter((status) => status !== 'submitted'))(
  'a job in a datacenter that is %s',
  (state) => {
    // What a workflow needs besides is tried below.
    const commands = DC_JOB_COMMANDS.filter((command) => command !== 'mark_aggregation_failed');
    test.each(commands)('meets %s as its cell says', (command) => {
      const manager = jobIn(state);
      const fields = fieldsOf(manager, command);
      if (LEGAL_DC_JOB_COMMANDS[state][command]) manager.do(command, fields);
      else
        expect(manager.refused(command, fields)).toMatchObject({
          code: 'illegal-transition',
          about: { state, command },
        });
    });
  },
);

/** The shortest way to each state of a workflow. */
const WAYS: Readonly<Record<WorkflowStatus, readonly WorkflowStatus[]>> = {
  pending: [],
  assigned: ['assigned'],
  running: ['assigned', 'running'],
  completed: ['assigned', 'completed'],
  failed: ['failed'],
  cancelled: ['cancelled'],
  aggregated: ['assigned', 'completed', 'aggregated'],
  aggregation_failed: ['assigned', 'completed', 'aggregation_failed'],
};

function workflowIn(state: WorkflowStatus): Manager {
  const manager = new Manager();
  manager.do('register_workflow', FLOW);
  for (const status of WAYS[state]) manager.do('update_workflow_status', { ...FLOW, status });
  return manager;
}

const MARKS: Readonly<Partial<Record<WorkflowCommand, WorkflowStatus>>> = {
  mark_workflow_completed: 'completed',
  mark_workflow_failed: 'failed',
  mark_aggregation_failed: 'aggregation_failed',
};

describe.each(WORKFLOW_STATUSES)('a workflow that is %s', (state) => {
  test.each(WORKFLOW_COMMANDS)('meets %s as its cell says', (command) => {
    const outcome = workflowIn(state).apply(command, FIELDS[command]);
    const isRefused = 'code' in outcome && outcome.code === 'illegal-transition';
    const isNext = command === 'update_workflow_status' && state !== 'failed';
    if (!LEGAL_WORKFLOW_COMMANDS[state][command]) expect(isRefused).toBe(true);
    else if (!isNext) expect(isRefused).toBe(false);
    const mark = MARKS[command];
    if (mark !== undefined)
      expect(LEGAL_WORKFLOW_COMMANDS[state][command]).toBe(
        WORKFLOW_TRANSITIONS[state].includes(mark),
      );
  });

  test('moves only where its states lead', () => {
    for (const status of WORKFLOW_STATUSES.filter((to) => to !== state)) {
      const outcome = workflowIn(state).apply('update_workflow_status', { ...FLOW, status });
      expect(outcome.kind, status).toBe(
        WORKFLOW_TRANSITIONS[state].includes(status) ? 'applied' : 'refused',
      );
    }
  });
});
