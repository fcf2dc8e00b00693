/** The fleet at a glance: each machine with its GPUs, what runs on them, and its load. */
import type { JSX } from 'preact';
import type { FleetMachine, Overview } from '../../api/responses/overview.ts';
import {
  Badge,
  type Column,
  Count,
  Heading,
  MachineLink,
  PagedTable,
  TextFilter,
} from '../components.tsx';
import { escapeInvisible } from '../format.ts';
import { usePolling } from '../hooks.ts';
import { isPast } from '../moment.ts';
import { linkTo, type Route, setQuery } from '../route.ts';
import { AlertLine } from './alerts.tsx';
import { Conditions } from './gpus.tsx';
import { GpuOrderNote, gpusOf, loadCell, WhatRuns } from './machine-parts.tsx';
import { MachineView } from './machine.tsx';

const COLUMNS: readonly Column<FleetMachine>[] = [
  {
    title: 'Machine',
    cell: ({ node_id }) => <MachineLink id={node_id} />,
    sortBy: ({ node_id }) => node_id,
  },
  {
    title: 'State',
    kind: 'bare',
    cell: ({ condition }) => <Badge>{condition}</Badge>,
    sortBy: ({ condition }) => condition,
  },
  { title: 'GPUs', kind: 'bare', cell: gpusOf, sortBy: ({ gpu_model }) => gpu_model },
  {
    title: 'What runs',
    kind: 'wide',
    cell: (machine) => <WhatRuns machine={machine} />,
  },
  {
    title: 'Items',
    isNumber: true,
    cell: ({ held, node_id }) => <Count of={held} href={linkTo('work', '', { holder: node_id })} />,
    sortBy: ({ held }) => held,
  },
];

const LOADS = [
  ['GPU', 'gpu_percent'],
  ['CPU', 'cpu_percent'],
  ['Memory', 'memory_percent'],
] as const;

const WITH_LOAD: readonly Column<FleetMachine>[] = [
  ...COLUMNS,
  ...LOADS.map(([title, field]): Column<FleetMachine> => ({
    title,
    isNumber: true,
    cell: ({ load }) => loadCell(title, load?.[field]),
    sortBy: ({ load }) => load?.[field] ?? null,
  })),
];

/** Returns the filters of the address. Earlier releases named the condition `state`. */
function filtersOf({ query }: Route): Readonly<Record<string, string>> {
  const names = ['state', 'condition', 'alert', 'gpu_model', 'gpus'].filter((name) =>
    query.get(name),
  );
  return Object.fromEntries(
    names.map((name) => [name === 'state' ? 'condition' : name, String(query.get(name))]),
  );
}

function FilterNote({
  filters,
  overview,
}: {
  readonly filters: Readonly<Record<string, string>>;
  readonly overview: Overview | undefined;
}): JSX.Element | null {
  const alert = overview?.alerts.find(({ alert_id }) => alert_id === filters['alert']);
  const words = Object.entries(filters).map((pair) => pair.join(' ').replaceAll('_', ' '));
  if (words.length === 0) return null;
  return (
    <>
      {alert && (
        <section class="card alerts">
          <AlertLine alert={alert} />
        </section>
      )}
      <p class="soft">
        Only machines with {escapeInvisible(words.join(', '))}.{' '}
        <a href={linkTo('nodes')}>Show all</a>
      </p>
    </>
  );
}

const SUMMARY_REFRESH_MS = 5_000;

function Fleet({ route }: { readonly route: Route }): JSX.Element {
  const { data: overview } = usePolling<Overview>('/v1/overview', SUMMARY_REFRESH_MS);
  const search = route.query.get('search') ?? '';
  const filters = filtersOf(route);
  return (
    <div class="fleet">
      <Heading title="Machines" status={overview && <Conditions machines={overview.machines} />} />
      <FilterNote filters={filters} overview={overview} />
      <div class="filters">
        <TextFilter
          label="Search"
          value={search}
          example="name, GPU or queue"
          onChange={(text) => setQuery({ search: text })}
        />
        <GpuOrderNote isShown />
      </div>
      <PagedTable<FleetMachine>
        label="Machines"
        path="/v1/fleet"
        query={filters}
        search={search}
        columns={isPast() ? COLUMNS : WITH_LOAD}
        keyOf={({ node_id }) => node_id}
        empty="There is no such machine. A machine appears when it runs quorate worker."
      />
    </div>
  );
}

export function NodesView({ route }: { readonly route: Route }): JSX.Element {
  return route.id === '' ? <Fleet route={route} /> : <MachineView id={route.id} />;
}
