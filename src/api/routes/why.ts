/** `GET /v1/why/{kind}/{id}` tells what happened to a subject, from the log of `main` or of another group. */
import { z } from 'zod';
import { yieldTurn } from '../../base/real-clock.ts';
import { SUBJECT_KINDS } from '../../base/subject.ts';
import { decodeEntry } from '../../log/format/command.ts';
import { liveGroup } from '../../projections/groups/group-table.ts';
import { sealedLogByName } from '../../projections/groups/sealed-logs.ts';
import { decodeOutcome } from '../../projections/state-machine/stored-outcome.ts';
import { describePresentState } from '../../projections/why/present-state.ts';
import { readStory } from '../../projections/why/read-story.ts';
import type { DecidedEntry, StoryLog } from '../../projections/why/story-log.ts';
import { Story } from '../../projections/why/story.ts';
import type { Group } from '../../protocols/group/group.ts';
import { searchHistory } from '../../protocols/group/history-search.ts';
import type { RecordedEntry } from '../../protocols/group/history.ts';
import { type Endpoint, ok, type Reply } from '../endpoint/endpoint.ts';
import { CURSOR, cursorOf, LIMIT } from '../endpoint/fields.ts';
import { longQuery, now, type ReadRequest } from '../endpoint/query.ts';
import { GROUP_QUERY } from '../endpoint/target-group.ts';
import { PAST_TIME, resolveTime, TIME_FORMS } from '../endpoint/time-field.ts';

const PARAMS = {
  kind: z
    .enum(SUBJECT_KINDS)
    .describe('The kind of the subject, such as `work`, `lock` or `machine`.'),
  id: z.string().min(1).max(255).describe('Its id. Write a slash as %2F.'),
};

const QUERY = {
  ...GROUP_QUERY,
  since: PAST_TIME.optional().describe(`Only steps at or after this time: ${TIME_FORMS}.`),
  until: PAST_TIME.optional().describe('Only steps at or before this time.'),
  limit: LIMIT.default(100).describe(
    'The number of steps. The steps of one entry are never split.',
  ),
  repeats: z
    .enum(['fold', 'list'])
    .default('fold')
    .describe('`fold`: like entries, such as renewals, are one step. `list`: each is a step.'),
  cursor: CURSOR.refine(
    ([index]) => Number.isSafeInteger(index),
    'pass on the cursor of the previous page unchanged',
  )
    .optional()
    .describe('The `cursor` of the page before.'),
};

type Asked = ReadRequest<typeof PARAMS, typeof QUERY>;

function decode({ frame, outcome }: RecordedEntry): DecidedEntry {
  const entry = decodeEntry(frame);
  return { entry, outcome: decodeOutcome(outcome, entry.data) };
}

function storyLogOf({ serving, group: { history }, incoming }: Asked): StoryLog {
  const { clock } = serving.node;
  const [began, signal] = [clock.monotonic(), incoming.gone()];
  return {
    elapsed: () => clock.monotonic() - began,
    entry: async (index) => {
      const recorded = index < history.stored.first ? undefined : await history.entry(index);
      return recorded && decode(recorded);
    },
    async *search(search) {
      const from = Math.max(search.from, history.stored.first);
      for await (const { entries, covered } of searchHistory(history, {
        ...search,
        from,
        signal,
        yieldTurn,
      }))
        yield { entries: entries.map(decode), covered };
    },
  };
}

/** Returns the indexes that the request asks for. `from` is 1 if its time lies before the oldest kept entry. */
async function rangeOf({
  group,
  query: { since, until, cursor },
}: Asked): Promise<{ from: number; to: number }> {
  const { history } = group;
  const { first, last } = await history.applied();
  const before =
    since === undefined ? 0 : await history.indexAt(resolveTime(since, group.now()) - 1);
  const ends = [
    until && (await history.indexAt(resolveTime(until, group.now()))),
    ...firstOf(cursor),
  ];
  const to = Math.min(last, ...ends.filter((end) => typeof end === 'number'));
  return { from: Number(before >= first) * before + 1, to };
}

function firstOf(cursor: readonly unknown[] = []): readonly unknown[] {
  return cursor.slice(0, 1);
}

/** Returns the group with the name of a job, if it is live or its sealed log is kept. */
function groupOfJob(
  { machine: { tables } }: Group,
  { kind, id }: Asked['params'],
): string | undefined {
  const name = `job/${id}`;
  const isKept = (liveGroup(tables, name) ?? sealedLogByName(tables, name)) !== undefined;
  return kind === 'job' && isKept ? name : undefined;
}

async function tell(asked: Asked): Promise<Reply> {
  const { group, params, query, serving } = asked;
  const { tables } = group.machine;
  const state = describePresentState(tables, now(group), params);
  const { from, to } = await rangeOf(asked);
  const { first } = group.history.stored;
  const request = {
    subject: `${params.kind}:${params.id}`,
    from: Math.max(from, first),
    to,
    limit: query.limit,
    repeats: query.repeats,
  } as const;
  const { steps, next } = await readStory(storyLogOf(asked), tables, request);
  return ok({
    ...params,
    group: group.id.id,
    state,
    items: [...steps],
    ...(next === undefined
      ? { cursor: null, searched_to: request.from }
      : { cursor: cursorOf([next]), searched_to: next + 1 }),
    trimmed_before: from < first ? first : null,
    ...(group === serving.node.main && { continued_in: groupOfJob(group, params) }),
  } satisfies Story);
}

export const WHY: Endpoint = longQuery({
  path: '/v1/why/{kind}/{id}',
  operation: 'getStory',
  summary:
    'Tell what happened to an item, a lock, a job, an assignment or a machine, with actors and causes.',
  response: Story,
  params: PARAMS,
  query: QUERY,
  consistency: 'local',
  problems: ['compacted', 'unknown-group'],
  reply: tell,
});
