/** The nodes view, which lists the fleet's nodes as recorded in the log. */
import type { JSX } from 'preact';
import { type FleetNode, NODE_STATES } from '../responses.ts';
import { send } from '../api.ts';
import { Action, Badge, Choice, type Column, PagedTable } from '../components.tsx';
import { linkTo, type Route } from '../route.ts';
import { useHasRole } from '../session.tsx';
import { formatAgo, formatCount, formatDateTime } from '../format.ts';

const COLUMNS: readonly Column<FleetNode>[] = [
  {
    title: 'Node',
    cell: ({ node_id: id }) => <a href={linkTo('work', '', { holder: id })}>{id}</a>,
  },
  { title: 'State', cell: (node) => <Badge>{stateOf(node)}</Badge> },
  {
    title: 'Since',
    cell: ({ state_since: at }) => <time title={formatDateTime(at)}>{formatAgo(at)}</time>,
  },
  { title: 'GPUs', cell: gpusOf },
  { title: 'CPUs', cell: ({ cpu_milli: milli }) => formatCount(milli / 1000), isNumber: true },
  { title: 'Busy', cell: ({ load }) => percent(load?.cpu_percent), isNumber: true },
  {
    title: 'Memory',
    cell: ({ memory_mib: mib }) => `${formatCount(Math.round(mib / 1024))} GiB`,
    isNumber: true,
  },
  { title: 'Used', cell: ({ load }) => percent(load?.memory_percent), isNumber: true },
  { title: 'Datacenter', cell: ({ datacenter }) => datacenter ?? '–' },
  { title: 'Action', cell: (node) => <Drain node={node} /> },
];

/** Returns the state to display. A condition that keeps the node from getting work takes precedence over `alive`. */
function stateOf(node: FleetNode): string {
  if (node.state !== 'alive') return node.state;
  return node.is_drained ? 'drained' : healthOf(node);
}

function healthOf({ benched_until: benchedUntil, level }: FleetNode): string {
  if (typeof benchedUntil === 'number') return 'benched';
  return level === 'normal' ? 'alive' : level;
}

/** Formats a load figure from the last heartbeat. Only the leader has these figures. */
function percent(share: number | undefined): string {
  return share === undefined ? '–' : `${Math.round(share)} %`;
}

function gpusOf({ gpu_count: gpus, gpu_model: model }: FleetNode): string {
  return gpus === 0 ? '–' : `${gpus} × ${model ?? 'GPU'}`;
}

function Drain({ node }: { readonly node: FleetNode }): JSX.Element | null {
  const { node_id, is_drained: isDrained } = node;
  const type = isDrained ? 'undrain_node' : 'drain_node';
  if (!useHasRole('operator')) return null;
  const act = (): Promise<unknown> => send('POST', '/v1/commands', { type, data: { node_id } });
  return <Action act={act}>{isDrained ? 'Give it work again' : 'Drain'}</Action>;
}

export function NodesView({ route }: { readonly route: Route }): JSX.Element {
  const state = route.query.get('state') ?? '';
  return (
    <>
      <h1>Nodes</h1>
      <div class="filters">
        <Choice
          label="State"
          value={state}
          options={NODE_STATES}
          onChange={(value) => {
            location.hash = linkTo('nodes', '', { state: value });
          }}
        />
      </div>
      <PagedTable<FleetNode>
        label="Nodes"
        path="/v1/nodes"
        query={{ state }}
        columns={COLUMNS}
        keyOf={({ node_id: id }) => id}
        empty="No node is registered. Machines register with the command register_node."
      />
    </>
  );
}
