/** The scenes of jobs, gates and groups. */
import { GATES_MAX } from '../../src/projections/jobs/gate-table.ts';
import type { Scene } from './scene.ts';

const JOB = { job_id: 'job-3' };
const PART = { ...JOB, dc_id: 'east' };
const WORKFLOW = { ...PART, workflow_id: 'login' };

function jobs(scene: Scene): void {
  scene.do('set_job', JOB);
  scene.do('set_target_dcs', { ...JOB, target_dcs: ['east'] });
  scene.do('set_job_submission', { ...JOB, submission: { users: 1000 } });
  scene.do('set_callback', { ...JOB, callback_addr: '10.0.0.9:8000' });
  scene.do('update_dc_manager', {
    ...PART,
    manager_id: 'manager-1',
    manager_addr: '10.0.1.5:9000',
  });
  scene.do('release_dc_managers', JOB);
  scene.do('set_fence_token', JOB);
  scene.do('set_workflow_dc_result', { ...WORKFLOW, result: { requests: 1000 } });
  scene.do('set_dc_result', { ...PART, status: 'completed', total_completed: 1000 });
  scene.do('delete_job', JOB);
  scene.do('flush_stats_window', {
    node_id: 'node-1',
    boot: 'b1',
    sequence: 1,
    at: scene.now,
    duration_ms: 5000,
    windows: [{ ...JOB, count: 2, sum: 30, min: 10, max: 20, values: [] }],
  });
}

function gates(scene: Scene): void {
  const report = (node_id: string, event: string): number =>
    scene.do('gate_membership_event', { events: [{ node_id, event, lease_seconds: 30 }] });
  report('gate-1', 'join');
  scene.do('set_job', JOB);
  scene.do('create_lease', { ...PART, lease_holder: 'gate-2', lease_seconds: 10 });
  scene.wait(10);
  report('gate-1', 'suspect');
  scene.wait(30);
  for (let number = 1; number <= GATES_MAX; number++) report(`gate-${number + 1}`, 'join');
}

function datacenterJobs(scene: Scene): void {
  const worker = { ...WORKFLOW, worker_id: 'worker-2' };
  scene.do('create_job', { ...PART, confirmations: 1 });
  scene.do('provision_confirmed', { ...PART, confirming_node_id: 'manager-2' });
  scene.do('register_workflow', WORKFLOW);
  scene.do('register_sub_workflow', worker);
  scene.do('update_workflow_progress', { ...worker, progress: { requests: 400 }, sequence: 1 });
  scene.do('update_context', { ...PART, context_updates: { phase: 'warm' } });
  scene.do('record_sub_workflow_result', { ...worker, result: { requests: 1000 } });
  scene.do('complete_job', PART);
  scene.do('track_remote_job', { job_id: 'job-4', dc_id: 'east', leader_id: 'manager-2' });
  scene.wait(1);
  scene.do('cleanup_old_jobs', { max_age_seconds: 0 });
}

function groups(scene: Scene): void {
  const found = (group: string, kind: string) => {
    const incarnation = scene.do('create_group', { id: group, kind });
    const members = [{ id: 'node-1', store: 'store-1', addresses: ['10.0.0.1:4321'] }];
    scene.do('found_group', { group, incarnation, members });
    return { group, incarnation };
  };
  const job = found('job/job-3', 'job');
  const { group } = found('gate/gate-1', 'gate');
  const summary = { ...job, index: 9, jobs: [{ status: 'running', count: 1 }], dc_jobs: [] };
  scene.do('summarize_groups', { summaries: [summary] });
  const noted = { ...JOB, status: 'running', created_at: scene.now, ended_at: null };
  scene.do('note_gate_jobs', { jobs: [{ group, ...noted, changed_index: 4 }] });
  scene.do('set_job', JOB);
  scene.do('set_job', { ...JOB, status: 'cancelled' });
  const kept = { term: 1, retention_ms: 86_400_000 };
  scene.do('job_sealed', { ...job, index: 12, root: '5e'.repeat(32), kept });
  scene.do('delete_sealed_log', { id: job.group, incarnation: job.incarnation });
  scene.do('destroy_group', { id: group });
}

/** Runs in a group other than `main`. */
export function insideGroup(scene: Scene): void {
  const change = { node_id: 'manager-1', event: 'dead', at: scene.now, token: 42 };
  scene.do('record_fleet_changes', { events: [change] });
  scene.do('seal');
}

export const JOB_SCENES = [jobs, gates, datacenterJobs, groups];
