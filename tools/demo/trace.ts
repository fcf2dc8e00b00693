/**
 * A cluster trace as two CSV files with the columns of the public 2023 GPU trace:
 *
 * ```
 * nodes  sn,cpu_milli,memory_mib,gpu,model
 * tasks  name,cpu_milli,memory_mib,num_gpu,gpu_milli,gpu_spec,qos,pod_phase,creation_time,deletion_time,scheduled_time
 * ```
 *
 * `gpu_milli` is what one GPU gives to the task (1000: all of it), `gpu_spec` the models it accepts,
 * separated by `|` (empty: any). Times are seconds from the start of the trace.
 */
import { distinct, type Row, rowsOf, TraceError } from './csv.ts';

export const QOS = ['LS', 'Guaranteed', 'Burstable', 'BE'] as const;
export type Qos = (typeof QOS)[number];

export const PHASES = ['Running', 'Succeeded', 'Failed', 'Pending'] as const;
export type Phase = (typeof PHASES)[number];

export interface FleetNode {
  readonly name: string;
  readonly cpuMilli: number;
  readonly memoryMib: number;
  readonly gpus: number;
  readonly model: string;
}

export interface Task {
  readonly name: string;
  readonly cpuMilli: number;
  readonly memoryMib: number;
  readonly gpus: number;
  readonly gpuMilli: number;
  readonly gpuModels: readonly string[];
  readonly qos: Qos;
  readonly phase: Phase;
  readonly createdAt: number;
  /** How long it ran, seconds. */
  readonly ran: number;
}

const NODE_COLUMNS = ['sn', 'cpu_milli', 'memory_mib', 'gpu', 'model'];
const TASK_COLUMNS = [
  'name',
  'cpu_milli',
  'memory_mib',
  'num_gpu',
  'gpu_milli',
  'gpu_spec',
  'qos',
  'pod_phase',
  'creation_time',
  'deletion_time',
  'scheduled_time',
];

/** The service's limit for one item. */
const GPUS_MAX = 1024;

function nodeOf(row: Row): FleetNode {
  return {
    name: row.name('sn'),
    cpuMilli: row.integer('cpu_milli'),
    memoryMib: row.integer('memory_mib'),
    gpus: row.integer('gpu', GPUS_MAX),
    model: modelOf(row),
  };
}

/** Rejects an empty model on a GPU node (a totals row) and a numeric one (cells shifted by an unquoted `96,000`). */
function modelOf(row: Row): string {
  const model = row.text('model');
  if (/[^\x20-\x7e]/.test(model))
    throw new TraceError(`${row.place}: model is ${JSON.stringify(model)}; write it in ASCII`);
  if (/^\d{1,2}$/.test(model) || (model === '' && row.integer('gpu') > 0))
    throw new TraceError(
      `${row.place}: gpu is ${row.text('gpu')}, but model is "${model}"; name the GPU model, and remove sums and separators inside numbers`,
    );
  return model;
}

function taskOf(row: Row): Task {
  const createdAt = row.integer('creation_time');
  const startedAt = row.text('scheduled_time') === '' ? createdAt : row.integer('scheduled_time');
  return {
    name: row.name('name'),
    cpuMilli: row.integer('cpu_milli'),
    memoryMib: row.integer('memory_mib'),
    gpus: row.integer('num_gpu', GPUS_MAX),
    gpuMilli: row.integer('gpu_milli', 1000),
    gpuModels: row
      .text('gpu_spec')
      .split(/\s*[|,;]\s*/)
      .filter(Boolean),
    qos: row.oneOf('qos', QOS),
    phase: row.oneOf('pod_phase', PHASES),
    createdAt,
    ran: Math.max(0, row.integer('deletion_time') - startedAt),
  };
}

export async function readNodes(file: string): Promise<FleetNode[]> {
  return distinct('sn', await rowsOf(file, NODE_COLUMNS)).map(nodeOf);
}

/** The tasks in the order of their creation. */
export async function readTasks(file: string): Promise<Task[]> {
  const rows = distinct('name', await rowsOf(file, TASK_COLUMNS));
  return rows.map(taskOf).sort((a, b) => a.createdAt - b.createdAt);
}
