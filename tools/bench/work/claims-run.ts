/** Prints how long claims take among 20 000 items that differ from each other: ms of CPU, for each kind of difference. */
import { StateMachine } from '../../../src/projections/state-machine/state-machine.ts';
import { MAIN_PROJECTIONS } from '../../../src/projections/registry.ts';

const WAITING = 20_000;
const BATCH = 1000;
const claims = Number(process.argv[2]);

const FILTER = {
  work_types: ['selfplay'],
  resources: { cpu_milli: 500, memory_mib: 500 },
  max: 100,
};

const KINDS: Readonly<Record<string, (place: number) => object>> = {
  'memory, none fits': (place) => ({ requires: { memory_mib: 1000 + place } }),
  'CPU or memory, none fits': (place) => ({
    requires: { [place % 2 === 0 ? 'cpu_milli' : 'memory_mib']: 1000 + place },
  }),
  'targets, none fits': (place) => ({ target_node: `node-${place}` }),
  'types, none fits': (place) => ({ work_type: `type-${place}` }),
  'GPU models, none fits': (place) => ({ requires: { gpu_models: [`model-${place}`] } }),
  'exclusions, none fits': (place) => ({ excluded_nodes: [`node-${place}`, 'claimer'] }),
  'groups, none fits': (place) => ({
    group_key: `group-${place}`,
    requires: { memory_mib: 1000 + place },
  }),
  'groups with targets, none fits': (place) => ({
    group_key: `group-${place}`,
    target_node: `node-${place}`,
  }),
  'groups, 100 are given': (place) => ({ group_key: `group-${place}` }),
  'exclusions, 100 are given': (place) => ({ excluded_nodes: [`node-${place}`] }),
};

/** @returns ms. The lesser of both clocks: time counts other programs, and CPU counts the threads of the compiler. */
function apply(machine: StateMachine, type: string, said: object): number {
  const data = machine.command(type)!.schema.parse(said);
  const [cpu, started] = [process.cpuUsage(), performance.now()];
  const { outcome } = machine.apply({
    type,
    data,
    term: 1,
    index: machine.position.index + 1,
    at: 1,
  });
  const { user, system } = process.cpuUsage(cpu);
  if (outcome.kind !== 'applied') throw new Error(`${type} was ${outcome.kind}`);
  return Math.min(performance.now() - started, (user + system) / 1000);
}

function timesOf(columns: (place: number) => object): readonly number[] {
  const machine = new StateMachine({ projections: MAIN_PROJECTIONS });
  apply(machine, 'raise_rules_version', { version: 2 });
  for (let first = 0; first < WAITING; first += BATCH) {
    const items = Array.from({ length: BATCH }, (_, at) => ({
      work_id: `w${first + at}`,
      ...columns(first + at),
    }));
    apply(machine, 'add_work_batch', { items });
  }
  return Array.from({ length: claims }, () =>
    apply(machine, 'claim_work', { node_id: 'claimer', filter: FILTER }),
  );
}

console.log(
  JSON.stringify(Object.entries(KINDS).map(([kind, columns]) => [kind, timesOf(columns)])),
);
