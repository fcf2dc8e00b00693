/** Explains why none of the known machines can ever take an item, and suggests names that may have been meant. */
import { formatNames, formatNumber } from '../../base/format.ts';
import { findNearestIgnoringCase } from '../../base/nearest.ts';
import { acceptedGpuKeys } from '../placement/gpu-power.ts';
import { type Amounts, demandOfRow } from '../work-queue/items/shape.ts';
import type { WorkRow } from '../work-queue/items/work-table.ts';
import type { WaitReason } from './explanation.ts';
import type { JudgedMachine, MISFITS, Worker } from './machine-verdicts.ts';

type Words = Pick<WaitReason, 'detail' | 'remedy' | 'suggestion'>;
type Machines = readonly JudgedMachine[];

/** The maximum number of names that are compared with a misspelled one. */
const COMPARED_MAX = 2000;

function distinct(names: readonly string[]): readonly string[] {
  return [...new Set(names)];
}

/** Adds the known name that is nearest to one of the wanted names, ignoring case. */
function withSuggestion(words: Words, wanted: readonly string[], known: readonly string[]): Words {
  const names = distinct(known).slice(0, COMPARED_MAX);
  const [suggestion] = wanted
    .slice(0, 3)
    .flatMap((name) => findNearestIgnoringCase(name, names) ?? [])
    .filter((name) => !wanted.includes(name));
  if (suggestion === undefined) return words;
  return { ...words, detail: `${words.detail} (did you mean ${suggestion}?)`, suggestion };
}

/** @param workers the workers of all queues, without those that are gone */
export function noWorkerReason({ queue }: WorkRow, workers: readonly Worker[]): WaitReason {
  const words = {
    detail: `no worker is known to claim from the queue ${queue}`,
    remedy: `start one with \`quorate worker --queue ${queue} -- COMMAND\`, or add the item to a queue that has workers`,
  };
  return {
    code: 'no-worker',
    ...withSuggestion(
      words,
      [queue],
      workers.flatMap(({ filter }) => filter.queues),
    ),
  };
}

/** Returns the names of a machine's GPU that an item can ask for, such as `H100` for `NVIDIA H100 80GB HBM3`. */
function gpuNamesOf({ filter: { gpu }, whole }: JudgedMachine): readonly string[] {
  if (gpu === null) return [];
  const words = gpu.model.split(/[ _-]+/).filter((word) => /\d/.test(word));
  return [...words, gpu.model].filter((name) =>
    acceptedGpuKeys(name).some((key) => whole.gpu_names.has(key)),
  );
}

function gpuModelsOf(machines: Machines): string {
  return formatNames(distinct(machines.map(({ filter }) => filter.gpu?.model ?? 'no GPU')));
}

function largest(machines: Machines, amountOf: (machine: JudgedMachine) => number): number {
  return machines.reduce((most, machine) => Math.max(most, amountOf(machine)), 0);
}

const RESOURCES: readonly (readonly [
  amountOf: (amounts: Amounts) => number,
  format: (amount: number) => string,
])[] = [
  [({ gpus, gpu_share_milli }) => gpus + gpu_share_milli / 1000, (gpus) => counted(gpus, 'GPU')],
  [({ cpu_milli }) => cpu_milli / 1000, (cpus) => counted(cpus, 'CPU')],
  [({ memory_mib }) => memory_mib, (mib) => `${formatNumber(mib)} MiB of memory`],
];

function counted(amount: number, unit: string): string {
  return `${amount} ${unit}${amount === 1 ? '' : 's'}`;
}

function describeSize(row: WorkRow, machines: Machines): string {
  const demand = demandOfRow(row);
  const needs = RESOURCES.map(([amountOf, format]) => ({
    format,
    needed: amountOf(demand),
    most: largest(machines, ({ whole }) => amountOf(whole.free)),
  })).filter(({ needed }) => needed > 0);
  const beyond = needs.filter(({ needed, most }) => needed > most);
  const list = (some: typeof needs, amount: 'needed' | 'most'): string =>
    formatNames(some.map((need) => need.format(need[amount])));
  return beyond.length === 0
    ? `it needs ${list(needs, 'needed')}, and no machine that otherwise fits has all of that`
    : `it needs ${list(beyond, 'needed')}, but no machine that otherwise fits has more than ${list(beyond, 'most')}`;
}

function namesOf(machines: Machines): string {
  return formatNames(machines.map(({ node_id }) => node_id));
}

const ADD_AGAIN = 'or cancel the item and add it with';

/** The words for each verdict. `machines` are those with that verdict. */
export const MISFIT_WORDS: Readonly<
  Record<(typeof MISFITS)[number], (row: WorkRow, machines: Machines) => Words>
> = {
  'target-node': ({ target_node, queue }, machines) =>
    withSuggestion(
      {
        detail: `only ${target_node} may run it, and no worker of that name is known on the queue ${queue}`,
        remedy: `start a worker with \`--as ${target_node} --queue ${queue}\`, ${ADD_AGAIN} another --on-node`,
      },
      [String(target_node)],
      machines.map(({ node_id }) => node_id),
    ),
  'excluded-node': ({ work_id }, machines) => ({
    detail: `it must not run on ${namesOf(machines)}`,
    remedy: `start a worker on another machine, or cancel the item and run \`quorate work retry ${work_id} --not-on NAMES\``,
  }),
  'work-type': ({ work_type }, machines) =>
    withSuggestion(
      {
        detail: `its type ${work_type} is not accepted by ${namesOf(machines)}`,
        remedy: `start a worker with \`--type ${work_type}\`, ${ADD_AGAIN} another --type`,
      },
      [work_type],
      machines.flatMap(({ filter }) => filter.work_types ?? []),
    ),
  capabilities: ({ requires: { capabilities } }, machines) => {
    const known = distinct(machines.flatMap(({ filter }) => filter.capabilities));
    const unknown = capabilities.filter((name) => !known.includes(name));
    const detail =
      unknown.length === 0
        ? `it needs the capabilities ${formatNames(capabilities)}, which are not all on one of ${namesOf(machines)}`
        : `it needs the capability ${formatNames(unknown)}, which is missing on ${namesOf(machines)}`;
    const remedy = `start a worker with \`--capabilities ${capabilities.join(',')}\`, ${ADD_AGAIN} others`;
    return withSuggestion({ detail, remedy }, unknown, known);
  },
  'gpu-model': ({ requires: { gpu_models } }, machines) =>
    withSuggestion(
      {
        detail: `it needs the GPU ${gpu_models.slice(0, 5).join(' or ')}, but the machines that otherwise fit have ${gpuModelsOf(machines)}`,
        remedy: `start a worker on a machine with that GPU, ${ADD_AGAIN} another --gpu`,
      },
      gpu_models,
      machines.flatMap(gpuNamesOf),
    ),
  'gpu-power': ({ requires }, machines) => ({
    detail: `it needs a GPU power of ${requires.min_gpu_power_milli / 1000}, but the machines that otherwise fit have at most ${largest(machines, ({ whole }) => whole.gpu_power_milli) / 1000} (${gpuModelsOf(machines)})`,
    remedy:
      'start a worker with a stronger GPU, or correct the power of a model with the command `set_gpu_power`',
  }),
  'too-large': (row, machines) => ({
    detail: describeSize(row, machines),
    remedy: `start a worker that offers enough with --gpu, --cpus and --memory, ${ADD_AGAIN} smaller needs`,
  }),
};
