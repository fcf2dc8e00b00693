/** The nodes of the cluster, with their roles and connections. */
import type { JSX } from 'preact';
import { Badge, Card, type Column, PollView, Table } from '../components.tsx';
import { formatNumber } from '../format.ts';
import { usePresent } from '../hooks.ts';
import { isPast } from '../moment.ts';
import type { RaftStatus } from '../responses.ts';

interface NodeLine {
  readonly id: string;
  readonly role: string;
  readonly link: string;
}

const NODE_COLUMNS: readonly Column<NodeLine>[] = [
  { title: 'Node', cell: ({ id }) => id },
  { title: 'Role', cell: ({ role }) => <Badge>{role}</Badge> },
  { title: 'Seen from here', cell: ({ link }) => <Badge>{link}</Badge> },
];

/** Renders the nodes as this node sees them now. The log does not record that, so it has no past. */
export function ClusterCard(): JSX.Element {
  const answer = usePresent<RaftStatus>('/v1/raft');
  return (
    <Card
      title={isPast() ? 'Cluster, now' : 'Cluster'}
      aside={answer.data && <Health status={answer.data} />}
    >
      <PollView of={answer}>
        {(status) => (
          <Table
            label="Nodes"
            columns={NODE_COLUMNS}
            rows={nodesOf(status)}
            keyOf={({ id }) => id}
            empty="No nodes are known."
          />
        )}
      </PollView>
    </Card>
  );
}

function Health({ status }: { readonly status: RaftStatus }): JSX.Element {
  return (
    <span class="soft">
      term {formatNumber(status.term)},{' '}
      <a href="#/log">{formatNumber(status.applied_index)} entries</a>{' '}
      <Badge>{HEALTH[status.cluster_health]}</Badge>
    </span>
  );
}

const HEALTH: Readonly<Record<RaftStatus['cluster_health'], string>> = {
  disabled: 'single node',
  healthy: 'all voters up',
  partial: 'partial',
  unavailable: 'unavailable',
};

function nodesOf({ node_id: self, leader_id: leader, links, ...members }: RaftStatus): NodeLine[] {
  const stateOf = new Map(links.map((link) => [link.node_id, link.state]));
  const linkOf = (id: string): string => (stateOf.get(id) === 'up' ? 'up' : 'down');
  const line = (id: string, role: string): NodeLine => ({
    id,
    role: id === leader ? 'leader' : role,
    link: id === self ? 'this node' : linkOf(id),
  });
  return [
    ...members.voters.map(({ id }) => line(id, 'voter')),
    ...members.learners.map(({ id }) => line(id, 'learner')),
  ];
}
