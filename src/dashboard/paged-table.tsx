/**
 * A list of any length. In the API's order it is read page by page, so that every row is reachable. To search or to
 * sort in an order that the API lacks, the browser reads all pages and keeps the rows that come first.
 */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { compareValues, type SortValue } from '../base/sort-values.ts';
import { withQuery } from './api.ts';
import { type Arrangement, findFirst } from './find-first.ts';
import { formatNumber } from './format.ts';
import { REFRESH_MS, useReads } from './hooks.ts';
import { PollView } from './poll-view.tsx';
import { linkWith, readRoute } from './route.ts';
import { LIMIT_MAX, readRows } from './rows.ts';
import { type Column, type Sort, Table, type TableProps } from './table.tsx';

const PAGE_ROWS = 50;
/** The rows that the browser keeps from one reading of a list. A page beyond them reads the list again. */
const KEPT_ROWS = 20 * PAGE_ROWS;

const PAUSE_MS_MAX = 30_000;

/** A list that is slow to read, such as a sort of all items, is refreshed so that it takes a tenth of the time. */
function pauseAfter(took: number): number {
  return Math.min(PAUSE_MS_MAX, Math.max(REFRESH_MS, 9 * took));
}

type Query = Readonly<Record<string, string | undefined>>;

interface ListProps<Row> extends Omit<TableProps<Row>, 'rows'> {
  /** Keeps the rows that have this text in a field. */
  readonly search?: string | undefined;
  /** Renders the rows of a page, instead of a plain table. */
  readonly show?: (table: TableProps<Row>, reload: () => void) => JSX.Element;
}

interface PagedProps<Row> extends Omit<ListProps<Row>, 'sort'> {
  readonly path: string;
  readonly query?: Query;
  /** Returns the path that serves an order. Without it, the browser sorts. */
  readonly sortedPath?: (sort: Sort | undefined) => string;
}

/** The address has the column in `sort`, such as `added`, or `-added` for descending order. */
export function PagedTable<Row>({
  path,
  query,
  sortedPath,
  ...list
}: PagedProps<Row>): JSX.Element {
  const wanted = readRoute(location.hash).query.get('sort') ?? '';
  const sort = sortOf(list.columns, wanted);
  const columns = list.columns.map((column) => withSortLink(column, wanted));
  const asked = withQuery(sortedPath === undefined ? path : sortedPath(sort), { ...query });
  const Rows = needsAllRows(list.search, sort, sortedPath !== undefined)
    ? LoadedPages<Row>
    : ServedPages<Row>;
  // The key resets the table to its first page when the query changes.
  return (
    <Rows
      key={`${asked} ${wanted} ${list.search}`}
      {...list}
      asked={asked}
      columns={columns}
      sort={sort}
    />
  );
}

function needsAllRows(
  search: string | undefined,
  sort: Sort | undefined,
  isServed: boolean,
): boolean {
  return Boolean(search) || (sort !== undefined && !isServed);
}

function sortOf<Row>(columns: readonly Column<Row>[], wanted: string): Sort | undefined {
  const name = wanted.replace(/^-/, '');
  const column = columns.find(({ title, sortBy }) => sortBy && title.toLowerCase() === name);
  return column?.sortBy === undefined
    ? undefined
    : { title: column.title, by: column.sortBy, isDescending: name !== wanted };
}

function withSortLink<Row>(column: Column<Row>, wanted: string): Column<Row> {
  if (column.sortBy === undefined) return column;
  const name = column.title.toLowerCase();
  const [first, second] = column.isNumber === true ? [`-${name}`, name] : [name, `-${name}`];
  const href = linkWith({ sort: wanted === first ? second : first });
  return { ...column, header: <a href={href}>{column.title}</a> };
}

type PagesProps<Row> = ListProps<Row> & { readonly asked: string };

function showTable<Row>(table: TableProps<Row>): JSX.Element {
  return <Table {...table} />;
}

function ServedPages<Row>({ asked, show = showTable, ...table }: PagesProps<Row>): JSX.Element {
  /** The cursors of the visited pages after the first. */
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const from = cursors.at(-1);
  const answer = useReads(
    `${asked} ${from}`,
    (get) => readRows<Row>(get, asked, PAGE_ROWS, from),
    pauseAfter,
  );
  return (
    <PollView of={answer}>
      {({ items, cursor }) => (
        <>
          {show({ ...table, rows: items }, answer.reload)}
          <Pager
            label={table.label}
            page={cursors.length}
            hasNext={cursor !== null}
            onTurn={(page) => setCursors([...cursors, String(cursor)].slice(0, page))}
          />
        </>
      )}
    </PollView>
  );
}

function comparisonOf<Row>({ sort }: ListProps<Row>): Arrangement<Row>['compare'] {
  if (sort === undefined) return undefined;
  const sortBy = sort.by as (row: Row) => SortValue;
  return (one, other) => compareValues(sortBy(one), sortBy(other), sort.isDescending);
}

function LoadedPages<Row>({ asked, show = showTable, ...table }: PagesProps<Row>): JSX.Element {
  const [page, setPage] = useState(0);
  const [read, onProgress] = useState(0);
  const end = (page + 1) * PAGE_ROWS;
  const count = Math.ceil(end / KEPT_ROWS) * KEPT_ROWS + 1;
  const { search = '' } = table;
  const answer = useReads(
    `${asked} ${count}`,
    (get) =>
      findFirst<Row>((cursor) => get(withQuery(asked, { limit: LIMIT_MAX, cursor })), {
        search,
        compare: comparisonOf(table),
        count,
        onProgress,
      }),
    pauseAfter,
  );
  return (
    <PollView of={answer} progress={read > 0 && `${formatNumber(read)} rows`}>
      {(rows) => (
        <>
          {show({ ...table, rows: rows.slice(end - PAGE_ROWS, end) }, answer.reload)}
          <Pager label={table.label} page={page} hasNext={end < rows.length} onTurn={setPage} />
        </>
      )}
    </PollView>
  );
}

interface PagerProps {
  readonly label: string;
  /** From 0. */
  readonly page: number;
  readonly hasNext: boolean;
  readonly onTurn: (page: number) => void;
}

function Pager({ label, page, hasNext, onTurn }: PagerProps): JSX.Element | null {
  if (page === 0 && !hasNext) return null;
  return (
    <nav class="pages" aria-label={`Pages of ${label}`}>
      <button type="button" disabled={page === 0} onClick={() => onTurn(page - 1)}>
        Previous
      </button>
      <span>Page {page + 1}</span>
      <button type="button" disabled={!hasNext} onClick={() => onTurn(page + 1)}>
        Next
      </button>
    </nav>
  );
}
