/** The GPUs of the fleet by model, and its machines by condition. */
import type { JSX } from 'preact';
import type { GpuCount, Overview } from '../../api/responses/overview.ts';
import { Card, type Column, Count, Table, toneOf } from '../components.tsx';
import { escapeInvisible, formatNumber } from '../format.ts';
import { linkTo } from '../route.ts';

const USES = [
  ['in_use', 'In use'],
  ['free', 'Free'],
  ['unavailable', 'Unavailable'],
] as const;

function linkToMachines({ model }: GpuCount, gpus?: string): string {
  return linkTo('nodes', '', { gpu_model: model ?? 'unnamed', gpus });
}

function UseBar({ count }: { readonly count: GpuCount }): JSX.Element {
  return (
    <span class="use-bar" aria-hidden="true">
      {USES.map(
        ([use]) =>
          count[use] > 0 && <span key={use} class={use} style={{ flexGrow: count[use] }} />,
      )}
    </span>
  );
}

const COLUMNS: readonly Column<GpuCount>[] = [
  {
    title: 'Model',
    cell: (count) => (
      <a href={linkToMachines(count)}>{escapeInvisible(count.model ?? 'unnamed')}</a>
    ),
  },
  { title: 'Use', kind: 'wide', cell: (count) => <UseBar count={count} /> },
  ...USES.map(([use, title]): Column<GpuCount> => ({
    title,
    isNumber: true,
    cell: (count) => <Count of={count[use]} href={linkToMachines(count, use)} />,
  })),
];

/** Renders a link for each condition that a machine is in. */
export function Conditions({ machines }: Pick<Overview, 'machines'>): JSX.Element {
  const present = Object.entries(machines).filter(([, count]) => count > 0);
  return (
    <span class="conditions">
      {present.map(([condition, count]) => (
        <a
          key={condition}
          class={`badge ${toneOf(condition)}`}
          href={linkTo('nodes', '', { condition })}
        >
          {formatNumber(count)} {condition}
        </a>
      ))}
    </span>
  );
}

export function GpuCard({
  overview: { gpus, machines },
}: {
  readonly overview: Overview;
}): JSX.Element {
  const sum = (use: 'in_use' | 'free'): JSX.Element => (
    <Count
      of={gpus.reduce((total, count) => total + count[use], 0)}
      href={linkTo('nodes', '', { gpus: use })}
    />
  );
  const title =
    gpus.length === 0 ? (
      'GPUs'
    ) : (
      <>
        GPUs: {sum('in_use')} in use, {sum('free')} free
      </>
    );
  return (
    <Card title={title} aside={<Conditions machines={machines} />}>
      <Table
        label="GPUs by model"
        columns={COLUMNS}
        rows={gpus}
        keyOf={({ model }) => String(model)}
        empty="No machine has registered a GPU."
      />
    </Card>
  );
}
