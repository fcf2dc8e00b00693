/** What every view is made of: tables, badges, buttons, and what is said when there is nothing to show. */
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { List } from './answers.ts';
import { withQuery } from './api.ts';
import { useAction, useAnswer, type Fresh } from './hooks.ts';
import { visible } from './words.ts';

/** Plain text may come from users. */
function shown(content: ComponentChildren): ComponentChildren {
  return typeof content === 'string' ? visible(content) : content;
}

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  readonly isNumber?: boolean;
}

interface TableProps<Row> {
  /** Says what the table holds, for screen readers. */
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  /** Shown instead of a table without rows. */
  readonly empty: ComponentChildren;
}

/** On a phone each row becomes a block of labelled lines, so nothing scrolls sideways. */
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
                {shown(cell(row))}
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

/** A list of any length, page by page: every row the API has can be reached. */
export function PagedTable<Row>({ path, query = {}, ...table }: PagedProps<Row>): JSX.Element {
  const asked = withQuery(path, { limit: PAGE_ROWS, ...query });
  // Another question starts at its own first page.
  return <Pages key={asked} asked={asked} {...table} />;
}

function Pages<Row>({
  asked,
  ...table
}: Omit<TableProps<Row>, 'rows'> & { readonly asked: string }): JSX.Element {
  /** Where each page after the first begins. */
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const cursor = cursors.at(-1);
  const at = cursor === undefined ? asked : `${asked}&cursor=${encodeURIComponent(cursor)}`;
  const answer = useAnswer<List<Row>>(at);
  const next = answer.data?.cursor ?? null;
  return (
    <Answered of={answer}>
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
    </Answered>
  );
}

/** The newest answer, with a note above it when the node has stopped answering. */
export function Answered<Answer>({
  of: { data, error },
  children,
}: {
  readonly of: Fresh<Answer>;
  readonly children: (data: Answer) => ComponentChildren;
}): JSX.Element {
  return (
    <>
      {error !== undefined && <Trouble>{error.message}</Trouble>}
      {data === undefined ? error === undefined && <p class="empty">Loading…</p> : children(data)}
    </>
  );
}

export function Trouble({ children }: { readonly children: ComponentChildren }): JSX.Element {
  return (
    <p class="trouble" role="alert">
      {shown(children)}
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
  /** Asked before anything is done that cannot be undone. */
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
      {error !== undefined && <Trouble>{error}</Trouble>}
    </>
  );
}

export function Json({ value }: { readonly value: unknown }): JSX.Element {
  return <pre tabIndex={0}>{visible(JSON.stringify(value, null, 2))}</pre>;
}

interface ChoiceProps {
  readonly label: string;
  readonly value: string;
  readonly options: readonly string[];
  /** Leaves out the option `any`. */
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

/** Takes effect on Enter or when the field is left, not with every letter. */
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

/** A line of a `<dl class="facts">`. */
export function Fact({ name, children }: FactProps): JSX.Element {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{shown(children)}</dd>
    </div>
  );
}
