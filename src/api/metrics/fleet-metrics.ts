/** Metrics for fleet nodes and gossip. */
import { Gauge, type Registry } from 'prom-client';
import { NODE_LEVELS, NODE_STATES, NODES } from '../../projections/nodes/node-table.ts';
import type { Gossip } from '../../protocols/swim/gossip.ts';
import type { ServedNode, ServedSwim } from '../state/served-node.ts';
import { addRisingCounter, type CounterSpec, type Reading } from './rising-counter.ts';

/** Registers the fleet metrics. Every node reports the same node counts, so aggregate with `max`, not `sum`. */
export function measureFleet(registry: Registry, { main, swim }: ServedNode): void {
  measureGossip(registry, swim);
  const registers = [registry];
  const states: Gauge = new Gauge({
    name: 'quorate_nodes',
    help: 'Nodes of the fleet in each state.',
    labelNames: ['state'],
    registers,
    collect: () => {
      const nodes = main.machine.tables.of(NODES);
      for (const state of NODE_STATES) states.set({ state }, nodes.count('state', state));
    },
  });
  const levels: Gauge = new Gauge({
    name: 'quorate_nodes_by_level',
    help: 'Nodes of the fleet that are alive, by the level of their load and health.',
    labelNames: ['level'],
    registers,
    collect: () => {
      const alive = main.machine.tables.of(NODES);
      for (const level of NODE_LEVELS) levels.set({ level }, alive.count('level', level));
    },
  });
  const benched: Gauge = new Gauge({
    name: 'quorate_nodes_benched',
    help: 'Nodes of the fleet that are benched, and neither gone nor drained.',
    registers,
    collect: () => benched.set(main.machine.tables.of(NODES).count('service', 'benched')),
  });
}

interface GossipMetric {
  readonly name: string;
  readonly help: string;
  readonly label?: string;
  /** Returns the metric's values, keyed by label value. */
  readonly read: (gossip: Gossip) => Readonly<Record<string, number>>;
}

const GOSSIP_METRICS: readonly GossipMetric[] = [
  {
    name: 'quorate_gossip_members',
    help: 'Processes in each state, as this node sees them by gossip.',
    label: 'state',
    read: (gossip) => {
      const states = gossip.members().map(({ state }) => state);
      return Object.fromEntries(
        NODE_STATES.map((state) => [state, states.filter((each) => each === state).length]),
      );
    },
  },
  {
    name: 'quorate_gossip_relayed_members',
    help: 'Processes that this node relays gossip for.',
    read: ({ relayed }) => ({ relayed }),
  },
  {
    name: 'quorate_gossip_slowdown',
    help: 'Factor by which this node probes more slowly because it doubts its own health; 1 is well.',
    read: ({ slowdown }) => ({ slowdown }),
  },
  {
    name: 'quorate_gossip_bytes_total',
    help: 'Bytes of gossip packets.',
    label: 'direction',
    read: ({ bytes }) => bytes,
  },
  {
    name: 'quorate_gossip_dropped_packets_total',
    help: 'Gossip packets that were dropped.',
    label: 'reason',
    read: ({ dropped }) => dropped,
  },
];

function measureGossip(registry: Registry, swim: ServedSwim): void {
  for (const metric of GOSSIP_METRICS) {
    const { name, help, label } = metric;
    const spec = { name, help, labelNames: label === undefined ? [] : [label] };
    const read = (): readonly Reading[] => readingsOf(metric, swim.gossip);
    if (name.endsWith('_total')) addRisingCounter(registry, { ...spec, read });
    else addGauge(registry, { ...spec, read });
  }
}

function readingsOf({ label, read }: GossipMetric, gossip: Gossip | undefined): readonly Reading[] {
  if (gossip === undefined) return [];
  return Object.entries(read(gossip)).map(([key, value]) => ({
    labels: label === undefined ? {} : { [label]: key },
    value,
    source: gossip,
  }));
}

function addGauge(registry: Registry, { read, ...spec }: CounterSpec): void {
  const gauge: Gauge = new Gauge({
    ...spec,
    registers: [registry],
    collect: () => {
      gauge.reset();
      for (const { labels, value } of read()) gauge.set(labels, value);
    },
  });
}
