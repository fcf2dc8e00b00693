/** The page of one machine: its resources and load, what it runs, and what it did. */
import type { JSX } from 'preact';
import type { FleetMachine } from '../../api/responses/overview.ts';
import { withQuery } from '../api.ts';
import {
  Badge,
  Card,
  type Column,
  Fact,
  Heading,
  PollView,
  Table,
  Time,
  WorkLink,
} from '../components.tsx';
import { formatAmount, formatNumber, formatElapsed } from '../format.ts';
import { usePolling } from '../hooks.ts';
import { shownTime } from '../moment.ts';
import type { List } from '../responses.ts';
import { linkTo } from '../route.ts';
import { Story } from '../story.tsx';
import { GpuBoxes, GpuOrderNote, gpusOf, loadCell, MachineActions } from './machine-parts.tsx';
import { MachineTimeline } from './timeline.tsx';

const ITEM_COLUMNS: readonly Column<FleetMachine['items'][number]>[] = [
  { title: 'Item', cell: ({ work_id }) => <WorkLink id={work_id} /> },
  { title: 'Queue', cell: ({ queue }) => <a href={linkTo('queues', queue)}>{queue}</a> },
  { title: 'GPUs', isNumber: true, cell: ({ gpu_milli }) => formatAmount(gpu_milli / 1000) },
  {
    title: 'Runs for',
    isNumber: true,
    cell: ({ claimed_at }) => formatElapsed(shownTime() - claimed_at),
  },
];

const LOADS = [
  ['GPU', 'gpu_percent'],
  ['GPU memory', 'gpu_memory_percent'],
  ['CPU', 'cpu_percent'],
  ['Memory', 'memory_percent'],
  ['Disk', 'disk_percent'],
] as const;

function Details({ machine }: { readonly machine: FleetMachine }): JSX.Element {
  const { node_id, load, held, items } = machine;
  return (
    <>
      <dl class="facts">
        <Fact name="GPUs">{gpusOf(machine)}</Fact>
        <Fact name="CPUs">{formatAmount(machine.cpu_milli / 1000)}</Fact>
        <Fact name="Memory">{formatNumber(Math.round(machine.memory_mib / 1024))} GiB</Fact>
        <Fact name="Queues">{machine.queues.join(', ') || '–'}</Fact>
        <Fact name="Datacenter">{machine.datacenter ?? '–'}</Fact>
        <Fact name="State changed">
          <Time at={machine.state_since} />
        </Fact>
      </dl>
      {load && (
        <dl class="facts">
          {LOADS.filter(([, field]) => typeof load[field] === 'number').map(([name, field]) => (
            <Fact key={name} name={`${name} in use`}>
              {loadCell(name, load[field])}
            </Fact>
          ))}
        </dl>
      )}
      <Card
        title="What runs"
        aside={<a href={linkTo('work', '', { holder: node_id })}>{formatNumber(held)} held</a>}
      >
        <GpuBoxes machine={machine} />
        <GpuOrderNote isShown={machine.gpu_use.length > 0} />
        <Table
          label="Held items"
          columns={ITEM_COLUMNS}
          rows={items}
          keyOf={({ work_id }) => work_id}
          empty="It holds no item."
        />
      </Card>
    </>
  );
}

export function MachineView({ id }: { readonly id: string }): JSX.Element {
  // A name comes before all names that begin with it.
  const answer = usePolling<List<FleetMachine>>(withQuery('/v1/fleet', { prefix: id, limit: 1 }));
  const machine = answer.data?.items.find(({ node_id }) => node_id === id);
  return (
    <div class="machine">
      <Heading
        title={id}
        parent={['nodes', 'Machines']}
        status={machine && <Badge>{machine.condition}</Badge>}
      >
        {machine && <MachineActions machine={machine} />}
      </Heading>
      <PollView of={answer}>
        {() =>
          machine ? (
            <Details machine={machine} />
          ) : (
            <p class="empty">
              No machine of this name is registered. It may still{' '}
              <a href={linkTo('work', '', { holder: id })}>hold items</a>.
            </p>
          )
        }
      </PollView>
      <MachineTimeline id={id} />
      <Card title="What happened">
        <Story kind="machine" id={id} />
      </Card>
    </div>
  );
}
