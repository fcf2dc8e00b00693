/** Components shared by all views: tables, badges, buttons, filters, and empty and error states. */
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { List } from './responses.ts';
import { withQuery } from './api.ts';
import { useAction, usePolling, type PollResult } from './hooks.ts';
import { escapeInvisible } from './format.ts';

/** Escapes invisible characters in string content, which may come from users. */
function escapeContent(content: ComponentChildren): ComponentChildren {
  return typeof content === 'string' ? escapeInvisible(content) : content;
}

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  readonly isNumber?: boolean;
}

interface TableProps<Row> {
  /** The table's label for screen readers. */
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  /** Shown instead of the table if there are no rows. */
  readonly empty: ComponentChildren;
}

/** Renders a table. On a phone, each row becomes a block of labelled lines to avoid horizontal scrolling. */
export function Table<Row>(props: TableProps<Row>): JSX.Element {
  const { label, columns, rows, keyOf, empty } = props;
  if (rows.length === 0) return <p class="empty">{empty}</p>;
  return (
    <table aria-label={label}>
      <thead>
        <tr>
          {columns.map(({ title, isNumber }) => (
            <th key={title} scope="col" class={isNumber === true ? 'number' : ''}>
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={keyOf(row)}>
            {columns.map(({ title, cell, isNumber }) => (
              <td key={title} data-title={title} class={isNumber === true ? 'number' : ''}>
                {escapeContent(cell(row))}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

interface PagedProps<Row> extends Omit<TableProps<Row>, 'rows'> {
  readonly path: string;
  readonly query?: Readonly<Record<string, string | undefined>>;
}

const PAGE_ROWS = 50;

/** Renders a list of any length page by page, so that every row of the API is reachable. */
export function PagedTable<Row>({ path, query = {}, ...table }: PagedProps<Row>): JSX.Element {
  const asked = withQuery(path, { limit: PAGE_ROWS, ...query });
  // The key resets the table to its first page when the query changes.
  return <Pages key={asked} asked={asked} {...table} />;
}

function Pages<Row>({
  asked,
  ...table
}: Omit<TableProps<Row>, 'rows'> & { readonly asked: string }): JSX.Element {
  /** The cursors of the visited pages after the first. */
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const cursor = cursors.at(-1);
  const at = cursor === undefined ? asked : `${asked}&cursor=${encodeURIComponent(cursor)}`;
  const answer = usePolling<List<Row>>(at);
  const next = answer.data?.cursor ?? null;
  return (
    <PollView of={answer}>
      {({ items }) => (
        <>
          <Table rows={items} {...table} />
          {(cursors.length > 0 || next !== null) && (
            <nav class="pages" aria-label={`Pages of ${table.label}`}>
              <button
                type="button"
                disabled={cursors.length === 0}
                onClick={() => setCursors(cursors.slice(0, -1))}
              >
                Previous
              </button>
              <span>Page {cursors.length + 1}</span>
              <button
                type="button"
                disabled={next === null}
                onClick={() => next !== null && setCursors([...cursors, next])}
              >
                Next
              </button>
            </nav>
          )}
        </>
      )}
    </PollView>
  );
}

/** Renders the latest response, with an error message above it if the latest request failed. */
export function PollView<Answer>({
  of: { data, error },
  children,
}: {
  readonly of: PollResult<Answer>;
  readonly children: (data: Answer) => ComponentChildren;
}): JSX.Element {
  return (
    <>
      {error !== undefined && <ErrorMessage>{error.message}</ErrorMessage>}
      {data === undefined ? error === undefined && <p class="empty">Loading…</p> : children(data)}
    </>
  );
}

export function ErrorMessage({ children }: { readonly children: ComponentChildren }): JSX.Element {
  return (
    <p class="trouble" role="alert">
      {escapeContent(children)}
    </p>
  );
}

const TONES: Readonly<Record<string, string>> = {
  completed: 'good',
  healthy: 'good',
  up: 'good',
  leader: 'good',
  alive: 'good',
  running: 'busy',
  claimed: 'busy',
  held: 'busy',
  assigned: 'busy',
  throttle: 'warn',
  timeout: 'warn',
  partial: 'warn',
  delayed: 'warn',
  paused: 'warn',
  suspect: 'warn',
  drained: 'warn',
  degraded: 'warn',
  overloaded: 'bad',
  benched: 'bad',
  failed: 'bad',
  dead: 'bad',
  reject: 'bad',
  refused: 'bad',
  down: 'bad',
  unavailable: 'bad',
};

export function Badge({ children }: { readonly children: string }): JSX.Element {
  return <span class={`badge ${TONES[children] ?? ''}`}>{children}</span>;
}

interface ActionProps {
  readonly children: ComponentChildren;
  readonly act: () => Promise<unknown>;
  /** A confirmation prompt for actions that cannot be undone. */
  readonly confirm?: string | undefined;
}

export function Action({ children, act, confirm }: ActionProps): JSX.Element {
  const { run, isRunning, error } = useAction(act);
  const start = (): void => {
    if (confirm === undefined || window.confirm(confirm)) run();
  };
  return (
    <>
      <button type="button" disabled={isRunning} onClick={start}>
        {children}
      </button>
      {error !== undefined && <ErrorMessage>{error}</ErrorMessage>}
    </>
  );
}

export function Json({ value }: { readonly value: unknown }): JSX.Element {
  return <pre tabIndex={0}>{escapeInvisible(JSON.stringify(value, null, 2))}</pre>;
}

interface ChoiceProps {
  readonly label: string;
  readonly value: string;
  readonly options: readonly string[];
  /** If true, the option `any` is omitted. */
  readonly isRequired?: boolean;
  readonly onChange: (value: string) => void;
}

export function Choice({ label, value, options, isRequired, onChange }: ChoiceProps): JSX.Element {
  return (
    <label>
      {label}
      <select value={value} onChange={({ currentTarget }) => onChange(currentTarget.value)}>
        {isRequired !== true && <option value="">any</option>}
        {options.map((option) => (
          <option key={option} value={option}>
            {option}
          </option>
        ))}
      </select>
    </label>
  );
}

interface TextFilterProps {
  readonly label: string;
  readonly value: string;
  readonly example: string;
  readonly onChange: (value: string) => void;
}

/** Renders a text filter that takes effect on Enter or on blur, not on every keystroke. */
export function TextFilter({ label, value, example, onChange }: TextFilterProps): JSX.Element {
  return (
    <label>
      {label}
      <input
        type="text"
        value={value}
        placeholder={example}
        onChange={({ currentTarget }) => onChange(currentTarget.value.trim())}
      />
    </label>
  );
}

interface FactProps {
  readonly name: string;
  readonly children: ComponentChildren;
}

/** Renders one row of a `<dl class="facts">`. */
export function Fact({ name, children }: FactProps): JSX.Element {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{escapeContent(children)}</dd>
    </div>
  );
}
