/** The training view, which lists the games and model of each configuration, and the state of its next run. */
import type { JSX } from 'preact';
import type { TrainingView as Training } from '../../../../projections/training/training-queries.ts';
import { send } from '../api.ts';
import { Action, Badge, type Column, PagedTable } from '../components.tsx';
import { linkTo } from '../route.ts';
import { useHasRole } from '../session.tsx';
import { formatCount, formatDateTime } from '../format.ts';

const COLUMNS: readonly Column<Training>[] = [
  { title: 'Configuration', cell: ({ config }) => config },
  { title: 'State', cell: ({ state }) => <Badge>{state.replace('_', ' ')}</Badge> },
  {
    title: 'New games',
    cell: ({ new_games, thresholds }) =>
      `${formatCount(new_games)} of ${formatCount(thresholds.min_games)}`,
    isNumber: true,
  },
  { title: 'Runs', cell: ({ completed_runs }) => formatCount(completed_runs), isNumber: true },
  { title: 'Elo', cell: ({ elo }) => elo ?? '–', isNumber: true },
  { title: 'Model', cell: ({ model }) => model ?? '–' },
  {
    title: 'Last run',
    cell: ({ work_id }) =>
      work_id === null ? '–' : <a href={linkTo('work', work_id)}>{work_id}</a>,
  },
  { title: 'Next run', cell: ({ due_at }) => (due_at === null ? '–' : formatDateTime(due_at)) },
];

const RESUME: Column<Training> = {
  title: 'Action',
  cell: ({ config, state }) =>
    state === 'paused' && (
      <Action act={() => send('POST', `/v1/training/${config}/resume`, {})}>Resume</Action>
    ),
};

export function TrainingView(): JSX.Element {
  const columns = useHasRole('operator') ? [...COLUMNS, RESUME] : COLUMNS;
  return (
    <>
      <h1>Training</h1>
      <PagedTable<Training>
        label="Training"
        path="/v1/training"
        columns={columns}
        keyOf={({ config }) => config}
        empty="No games were reported. Report some with: quorate training report"
      />
    </>
  );
}
