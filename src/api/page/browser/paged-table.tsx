/**
 * A list of any length. In the API's order it is read page by page, so that every row is reachable. To search or to
 * sort by something else, the browser reads up to `LOADED_MAX` rows, and says so if there are more.
 */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { withQuery } from './api.ts';
import { formatCount } from './format.ts';
import { REFRESH_MS, useReads } from './hooks.ts';
import { PollView } from './poll-view.tsx';
import type { List } from './responses.ts';
import { linkWith, readRoute } from './route.ts';
import { readRows, searchRows, sortRows } from './rows.ts';
import { type Column, type Sort, Table, type TableProps } from './table.tsx';

const PAGE_ROWS = 50;
const LOADED_MAX = 5_000;
const LOADED_REFRESH_MS = 10_000;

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
  /** The values of `sort` in the address that the API can serve, with their parameters. */
  readonly orders?: Readonly<Record<string, Query>>;
}

/** The address has the column in `sort`, such as `added`, or `-added` for descending order. */
export function PagedTable<Row>({
  path,
  query,
  orders = {},
  ...list
}: PagedProps<Row>): JSX.Element {
  const wanted = readRoute(location.hash).query.get('sort') ?? '';
  const sort = sortOf(list.columns, wanted);
  const columns = list.columns.map((column) => withSortLink(column, wanted));
  const asked = withQuery(path, { ...query, ...orders[wanted] });
  const Rows = needsAllRows(list.search, sort, wanted in orders)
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
  return column && { title: column.title, isDescending: name !== wanted };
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
  const answer = useReads(`${asked} ${from}`, (get) => readRows<Row>(get, asked, PAGE_ROWS, from));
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

function arrange<Row>(
  { items }: List<Row>,
  { columns, sort, search }: ListProps<Row>,
): readonly Row[] {
  const found = search ? searchRows(items, search) : items;
  if (sort === undefined) return found;
  const { sortBy } = columns.find(({ title }) => title === sort.title) as Required<Column<Row>>;
  return sortRows(found, sortBy, sort.isDescending);
}

function LoadedPages<Row>({ asked, show = showTable, ...table }: PagesProps<Row>): JSX.Element {
  const [page, setPage] = useState(0);
  const [every, setEvery] = useState(LOADED_REFRESH_MS);
  const answer = useReads(
    asked,
    async (get) => {
      const list = await readRows<Row>(get, asked, LOADED_MAX);
      setEvery(list.items.length > 4 * PAGE_ROWS ? LOADED_REFRESH_MS : REFRESH_MS);
      return { rows: arrange(list, table), isPartial: list.cursor !== null };
    },
    every,
  );
  const end = (page + 1) * PAGE_ROWS;
  return (
    <PollView of={answer}>
      {({ rows, isPartial }) => (
        <>
          {isPartial && (
            <p class="notice warn">
              Only the first {formatCount(LOADED_MAX)} rows were searched and sorted. Narrow the
              filters to cover all.
            </p>
          )}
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
