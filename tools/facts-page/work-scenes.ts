/** The scenes of items, queues, machines, assignments and training. */
import { NODES_MAX } from '../../src/projections/nodes/node-table.ts';
import type { Scene } from './scene.ts';

const GPU = { gpu_model: 'H100', gpu_count: 8, cpu_milli: 64_000, memory_mib: 512_000 };

function claim(scene: Scene, work_id: string, node_id = 'gpu-7'): object {
  return { work_id, token: scene.do('claim_work', { node_id, work_id }) };
}

function registerWorkers(scene: Scene): void {
  for (const node_id of ['gpu-7', 'gpu-8'])
    scene.do('register_node', { node_id, ...GPU, worker: {} });
}

function items(scene: Scene): void {
  scene.do('add_work', { work_id: 'train-17', queue: 'train', max_attempts: 2 });
  scene.do('add_work', {
    work_id: 'eval-17',
    depends_on: ['train-17'],
    on_dependency_failure: 'fail',
  });
  const held = claim(scene, 'train-17');
  scene.do('start_work', held);
  scene.wait(20);
  scene.do('extend_work', { items: [held] });
  scene.do('fail_work', { ...held, error: 'out of memory', retryable: false });
  scene.wait(1);
  scene.do('retry_work', { work_id: 'train-17' });
  scene.do('release_work', claim(scene, 'train-17'));
  claim(scene, 'train-17');
  scene.wait(3600);
  scene.do('complete_work', { ...claim(scene, 'train-17'), result: { loss: 0.12 } });
  scene.do('add_work', { work_id: 'train-18', not_before: scene.now + 1000 });
  scene.wait(1);
  const cancelled = claim(scene, 'train-18');
  scene.do('cancel_work', { work_id: 'train-18', reason: 'no longer needed' });
  scene.do('release_work', cancelled);
  scene.do('purge_work', { queue: 'train' });
}

function queues(scene: Scene): void {
  scene.do('set_queue', { queue: 'train', soft: 2, hard: 10, recovery: 1 });
  for (const work_id of ['a', 'b', 'c']) scene.do('add_work', { work_id, queue: 'train' });
  scene.do('pause_queue', { queue: 'train' });
  scene.do('resume_queue', { queue: 'train' });
}

function reservations(scene: Scene): void {
  registerWorkers(scene);
  const filter = { gpu: { model: 'H100', count: 2 } };
  scene.do('add_work', { work_id: 'small', priority: 10, requires: { min_gpus: 1 } });
  for (const priority of [70, 90]) {
    scene.do('add_work', { work_id: `train-${priority}`, priority, requires: { min_gpus: 8 } });
    scene.do('claim_work', { node_id: 'gpu-7', filter });
  }
}

function failingMachine(scene: Scene): void {
  registerWorkers(scene);
  const ids = [1, 2, 3, 4, 5].map((number) => `train-${number}`);
  const addAndFail = (work_id: string): void => {
    scene.do('add_work', { work_id });
    scene.do('fail_work', { ...claim(scene, work_id), error: 'CUDA error', delay_seconds: 0 });
    scene.wait(30);
  };
  ids.forEach(addAndFail);
  scene.wait(600);
  for (const work_id of ids) scene.do('complete_work', claim(scene, work_id, 'gpu-8'));
  scene.wait(0);
  scene.do('unbench_node', { node_id: 'gpu-7' });
}

function machines(scene: Scene): void {
  const node_id = 'gpu-7';
  registerWorkers(scene);
  scene.do('set_gpu_power', { model: 'H100', power_milli: 1000 });
  scene.do('drain_node', { node_id });
  scene.do('undrain_node', { node_id });
  scene.do('node_level_changed', { node_id, level: 'overloaded' });
  scene.do('node_membership_event', { events: [{ node_id, event: 'dead', source: 'swim' }] });
  for (let number = 1; number < NODES_MAX; number++)
    scene.do('register_node', { node_id: `cpu-${number}` });
}

function assignments(scene: Scene): void {
  const job = { job_id: 'job-3', job_type: 'selfplay', config: { games: 100 } };
  const token = scene.do('assign_job', { ...job, node_id: 'gpu-7' });
  scene.do('start_job', { job_id: 'job-3', token });
  const next = scene.do('reassign_job', { job_id: 'job-3', token, node_id: 'gpu-8' });
  scene.do('complete_job_assignment', { job_id: 'job-3', token: next, result: { games: 100 } });
  const candidates = [{ node_id: 'gpu-7', gpu_power: 1000, capacity_free: 500, load: 100 }];
  const placed = scene.do('place_job', { ...job, job_id: 'job-4', candidates });
  scene.do('fail_job_assignment', { job_id: 'job-4', token: placed, error: 'out of memory' });
}

function training(scene: Scene): void {
  const config = 'square8_2p';
  scene.do('set_training_thresholds', {
    min_games: 1000,
    interval_ms: 60_000,
    stale_ms: 600_000,
    min_elo_gain: 10,
    max_stagnant_runs: 3,
  });
  scene.do('configure_training', { config, queue: 'train' });
  scene.do('report_training', { config, games: 1500, elo: 1620 });
  scene.wait(60);
  scene.do('resume_training', { config });
  scene.do('delete_training', { config });
}

export const WORK_SCENES = [
  items,
  queues,
  reservations,
  failingMachine,
  machines,
  assignments,
  training,
];
