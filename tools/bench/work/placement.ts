/**
 * Plays a cluster trace through the real rules in simulated time, without and with reservations for big items:
 *
 *     npx tsx tools/bench/work/placement.ts NODES.csv TASKS.csv --machines 50 --load 0.9
 *
 * `tools/demo/trace.ts` describes the files. Each machine counts its resources as the client's worker does.
 */
import { Command } from 'commander';
import { Capacity } from '../../../src/client/worker/capacity.ts';
import { CLAIM_FILTER, type ClaimFilter } from '../../../src/projections/placement/claim-filter.ts';
import { type Claim, hasClaimableWork } from '../../../src/projections/work-queue/claim-work.ts';
import { RESERVATIONS } from '../../../src/projections/work-queue/scheduling/reservation-table.ts';
import { canClaim, claimerOf } from '../../../src/projections/work-queue/items/shape.ts';
import { QueueWorld } from '../../../test/support/projections/queue-world.ts';
import { DAWN } from '../../../test/support/projections/world.ts';
import { PRIORITIES } from '../../demo/feeder.ts';
import { type FleetNode, readNodes, readTasks, type Task } from '../../demo/trace.ts';
import { markdownTable } from '../../table.ts';

/** Longer tasks of the trace are services that run for weeks. They are cut to the longest lease. */
const RUN_SECONDS_MAX = 23 * 3600;
const SIZES = ['none', 'share', '1', '2', '4', '8'] as const;

interface Machine {
  readonly node: FleetNode;
  readonly capacity: Capacity;
  /** The filter for its free resources. */
  filter?: ClaimFilter | undefined;
}

interface Running {
  readonly claim: Claim;
  readonly endsAt: number;
  readonly machine: Machine;
  readonly giveBack: () => void;
}

/** Times are seconds since the first task arrived. */
class Simulation {
  readonly startedAt = new Map<string, number>();
  readonly #world = new QueueWorld();
  readonly #tasks: ReadonlyMap<string, Task>;
  /** In the order in which their claims wait. */
  readonly #machines: Set<Machine>;
  readonly #reserves: boolean;
  /** Sorted by end, latest first. */
  readonly #running: Running[] = [];
  #now = 0;

  constructor(nodes: readonly FleetNode[], tasks: readonly Task[], reserves: boolean) {
    this.#tasks = new Map(tasks.map((task) => [task.name, task]));
    this.#machines = new Set(nodes.map((node) => ({ node, capacity: capacityOf(node) })));
    this.#reserves = reserves;
    this.#world
      .raiseRules()
      .do('set_queue', { queue: 'default', soft: 900_000, hard: 1_000_000, recovery: 800_000 });
  }

  run(): this {
    for (const task of this.#tasks.values()) {
      this.#finishUntil(task.createdAt);
      this.#advance(task.createdAt);
      this.#world.add(task.name, itemOf(task));
      this.#offer(task.name);
    }
    this.#finishUntil(Infinity);
    return this;
  }

  #advance(to: number): void {
    this.#now = to;
    this.#world.now = DAWN + Math.round(to * 1000);
  }

  #finishUntil(time: number): void {
    while ((this.#running.at(-1)?.endsAt ?? Infinity) < time) {
      const { claim, endsAt, machine, giveBack } = this.#running.pop()!;
      this.#advance(endsAt);
      this.#world.do('complete_work', { work_id: claim.work_id, token: claim.token });
      giveBack();
      machine.filter = undefined;
      this.#claim(machine);
    }
  }

  /** Wakes the waiting claims that have room for a new item, in order, until one takes it. */
  #offer(work_id: string): void {
    const row = this.#world.row(work_id);
    const fitting = [...this.#machines].filter((machine) =>
      canClaim(claimerOf(this.#world.tables, machine.node.name, filterOf(machine)), row),
    );
    for (const machine of fitting) if (!this.startedAt.has(work_id)) this.#claim(machine);
  }

  /** A machine that loses its reservation through this claim claims next. */
  #claim(machine: Machine): void {
    const waiting = this.#waitingMachines();
    if (!this.#propose(machine)) return;
    const left = new Set(this.#waitingMachines());
    const freed = [...this.#machines].filter(
      ({ node }) => waiting.includes(node.name) && !left.has(node.name),
    );
    for (const other of freed) this.#claim(other);
  }

  #waitingMachines(): readonly string[] {
    return [...this.#world.tables.of(RESERVATIONS).rows()].map(({ node_id }) => node_id);
  }

  #propose(machine: Machine): boolean {
    const { node, capacity } = machine;
    const filter = filterOf(machine);
    const total = this.#reserves ? { capacity: capacity.total } : {};
    const { tables, moment } = this.#world;
    if (!hasClaimableWork(tables, moment, node.name, { ...filter, ...total })) return false;
    const request = { node_id: node.name, filter, lease_seconds: 24 * 3600, ...total };
    for (const claim of this.#world.do('claim_work', request).results as Claim[])
      this.#start(machine, claim);
    machine.filter = undefined;
    this.#machines.delete(machine);
    this.#machines.add(machine);
    return true;
  }

  #start(machine: Machine, claim: Claim): void {
    const { giveBack } = machine.capacity.allocate(this.#world.row(claim.work_id) as never);
    const endsAt = this.#now + this.#tasks.get(claim.work_id)!.ran;
    const position = this.#running.findIndex((other) => other.endsAt <= endsAt);
    this.#running.splice(position < 0 ? this.#running.length : position, 0, {
      claim,
      endsAt,
      machine,
      giveBack,
    });
    this.startedAt.set(claim.work_id, this.#now);
  }
}

