/** HTTP endpoints for training. Workers report games, and operators configure the runs. */
import { z } from 'zod';
import { listTraining, trainingView } from '../../projections/training/training-queries.ts';
import { CONFIG, THRESHOLDS } from '../../projections/training/training-table.ts';
import { type TablesAt, TRAINING_STATES } from '../../projections/training/trigger.ts';
import type { Group } from '../../protocols/group/group.ts';
import { COUNT, INDEX, OBJECT, TIME } from '../../projections/state-machine/fields.ts';
import { pageOf } from '../responses/parts.ts';
import { Requirements } from '../responses/work.ts';
import { type Endpoint, ok } from '../endpoint/endpoint.ts';
import { withStrictChecks } from '../endpoint/strict-request.ts';
import { list, LIST } from '../endpoint/list.ts';
import { notFound, now, query } from '../endpoint/query.ts';
import { command } from '../endpoint/write.ts';

const Training = z
  .object({
    config: CONFIG,
    state: z
      .enum(TRAINING_STATES)
      .describe('Why no run is triggered; `ready`: one is about to be.'),
    queue: z.string().describe('The queue that runs are added to.'),
    requires: Requirements,
    parameters: OBJECT.describe('Passed on in the `config` of each run.'),
    games: COUNT.describe('All games that were reported.'),
    new_games: COUNT.describe('Games that no completed run has used.'),
    priority: COUNT.describe('The priority that a run would get now.'),
    due_at: TIME.nullable().describe(
      'When the next run comes without further reports; null: time alone brings none.',
    ),
    fresh_at: TIME.describe('When the last run was completed, or the configuration was added.'),
    work_id: z.string().nullable().describe('The newest run.'),
    triggered_at: TIME.nullable().describe('When the newest run was triggered.'),
    completed_runs: COUNT.describe('Runs that were completed.'),
    stagnant_runs: COUNT.describe('Runs in a row that gained too little.'),
    candidate: z
      .object({ model: z.string().nullable().describe('Its name, if the run gave one.') })
      .nullable()
      .describe('The model of a completed run that waits for its rating.'),
    model: z.string().nullable().describe('The promoted model.'),
    elo: z.int().nullable().describe('The rating of the promoted model.'),
    thresholds: THRESHOLDS.describe('The settings in force.'),
    changed_index: INDEX,
  })
  .meta({ id: 'Training', description: 'A configuration that models are trained for.' });

function present(group: Group): TablesAt {
  return { tables: group.machine.tables, at: now(group).now };
}

const path = '/v1/training/{config}';

const ENDPOINTS: readonly Endpoint[] = [
  query({
    path: '/v1/training',
    operation: 'listTraining',
    summary: 'List the training configurations.',
    response: pageOf(Training).meta({
      id: 'TrainingPage',
      description: 'A page of training configurations.',
    }),
    query: LIST,
    consistency: 'local',
    reply: ({ group, query: asked }) => list(asked, (page) => listTraining(present(group), page)),
  }),
  query({
    path,
    operation: 'getTraining',
    summary: 'Get a training configuration.',
    response: Training,
    params: { config: CONFIG },
    consistency: 'linearizable',
    problems: ['not-found'],
    reply: ({ group, params: { config } }) => {
      const view = trainingView(present(group), config);
      // Reports and runs do not change the ETag, so this endpoint never returns 304.
      return view === undefined
        ? notFound(`training configuration ${config}`)
        : ok(view, { etag: `"${view.changed_index}"` });
    },
  }),
  {
    ...command({ method: 'PUT', path, type: 'configure_training', problems: ['conflict'] }),
    operation: 'configureTraining',
  },
  {
    ...command({
      method: 'POST',
      path: `${path}/report`,
      type: 'report_training',
      problems: ['conflict'],
    }),
    operation: 'reportTraining',
  },
  {
    ...command({
      method: 'POST',
      path: `${path}/resume`,
      type: 'resume_training',
      problems: ['not-found'],
    }),
    operation: 'resumeTraining',
  },
  {
    ...command({ method: 'DELETE', path, type: 'delete_training', problems: ['not-found'] }),
    operation: 'deleteTraining',
  },
];

export const TRAINING = ENDPOINTS.map(withStrictChecks);
