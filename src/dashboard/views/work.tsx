/** The list of items, with its filters. `item.tsx` shows one item. */
import type { JSX } from 'preact';
import {
  expandStatuses,
  STATUS_NAMES,
  type StatusName,
  STATUSES,
} from '../../base/work-statuses.ts';
import { withQuery } from '../api.ts';
import type { Filters, Source } from '../bulk.ts';
import {
  Badge,
  Choice,
  type Column,
  Heading,
  MachineLink,
  PagedTable,
  TextFilter,
  Time,
  WorkLink,
} from '../components.tsx';
import { escapeInvisible, formatNumber, formatElapsed } from '../format.ts';
import { usePolling } from '../hooks.ts';
import { readMoment } from '../moment.ts';
import { getAt } from '../past-reads.ts';
import type { List, Stats, Work } from '../responses.ts';
import { linkTo, linkWith, type Route, setQuery } from '../route.ts';
import type { Sort } from '../table.tsx';
import { durationOf, gistOf } from '../work-facts.ts';
import { ItemPage, Progress } from './item.tsx';
import { SelectableTable } from './work-selection.tsx';
import './work.css';

function detailOf({ progress, error }: Work): JSX.Element | null {
  if (progress !== undefined) return <Progress {...progress} />;
  if (!error) return null;
  return (
    <span class="error-line" title={escapeInvisible(error)}>
      {escapeInvisible(gistOf(error))}
    </span>
  );
}

const COLUMNS: readonly Column<Work>[] = [
  {
    title: 'Item',
    cell: ({ work_id: id }) => <WorkLink id={id} />,
    sortBy: 'work_id',
  },
  {
    title: 'Status',
    cell: ({ status }) => <Badge>{status}</Badge>,
    kind: 'bare',
    sortBy: 'status',
  },
  {
    title: 'Queue',
    cell: ({ queue }) => <a href={linkTo('queues', queue)}>{queue}</a>,
    kind: 'bare',
    sortBy: 'queue',
  },
  {
    title: 'Type',
    cell: ({ work_type: type }) => type,
    kind: 'minor',
    sortBy: 'work_type',
  },
  {
    title: 'Priority',
    cell: ({ priority }) => priority,
    isNumber: true,
    kind: 'minor',
    sortBy: 'priority',
  },
  {
    title: 'Machine',
    cell: ({ claimed_by: id }) => (id === null ? '–' : <MachineLink id={id} />),
    kind: 'bare',
    sortBy: 'claimed_by',
  },
  {
    title: 'Duration',
    cell: (item) => formatOptional(durationOf(item)),
    isNumber: true,
    kind: 'bare',
    sortBy: 'duration',
  },
  {
    title: 'Added',
    cell: ({ added_at: at }) => <Time at={at} />,
    kind: 'minor',
    sortBy: 'added',
  },
  { title: 'Progress or error', cell: detailOf, kind: 'wide' },
];

function formatOptional(duration: number | null): string {
  return duration === null ? '–' : formatElapsed(duration);
}

/** An index has the order of arrival. For any other, the node reads all matching items. */
function sortedPath({ path, filters }: Source, sort: Sort | undefined): string {
  const asked = sort && parameterOf(sort);
  if (filters === undefined) return withQuery(path, { sort: asked });
  return indexedPath(path, asked) ?? withQuery('/v1/overview/work', { sort: asked });
}

function parameterOf({ by, isDescending }: Sort): string {
  return `${isDescending ? '-' : ''}${String(by)}`;
}

function indexedPath(path: string, sort = '-added'): string | undefined {
  const order = { '-added': 'newest', added: 'oldest' }[sort];
  return order && withQuery(path, { order });
}

export function WorkView({ route }: { readonly route: Route }): JSX.Element {
  return route.id === '' ? <WorkList query={route.query} /> : <ItemPage route={route} />;
}

/** The filters that other views link with, and that have no field of their own. */
const LINKED = { holder: 'Held by', error: 'Error', prefix: 'Id begins with' };
const FILTERS = ['status', 'queue', 'search', 'work_type', 'claimed_by', ...Object.keys(LINKED)];

