/** The training view, which lists the games and model of each configuration, and the state of its next run. */
import type { JSX } from 'preact';
import type { TrainingView as Training } from '../../projections/training/training-queries.ts';
import { send } from '../api.ts';
import {
  Action,
  Badge,
  type Column,
  Count,
  Heading,
  PagedTable,
  Search,
  searchIn,
} from '../components.tsx';
import { linkTo, type Route } from '../route.ts';
import { useHasRole } from '../session.tsx';
import { COMPLETED_RUNS } from '../story-reads.ts';
import { HistoryPage, type HistoryPart } from '../story.tsx';
import { formatNumber, formatDateTime } from '../format.ts';

/** The runs come from the log, because their items are removed some time after they end. */
const RUNS: HistoryPart = { name: 'runs', title: 'Completed runs', select: COMPLETED_RUNS };

const COLUMNS: readonly Column<Training>[] = [
  {
    title: 'Configuration',
    sortBy: (row) => row.config,
    cell: ({ config }) => <a href={linkTo('training', config)}>{config}</a>,
  },
  {
    title: 'State',
    kind: 'bare',
    sortBy: (row) => row.state,
    cell: ({ state }) => <Badge>{state.replace('_', ' ')}</Badge>,
  },
  {
    title: 'New games',
    sortBy: (row) => row.new_games,
    cell: ({ new_games, thresholds }) =>
      `${formatNumber(new_games)} of ${formatNumber(thresholds.min_games)}`,
    isNumber: true,
  },
  {
    title: 'Runs',
    sortBy: (row) => row.completed_runs,
    cell: ({ config, completed_runs }) => (
      <Count of={completed_runs} href={linkTo('training', config, { only: RUNS.name })} />
    ),
    isNumber: true,
  },
  { title: 'Elo', sortBy: (row) => row.elo, cell: ({ elo }) => elo ?? '–', isNumber: true },
  { title: 'Model', cell: ({ model }) => model ?? '–' },
  {
    title: 'Last run',
    cell: ({ work_id }) =>
      work_id === null ? '–' : <a href={linkTo('work', work_id)}>{work_id}</a>,
  },
  {
    title: 'Next run',
    sortBy: (row) => row.due_at,
    cell: ({ due_at }) => (due_at === null ? '–' : formatDateTime(due_at)),
  },
];

const RESUME: Column<Training> = {
  title: 'Action',
  kind: 'bare',
  cell: ({ config, state }) =>
    state === 'paused' && (
      <Action act={() => send('POST', `/v1/training/${config}/resume`, {})}>Resume</Action>
    ),
};

export function TrainingView({ route }: { readonly route: Route }): JSX.Element {
  const columns = useHasRole('operator') ? [...COLUMNS, RESUME] : COLUMNS;
  if (route.id !== '')
    return (
      <HistoryPage kind="training" id={route.id} parent={['training', 'Training']} part={RUNS} />
    );
  return (
    <>
      <Heading title="Training" />
      <div class="filters">
        <Search route={route} />
      </div>
      <PagedTable<Training>
        label="Training"
        path="/v1/training"
        columns={columns}
        search={searchIn(route)}
        keyOf={({ config }) => config}
        empty="No games were reported. Report some with: quorate training report"
      />
    </>
  );
}
