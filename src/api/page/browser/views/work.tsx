/** The work view, which shows a filtered list of items, or one item with its actions. */
import type { JSX } from 'preact';
import { type Work, WORK_STATUSES } from '../responses.ts';
import { send } from '../api.ts';
import { usePolling } from '../hooks.ts';
import {
  Action,
  PollView,
  Badge,
  Choice,
  type Column,
  Fact,
  Json,
  PagedTable,
  TextFilter,
} from '../components.tsx';
import { linkTo, type Route } from '../route.ts';
import { type Role, useHasRole } from '../session.tsx';
import { formatAgo, formatDateTime, formatDuration } from '../format.ts';

export function WorkLink({ id }: { readonly id: string }): JSX.Element {
  return <a href={linkTo('work', id)}>{id}</a>;
}

const COLUMNS: readonly Column<Work>[] = [
  { title: 'Item', cell: ({ work_id: id }) => <WorkLink id={id} /> },
  { title: 'Type', cell: ({ work_type: type }) => type },
  { title: 'Queue', cell: ({ queue }) => <a href={linkTo('queues', queue)}>{queue}</a> },
  { title: 'Status', cell: ({ status }) => <Badge>{status}</Badge> },
  { title: 'Priority', cell: ({ priority }) => priority, isNumber: true },
  { title: 'Holder', cell: ({ claimed_by: holder }) => holder ?? '–' },
  {
    title: 'Lease ends',
    cell: ({ expires_in: left }) => (left === null ? '–' : `in ${formatDuration(left * 1000)}`),
  },
  {
    title: 'Added',
    cell: ({ added_at: at }) => <time title={formatDateTime(at)}>{formatAgo(at)}</time>,
  },
];

export function WorkView({ route }: { readonly route: Route }): JSX.Element {
  return route.id === '' ? <WorkList query={route.query} /> : <WorkItem id={route.id} />;
}

interface WorkFilters {
  readonly status: string;
  readonly queue: string;
  readonly holder: string;
}

function WorkList({ query }: { readonly query: URLSearchParams }): JSX.Element {
  const { status = '', queue = '', holder = '' } = Object.fromEntries(query);
  const asked = { status, queue, holder };
  return (
    <>
      <h1>Work</h1>
      <Filters asked={asked} />
      <PagedTable<Work>
        label="Work"
        path="/v1/work"
        query={asked}
        columns={COLUMNS}
        keyOf={({ work_id: id }) => id}
        empty="No work matches."
      />
    </>
  );
}

function Filters({ asked }: { readonly asked: WorkFilters }): JSX.Element {
  const filter = (changed: Partial<WorkFilters>): void => {
    location.hash = linkTo('work', '', { ...asked, ...changed });
  };
  return (
    <div class="filters">
      <TextFilter
        label="Find an item"
        value=""
        example="its id"
        onChange={(id) => {
          if (id !== '') location.hash = linkTo('work', id);
        }}
      />
      <Choice
        label="Status"
        value={asked.status}
        options={WORK_STATUSES}
        onChange={(status) => filter({ status })}
      />
      <TextFilter
        label="Queue"
        value={asked.queue}
        example="default"
        onChange={(queue) => filter({ queue })}
      />
      <TextFilter
        label="Holder"
        value={asked.holder}
        example="gpu-7"
        onChange={(holder) => filter({ holder })}
      />
    </div>
  );
}

interface Verb {
  readonly name: 'cancel' | 'retry';
  readonly role: Role;
  readonly words: string;
}

const CANCEL: Verb = { name: 'cancel', role: 'worker', words: 'Cancel this item' };
const RETRY: Verb = { name: 'retry', role: 'operator', words: 'Try it again' };

/** The action available for an item in each status. */
const VERBS: Readonly<Partial<Record<Work['status'], Verb>>> = {
  scheduled: CANCEL,
  pending: CANCEL,
  claimed: CANCEL,
  running: CANCEL,
  failed: RETRY,
  cancelled: RETRY,
  timeout: RETRY,
  dead: RETRY,
};

function WorkItem({ id }: { readonly id: string }): JSX.Element {
  // The tilde distinguishes an item named `stats` from the route `/v1/work/stats`.
  const answer = usePolling<Work>(`/v1/work/~${encodeURIComponent(id)}`);
  return (
    <>
      <p>
        <a href={linkTo('work')}>All work</a>
      </p>
      <h1>{id}</h1>
      <PollView of={answer}>
        {(item) => (
          <>
            <Facts item={item} />
            <Change item={item} onDone={answer.reload} />
            <h2>All fields</h2>
            <Json value={item} />
          </>
        )}
      </PollView>
    </>
  );
}

function Facts({ item }: { readonly item: Work }): JSX.Element {
  return (
    <dl class="facts">
      <Fact name="Status">
        <Badge>{item.status}</Badge>
      </Fact>
      <Fact name="Type">{item.work_type}</Fact>
      <Fact name="Queue">
        <a href={linkTo('queues', item.queue)}>{item.queue}</a>
      </Fact>
      <Fact name="Holder">{item.claimed_by ?? 'nobody'}</Fact>
      <Fact name="Attempts">{`${item.attempts} of ${item.max_attempts}`}</Fact>
      <Fact name="Added">{formatDateTime(item.added_at)}</Fact>
      {item.error !== null && <Fact name="Error">{item.error}</Fact>}
    </dl>
  );
}

interface ChangeProps {
  readonly item: Work;
  readonly onDone: () => void;
}

function Change({ item, onDone }: ChangeProps): JSX.Element | null {
  const verb = VERBS[item.status];
  return verb === undefined ? null : <ChangeBy verb={verb} id={item.work_id} onDone={onDone} />;
}

interface ChangeByProps {
  readonly verb: Verb;
  readonly id: string;
  readonly onDone: () => void;
}

function ChangeBy({ verb, id, onDone }: ChangeByProps): JSX.Element | null {
  if (!useHasRole(verb.role)) return null;
  const act = async (): Promise<void> => {
    await send('POST', `/v1/work/${encodeURIComponent(id)}/${verb.name}`, {});
    onDone();
  };
  return (
    <Action act={act} confirm={verb === CANCEL ? `Cancel ${id}?` : undefined}>
      {verb.words}
    </Action>
  );
}
