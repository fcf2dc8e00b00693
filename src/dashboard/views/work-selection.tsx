/** The table of items with a box in each row, and the actions for the selected items or for all that match. */
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Status } from '../../base/work-statuses.ts';
import { changeAll, findAll, type Run, type Source, statusesFor } from '../bulk.ts';
import { ErrorMessage } from '../components.tsx';
import { escapeInvisible, formatNumber, formatCount } from '../format.ts';
import { isPast } from '../moment.ts';
import type { Work } from '../responses.ts';
import { useHasRole } from '../session.tsx';
import { type Column, Table, type TableProps } from '../table.tsx';
import { CANCEL, isIn, RETRY, type Verb } from '../work-facts.ts';

interface SelectableProps {
  readonly table: TableProps<Work>;
  readonly source: Source;
  readonly onChanged: () => void;
}

export function SelectableTable({ table, source, onChanged }: SelectableProps): JSX.Element {
  // An item stays selected when newer ones push it off the page.
  const [chosen, choose] = useState<readonly Work[]>([]);
  const task = useTask(() => {
    choose([]);
    onChanged();
  });
  if (!useHasRole('worker')) return <Table {...table} />;
  const selected = chosen.map((item) => table.rows.find((row) => isSame(row, item)) ?? item);
  return (
    <>
      <div class="bulk">
        {[RETRY, CANCEL].map((verb) => (
          <BulkButton key={verb.name} {...{ verb, selected, source, task }} rows={table.rows} />
        ))}
        <TaskStatus task={task} />
      </div>
      <Table {...table} columns={[selectColumn(table.rows, selected, choose), ...table.columns]} />
    </>
  );
}

function isSame(one: Work, other: Work): boolean {
  return one.work_id === other.work_id;
}

function without(items: readonly Work[], others: readonly Work[]): readonly Work[] {
  return items.filter((item) => !others.some((other) => isSame(item, other)));
}

function selectColumn(
  rows: readonly Work[],
  selected: readonly Work[],
  choose: (items: readonly Work[]) => void,
): Column<Work> {
  const box = (label: string, own: readonly Work[]): JSX.Element => (
    <input
      type="checkbox"
      aria-label={label}
      disabled={isPast()}
      checked={without(own, selected).length === 0}
      onChange={({ currentTarget: { checked } }) =>
        choose([...without(selected, own), ...(checked ? own : [])])
      }
    />
  );
  return {
    title: 'Select',
    kind: 'select',
    header: box('Select this page', rows),
    cell: (item) => box(`Select ${item.work_id}`, [item]),
  };
}

interface Task {
  readonly start: (work: (run: Run) => Promise<void>) => void;
  /** Undefined unless it runs. */
  readonly stop: (() => void) | undefined;
  readonly text: string;
  readonly error: string | undefined;
}

/** Runs one long action at a time. Leaving the list stops it after the batch in flight. */
function useTask(onEnd: () => void): Task {
  const [text, report] = useState('');
  const [error, setError] = useState<string>();
  const [isRunning, setRunning] = useState(false);
  const stopping = useRef(new AbortController());
  const stop = (): void => stopping.current.abort();
  useEffect(() => stop, []);
  const start: Task['start'] = (work) => {
    const { signal } = (stopping.current = new AbortController());
    setError(undefined);
    setRunning(true);
    work({ signal, report })
      .catch((fault: unknown) => (signal.aborted ? report('') : setError((fault as Error).message)))
      .finally(() => {
        setRunning(false);
        onEnd();
      });
  };
  return { start, stop: isRunning ? stop : undefined, text, error };
}

function TaskStatus({ task: { stop, text, error } }: { readonly task: Task }): JSX.Element {
  return (
    <>
      {stop !== undefined && (
        <button type="button" onClick={stop}>
          Stop
        </button>
      )}
      <span role="status">{escapeInvisible(text)}</span>
      {error !== undefined && <ErrorMessage>{error}</ErrorMessage>}
    </>
  );
}

interface BulkProps {
  readonly verb: Verb;
  readonly rows: readonly Work[];
  readonly selected: readonly Work[];
  readonly source: Source;
  readonly task: Task;
}

/** Returns the statuses that the button applies to, and the rows of this page that have them. */
function scopeOf({ verb, rows, selected, source }: BulkProps): {
  statuses: readonly Status[];
  here: readonly Work[];
} {
  const [statuses, candidates] =
    selected.length === 0 ? [statusesFor(verb, source), rows] : [verb.statuses, selected];
  return { statuses, here: candidates.filter((item) => isIn(statuses, item)) };
}

/** Asks before it changes anything, with the exact number of items. */
async function confirmAndChange(props: BulkProps, run: Run): Promise<void> {
  const { verb, selected, source } = props;
  const { statuses, here } = scopeOf(props);
  const found = selected.length === 0 ? await findAll(source, statuses, run) : here;
  run.report('');
  if (found.length === 0) return run.report('No item matches any more.');
  if (window.confirm(`${verb.title} ${formatCount(found.length, 'item')}?`))
    await changeAll(verb, { found, statuses }, run);
}

function labelOf(props: BulkProps): string | undefined {
  const { verb, selected } = props;
  const { length } = scopeOf(props).here;
  if (length === 0) return undefined;
  return selected.length === 0
    ? `${verb.title} all that match…`
    : `${verb.title} ${formatNumber(length)} selected…`;
}

function BulkButton(props: BulkProps): JSX.Element | null {
  const { verb, task } = props;
  const label = labelOf(props);
  if (!useHasRole(verb.role) || label === undefined) return null;
  return (
    <button
      type="button"
      disabled={isPast() || task.stop !== undefined}
      onClick={() => task.start((run) => confirmAndChange(props, run))}
    >
      {label}
    </button>
  );
}