function filterOf(machine: Machine): ClaimFilter {
  return (machine.filter ??= CLAIM_FILTER.parse(machine.capacity.claimFilter(100)));
}

function capacityOf({ model, gpus, cpuMilli, memoryMib }: FleetNode): Capacity {
  return new Capacity({
    gpu: { model, count: gpus },
    resources: { cpu_milli: cpuMilli, memory_mib: memoryMib },
  });
}

function itemOf({ qos, gpus, gpuMilli, cpuMilli, memoryMib }: Task): object {
  return {
    priority: PRIORITIES[qos],
    requires: {
      min_gpus: gpus,
      min_gpu_milli: gpuMilli,
      cpu_milli: cpuMilli,
      memory_mib: memoryMib,
    },
  };
}

function gpusOf({ gpus, gpuMilli }: Task): number {
  return gpus === 1 ? gpuMilli / 1000 : gpus;
}

function sizeOf(task: Task): string {
  if (task.gpus === 0) return 'none';
  return gpusOf(task) < 1 ? 'share' : String(task.gpus);
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

/** Keeps the order and the run times of the tasks, and spaces their arrivals evenly so that they ask for `load` of the GPUs. */
function paced(tasks: readonly Task[], gpus: number, load: number): readonly Task[] {
  const cut = tasks.map((task) => ({ ...task, ran: Math.min(task.ran, RUN_SECONDS_MAX) }));
  const seconds = sum(cut.map((task) => gpusOf(task) * task.ran)) / gpus / load;
  return cut.map((task, index) => ({ ...task, createdAt: (seconds * index) / cut.length }));
}

function waits({ startedAt }: Simulation, tasks: readonly Task[]): string[] {
  const minutes = tasks
    .map(({ name, createdAt }) => (startedAt.get(name)! - createdAt) / 60)
    .sort((a, b) => a - b);
  return [0.5, 0.95].map((share) => minutes[Math.floor(share * minutes.length)]!.toFixed(0));
}

/** Returns the percentage of GPU time that was allocated while tasks arrived. */
function gpuUse({ startedAt }: Simulation, tasks: readonly Task[], gpus: number): string {
  const end = tasks.at(-1)!.createdAt;
  const seconds = (task: Task): number =>
    Math.max(0, Math.min(task.ran, end - startedAt.get(task.name)!));
  return ((100 * sum(tasks.map((task) => gpusOf(task) * seconds(task)))) / gpus / end).toFixed(1);
}

const program = new Command('placement')
  .argument('<nodes>', 'CSV file of the machines')
  .argument('<tasks>', 'CSV file of the tasks')
  .option('--machines <count>', 'machines to use, taken evenly from the file', Number, 50)
  .option(
    '--load <share>',
    'GPU time that the tasks ask for, as a share of what there is',
    Number,
    0.9,
  )
  .parse();
const { machines, load } = program.opts<{ machines: number; load: number }>();
const all = await readNodes(program.args[0]!);
const count = Math.min(machines, all.length);
const nodes = Array.from(
  { length: count },
  (_, index) => all[Math.floor((index * all.length) / count)]!,
);
const gpus = sum(nodes.map((node) => node.gpus));
const fitsSomewhere = (task: Task): boolean =>
  nodes.some(
    (node) =>
      task.gpus <= node.gpus && task.cpuMilli <= node.cpuMilli && task.memoryMib <= node.memoryMib,
  );
const tasks = paced((await readTasks(program.args[1]!)).filter(fitsSomewhere), gpus, load);
const [before, after] = [false, true].map((reserves) =>
  new Simulation(nodes, tasks, reserves).run(),
) as [Simulation, Simulation];

const rows = SIZES.flatMap((size) => {
  const ofSize = tasks.filter((task) => sizeOf(task) === size);
  return ofSize.length === 0
    ? []
    : [[size, String(ofSize.length), ...waits(before, ofSize), ...waits(after, ofSize)]];
});
const titles = [
  'GPUs',
  'items',
  'median without',
  '95th percentile without',
  'median with',
  '95th percentile with',
];
console.log(
  `${nodes.length} machines, ${gpus} GPUs, ${tasks.length} items, load ${load}; minutes of waiting:\n`,
);
console.log(markdownTable({ columns: titles.map((title) => ({ title, align: 'right' })), rows }));
console.log(
  `\nGPU use: ${gpuUse(before, tasks, gpus)} % without reservations, ${gpuUse(after, tasks, gpus)} % with them`,
);