function WorkList({ query }: { readonly query: URLSearchParams }): JSX.Element {
  const filters = Object.fromEntries(
    [...query].filter(([name, value]) => FILTERS.includes(name) && value !== ''),
  );
  return (
    <>
      <Heading title="Items" />
      <Tabs filters={filters} />
      <Fields filters={filters} />
      <ItemList path="/v1/work" filters={filters} />
    </>
  );
}

/** Lists the items of any route that answers with a page of them. */
export function ItemList(source: Source): JSX.Element {
  const { path, filters } = source;
  return (
    <PagedTable<Work>
      label="Items"
      path={path}
      query={{ ...filters }}
      sortedPath={(sort) => sortedPath(source, sort)}
      columns={COLUMNS}
      keyOf={({ work_id: id }) => id}
      empty="No item matches."
      show={(table, reload) => <SelectableTable table={table} source={source} onChanged={reload} />}
    />
  );
}

const TABS: readonly (readonly [title: string, status: StatusName | ''])[] = [
  ['All', ''],
  ['Waiting', 'waiting'],
  ['Held', 'held'],
  ['Failures', 'failures'],
  ['Completed', 'completed'],
  ['Cancelled', 'cancelled'],
];

function countOf({ by_status }: Pick<Stats, 'by_status'>, tab: StatusName | ''): string {
  const statuses = tab === '' ? STATUSES : expandStatuses([tab]);
  return formatNumber(statuses.reduce((sum, status) => sum + by_status[status], 0));
}

/** The node counts only by queue and status, so the tabs have no counts beside any other filter. */
function Tabs({
  filters: { status = '', queue, ...others },
}: {
  readonly filters: Filters;
}): JSX.Element {
  const { data, isStale } = usePolling<Stats>(
    queue === undefined ? '/v1/work/stats' : `/v1/queues/${encodeURIComponent(queue)}`,
  );
  const counts = Object.keys(others).length === 0 ? data : undefined;
  return (
    <nav class="tabs" aria-label="Statuses" aria-busy={isStale}>
      {TABS.map(([title, tab]) => (
        <a key={tab} href={linkWith({ status: tab })} aria-current={tab === status}>
          {title} {counts && <span>{countOf(counts, tab)}</span>}
        </a>
      ))}
    </nav>
  );
}

/** Opens the item with exactly this id, and otherwise searches. */
async function find(text: string): Promise<void> {
  const path = withQuery('/v1/work', { work_id: text });
  const found = /^[\w.:-]{1,128}$/.test(text)
    ? await getAt<List<Work>>(path, readMoment(), AbortSignal.timeout(3_000)).catch(() => undefined)
    : undefined;
  location.hash = found?.items.length === 1 ? linkTo('work', text) : linkWith({ search: text });
}

function Fields({ filters }: { readonly filters: Filters }): JSX.Element {
  const { search = '', status = '' } = filters;
  const field = (name: string, label: string): JSX.Element => (
    <TextFilter
      label={label}
      value={filters[name] ?? ''}
      example="any"
      onChange={(value) => setQuery({ [name]: value })}
    />
  );
  return (
    <div class="filters item-filters">
      <TextFilter
        label="Find an item"
        value={search}
        example="id, type or error"
        onChange={(text) => void find(text)}
      />
      <Choice
        label="Status"
        value={status}
        options={[...new Set([...STATUS_NAMES, status])].filter(Boolean)}
        onChange={(value) => setQuery({ status: value })}
      />
      {field('queue', 'Queue')}
      {field('work_type', 'Type')}
      {field('claimed_by', 'Machine')}
      {Object.entries(LINKED)
        .filter(([name]) => name in filters)
        .map(([name, label]) => (
          <a key={name} class="chip" href={linkWith({ [name]: '' })} title="Remove this filter">
            {label}: {escapeInvisible(String(filters[name]))}
          </a>
        ))}
    </div>
  );
}
