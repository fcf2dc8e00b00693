/** HTTP endpoints for the records that `main` keeps about other groups: job summaries and retained sealed logs. */
import { z } from 'zod';
import { SEALED_LOGS } from '../../projections/groups/sealed-logs.ts';
import { GROUP_SUMMARIES } from '../../projections/groups/summaries.ts';
import { pageOfRows } from '../../projections/tables/page.ts';
import { pageOf } from '../responses/parts.ts';
import type { Endpoint } from '../endpoint/endpoint.ts';
import { list, LIST } from '../endpoint/list.ts';
import { query } from '../endpoint/query.ts';

const GroupSummary = GROUP_SUMMARIES.schema.meta({
  id: 'GroupSummary',
  description: 'The jobs of a group besides `main`, as its leader last reported them.',
});

const SealedGroup = SEALED_LOGS.schema.meta({
  id: 'SealedGroup',
  description: 'A sealed group whose log is kept.',
});

const NAMED = {
  ...LIST,
  name: z.string().max(255).optional().describe('Only groups of this name.'),
};

function byName(name: string | undefined) {
  return { index: 'by_name', prefix: name === undefined ? [] : [name] };
}

export const OTHER_GROUPS: readonly Endpoint[] = [
  query({
    path: '/v1/groups/summaries',
    operation: 'listGroupSummaries',
    summary: 'List the groups that have jobs, with the number of jobs in each status.',
    response: pageOf(GroupSummary).meta({
      id: 'GroupSummaryPage',
      description: 'A page of summaries of groups.',
    }),
    query: NAMED,
    consistency: 'local',
    reply: ({ group, query: asked }) =>
      list(asked, (page) =>
        pageOfRows(group.machine.tables.of(GROUP_SUMMARIES), byName(asked.name), page),
      ),
  }),
  query({
    path: '/v1/groups/sealed',
    operation: 'listSealedGroups',
    summary: 'List the sealed groups whose logs can still be read.',
    response: pageOf(SealedGroup).meta({
      id: 'SealedGroupPage',
      description: 'A page of sealed groups.',
    }),
    query: NAMED,
    consistency: 'local',
    reply: ({ group, query: asked }) =>
      list(asked, (page) =>
        pageOfRows(group.machine.tables.of(SEALED_LOGS), byName(asked.name), page),
      ),
  }),
];
