/** The frames of a subscription to all job groups (`group=job/*`), and the message that resumes one. */
import { z } from 'zod';
import { GROUP_ID, INCARNATION } from '../../../projections/groups/group-table.ts';
import { HISTORY_ID } from '../../../projections/state-machine/histories.ts';
import { LogEntry } from '../../responses/log.ts';
import { END_REASON } from './group-end.ts';

const PATCH = z
  .record(z.string(), z.union([z.int(), z.string(), z.null()]))
  .describe('Changes to the position: null deletes a member, and any other value sets it.');
export type PositionPatch = z.output<typeof PATCH>;

function frame<Kind extends string, Shape extends z.ZodRawShape>(
  kind: Kind,
  meta: { readonly id: string; readonly description: string },
  shape: Shape,
) {
  return z
    .object({ kind: z.literal(kind).describe('The kind of frame.'), ...shape, position: PATCH })
    .meta(meta);
}

const GroupEntry = LogEntry.extend({
  group: GROUP_ID.describe('The name of the group.'),
  incarnation: INCARNATION,
}).meta({ id: 'GroupEntry', description: 'An entry of a job group, and its outcome.' });

export const JOB_FRAMES = [
  frame(
    'groups_subscribed',
    { id: 'GroupsSubscribedFrame', description: 'A subscription to all job groups has begun.' },
    {},
  ),
  frame(
    'group_entries',
    { id: 'GroupEntriesFrame', description: 'The next entries of one job group.' },
    { items: z.array(GroupEntry).describe('The entries, in order.') },
  ),
  frame(
    'groups_progress',
    { id: 'GroupsProgressFrame', description: 'The position has moved, or five seconds passed.' },
    {},
  ),
  frame(
    'groups_caught_up',
    { id: 'GroupsCaughtUpFrame', description: 'The backlog of every job group has been sent.' },
    {},
  ),
  frame(
    'group_ended',
    { id: 'GroupEndedFrame', description: 'A job group has ended. The subscription goes on.' },
    {
      group: GROUP_ID.optional().describe('The name of the group, if it is still known.'),
      incarnation: INCARNATION,
      reason: END_REASON.describe(
        'After `sealed`, all its entries were sent. Otherwise its log is gone, with any entries that were not sent.',
      ),
    },
  ),
] as const;
export type JobFrame = z.output<(typeof JOB_FRAMES)[number]>;

const POSITION = z
  .object({
    history: HISTORY_ID.optional().describe('The history of `main`.'),
    newest: z.int().min(0).describe('The incarnation of the newest group that was announced.'),
  })
  .catchall(z.int().min(0))
  .refine(
    (position) =>
      Object.keys(position).every((key) => /^(history|newest|[1-9]\d{0,15})$/.test(key)),
    'send the position as the frames have built it',
  );
export type JobsPosition = z.output<typeof POSITION>;

export const RESUME = z
  .object({
    kind: z.literal('resume').describe('The kind of message.'),
    position: POSITION.describe('The position that the frames have built.'),
  })
  .meta({
    id: 'ResumeMessage',
    description: 'The first message of a stream with `group=job/*&after=position`.',
  });
