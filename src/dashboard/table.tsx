/** The table that all lists use. */
import type { ComponentChildren, JSX } from 'preact';
import type { SortValue } from '../base/sort-values.ts';
import { escapeContent } from './poll-view.tsx';

export interface Column<Row> {
  readonly title: string;
  /** Null, false and `–` are empty cells, which a phone leaves out. */
  readonly cell: (row: Row) => ComponentChildren;
  readonly isNumber?: boolean;
  /** `minor` is left out on a phone, `bare` has no label there, and `wide` takes the spare width. */
  readonly kind?: 'minor' | 'bare' | 'wide' | 'select';
  /** Replaces the title in the header. */
  readonly header?: ComponentChildren;
  /** Makes a `PagedTable` sortable by this column: the value of a row, or the column's name in the API. */
  readonly sortBy?: ((row: Row) => SortValue) | string;
}

export interface Sort {
  readonly title: string;
  readonly by: NonNullable<Column<never>['sortBy']>;
  readonly isDescending: boolean;
}

export interface TableProps<Row> {
  /** The table's label for screen readers. */
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  /** Shown instead of the table if there are no rows. */
  readonly empty: ComponentChildren;
  readonly sort?: Sort | undefined;
}

function classOf<Row>({ isNumber, kind }: Column<Row>): string {
  return [isNumber === true ? 'number' : '', kind].join(' ');
}

function directionOf(title: string, sort?: Sort): 'ascending' | 'descending' | undefined {
  if (sort?.title !== title) return undefined;
  return sort.isDescending ? 'descending' : 'ascending';
}

/** Renders a table. On a phone, the cells of a row flow in a few lines, to avoid horizontal scrolling. */
export function Table<Row>(props: TableProps<Row>): JSX.Element {
  const { label, columns, rows, keyOf, empty, sort } = props;
  if (rows.length === 0) return <p class="empty">{empty}</p>;
  return (
    <div class="list">
      <table aria-label={label}>
        <thead>
          <tr>
            {columns.map((column) => (
              <th
                key={column.title}
                scope="col"
                class={classOf(column)}
                aria-sort={directionOf(column.title, sort)}
              >
                {column.header ?? column.title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={keyOf(row)}>{columns.map((column) => cellOf(column, row))}</tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

const EMPTY: readonly ComponentChildren[] = [null, false, '–'];

function cellOf<Row>(column: Column<Row>, row: Row): JSX.Element {
  const content = column.cell(row);
  const names = `${classOf(column)} ${EMPTY.includes(content) ? 'blank' : ''}`;
  return (
    <td key={column.title} data-title={column.title} class={names}>
      {escapeContent(content)}
    </td>
  );
}
