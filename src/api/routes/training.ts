/** HTTP endpoints for training. Workers report games, and operators configure the runs. */
import {
  listTraining,
  Training,
  trainingView,
} from '../../projections/training/training-queries.ts';
import { CONFIG } from '../../projections/training/training-table.ts';
import type { TablesAt } from '../../projections/training/trigger.ts';
import type { Group } from '../../protocols/group/group.ts';
import { pageOf } from '../responses/parts.ts';
import { type Endpoint, ok } from '../endpoint/endpoint.ts';
import { withStrictChecks } from '../endpoint/strict-request.ts';
import { list, LIST } from '../endpoint/list.ts';
import { notFound, now, query } from '../endpoint/query.ts';
import { command } from '../endpoint/write.ts';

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
