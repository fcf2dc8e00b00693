/** The overview, which shows cluster health, queue depths, the leases that expire next and the latest entries. */
import type { JSX } from 'preact';
import type { RaftStatus, List, Queue, Stats, Work } from '../responses.ts';
import { QueueCharts } from '../chart.tsx';
import { ALL_QUEUES } from '../history.ts';
import { usePolling } from '../hooks.ts';
import { Action, PollView, Badge, type Column, Fact, Table } from '../components.tsx';
import { linkTo } from '../route.ts';
import { runSample } from '../sample.ts';
import { useHasRole } from '../session.tsx';
import { formatCount, formatDuration } from '../format.ts';
import { LiveEntries } from './log.tsx';
import { QUEUE_COLUMNS } from './queues.tsx';
import { WorkLink } from './work.tsx';

export function Overview(): JSX.Element {
  const stats = usePolling<Stats>('/v1/work/stats');
  const isEmpty = stats.data?.totals.added === 0;
  return (
    <>
      <h1>Overview</h1>
      <Nodes />
      {isEmpty ? <Sample /> : <QueueSummary />}
      <h2>Latest entries</h2>
      <LiveEntries type="" />
    </>
  );
}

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

function Nodes(): JSX.Element {
  const answer = usePolling<RaftStatus>('/v1/raft');
  return (
    <PollView of={answer}>
      {(agreement) => (
        <>
          <dl class="facts">
            <Fact name="Leader">{agreement.leader_id ?? 'none: nothing can be decided'}</Fact>
            <Fact name="Term">{formatCount(agreement.term)}</Fact>
            <Fact name="Entries">{formatCount(agreement.applied_index)}</Fact>
            <Fact name="Cluster">
              <Badge>{HEALTH[agreement.cluster_health]}</Badge>
            </Fact>
          </dl>
          <Table
            label="Nodes"
            columns={NODE_COLUMNS}
            rows={nodesOf(agreement)}
            keyOf={({ id }) => id}
            empty="No nodes are known."
          />
        </>
      )}
    </PollView>
  );
}

const HEALTH: Readonly<Record<RaftStatus['cluster_health'], string>> = {
  disabled: 'single node',
  healthy: 'healthy',
  partial: 'partial',
  unavailable: 'unavailable',
};

function nodesOf({ node_id: self, leader_id: leader, links, ...members }: RaftStatus): NodeLine[] {
  const stateOf = new Map(links.map((link) => [link.node_id, link.state]));
  const line = (id: string, role: string): NodeLine => ({
    id,
    role: id === leader ? 'leader' : role,
    link: id === self ? 'this node' : (stateOf.get(id) ?? 'down'),
  });
  return [
    ...members.voters.map(({ id }) => line(id, 'voter')),
    ...members.learners.map(({ id }) => line(id, 'learner')),
  ];
}

function Sample(): JSX.Element | null {
  if (!useHasRole('worker'))
    return <p class="empty">There is no work yet. Add some with the command line or the API.</p>;
  return (
    <section class="sample">
      <h2>There is no work yet</h2>
      <p>
        See how it moves: this adds 24 items to a queue named <code>sample</code>, and three workers
        in this page claim and complete them.
      </p>
      <Action act={runSample}>Run the sample</Action>
    </section>
  );
}

const SHOWN = 5;
/** The API's maximum page size. The API does not sort by lease expiry, so the view fetches a full page and sorts it. */
const HELD_MAX = 1000;

function QueueSummary(): JSX.Element {
  const queues = usePolling<List<Queue>>('/v1/queues?limit=10');
  return (
    <>
      <h2>Queues</h2>
      <QueueCharts queue={ALL_QUEUES} />
      <PollView of={queues}>
        {({ items, cursor }) => (
          <>
            <Table
              label="Queues"
              columns={QUEUE_COLUMNS}
              rows={items}
              keyOf={({ queue }) => queue}
              empty="There are no queues."
            />
            {cursor !== null && <a href={linkTo('queues')}>All queues</a>}
          </>
        )}
      </PollView>
      <ExpiringLeases />
    </>
  );
}

const LEASE_COLUMNS: readonly Column<Work>[] = [
  { title: 'Item', cell: ({ work_id: id }) => <WorkLink id={id} /> },
  { title: 'Holder', cell: ({ claimed_by: holder }) => holder },
  { title: 'Lease ends', cell: (item) => `in ${formatDuration(secondsLeftOf(item) * 1000)}` },
];

/** Returns the remaining lease time in seconds. */
function secondsLeftOf({ expires_in: left }: Work): number {
  return left ?? 0;
}

/** Lists the leases that expire next. Unless such a lease is extended, its item goes to another worker. */
function ExpiringLeases(): JSX.Element {
  const claimed = usePolling<List<Work>>(`/v1/work?status=claimed&limit=${HELD_MAX}`);
  const running = usePolling<List<Work>>(`/v1/work?status=running&limit=${HELD_MAX}`);
  const held = [claimed, running].flatMap(({ data }) => data?.items ?? []);
  const soonest = held.toSorted((one, other) => secondsLeftOf(one) - secondsLeftOf(other));
  return (
    <>
      <h2>Leases about to end</h2>
      <Table
        label="Leases about to end"
        columns={LEASE_COLUMNS}
        rows={soonest.slice(0, SHOWN)}
        keyOf={({ work_id: id }) => id}
        empty="Nobody holds an item."
      />
    </>
  );
}
