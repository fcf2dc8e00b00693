/** The frames that a node sends on the stream. `messages.ts` has those of the client. */
import { z } from 'zod';
import { COUNT, INDEX } from '../../../projections/state-machine/fields.ts';
import { LogEntry } from '../../responses/log.ts';
import { Problem, Written } from '../../responses/parts.ts';
import { ChangesFrame } from '../../watch/frames.ts';
import type { Problem as BuiltProblem } from '../../wire/problem.ts';
import { JOB_FRAMES } from './job-frames.ts';
import { REF } from './messages.ts';

function frame<Kind extends string, Shape extends z.ZodRawShape>(
  kind: Kind,
  [id, description]: readonly [id: string, description: string],
  shape: Shape,
) {
  return z
    .object({ kind: z.literal(kind).describe('The kind of frame.'), ...shape })
    .meta({ id, description });
}

const SUBSCRIPTION = { id: COUNT.describe('The id of the subscription, which is always 1.') };
const HEAD = INDEX.describe('The newest entry here.');
const OLDEST = INDEX.describe('The oldest entry that is kept here.');
const REQUESTED = INDEX.describe('The position of the subscriber.');
const HISTORY = z.string().optional();

const SUBSCRIPTION_FRAMES = [
  frame('subscribed', ['SubscribedFrame', 'The subscription has begun.'], {
    ...SUBSCRIPTION,
    after: INDEX.describe('The entries after this index follow.'),
    head: HEAD,
    oldest: OLDEST,
    mode: z.enum(['live', 'catchup']).describe('`catchup`: the first entries come from disk.'),
    history: HISTORY.describe('The history of the entries. Send it with `after` to resume.'),
  }),
  frame('entries', ['EntriesFrame', 'The next entries that fit the filter.'], {
    ...SUBSCRIPTION,
    n: COUNT.describe('The number of this frame among those with entries, from 1.'),
    prev: INDEX.describe('The position before this frame. If yours differs, there is a gap.'),
    last: INDEX.describe('The position after this frame. It also counts filtered entries.'),
    items: z.array(LogEntry).describe('The entries, in order.'),
  }),
  frame('progress', ['ProgressFrame', 'The position of the subscriber, every five seconds.'], {
    ...SUBSCRIPTION,
    covered: INDEX.describe('The position. It also counts filtered entries.'),
    head: HEAD,
    lag: z
      .object({
        entries: z.int().describe('In entries.'),
        ms: z.number().describe('In milliseconds.'),
      })
      .describe('The distance of the position from the newest entry.'),
  }),
  frame('caught_up', ['CaughtUpFrame', 'The backlog has been sent, or was empty.'], {
    ...SUBSCRIPTION,
    at: INDEX.describe('The newest entry here. It does not change the next `prev`.'),
  }),
  frame('fell_behind', ['FellBehindFrame', 'Entries come from disk until the next `caught_up`.'], {
    ...SUBSCRIPTION,
    at: INDEX.describe('The entry after which the backlog begins.'),
    reason: z.literal('client_slow').describe('The cause.'),
  }),
  frame('compacted', ['CompactedFrame', 'The next entry was trimmed. Close 4410 follows.'], {
    ...SUBSCRIPTION,
    requested: REQUESTED,
    oldest: OLDEST,
    snapshot: INDEX.optional().describe('The entry of the snapshot that replaces older entries.'),
  }),
  frame('diverged', ['DivergedFrame', 'The position is not in this log. Close 4412 follows.'], {
    ...SUBSCRIPTION,
    requested: REQUESTED,
    head: HEAD,
    history: HISTORY.describe('The history of this log.'),
    requested_history: HISTORY.describe('The history that the subscriber sent.'),
    parted: INDEX.optional().describe('The last entry that both histories have, if it is known.'),
  }),
] as const;

const REPLY = { ref: REF.describe('The `ref` of the message.') };

const REPLY_FRAMES = [
  frame('proposed', ['ProposedFrame', 'The outcome of a `propose`.'], {
    ...REPLY,
    ...Written.omit({ dry_run: true }).shape,
    facts: Written.shape.facts.optional().describe('The changes. Absent with `answers=brief`.'),
  }),
  frame('got', ['GotFrame', 'The response to a `get`.'], {
    ...REPLY,
    index: INDEX.describe('The entry at which the body was read.'),
    age: z
      .number()
      .nullable()
      .optional()
      .describe('For a local read, the seconds since contact with a leader; null: unknown.'),
    body: z.unknown().describe('The body that `GET` of the path returns.'),
  }),
  frame('answered', ['AnsweredFrame', 'The response to a `call`, also if it is a problem.'], {
    ...REPLY,
    status: z.int().describe('The HTTP status.'),
    headers: z.record(z.string(), z.string()).describe('The headers, with names in lower case.'),
    body: z.unknown().describe('The body that the request gets over HTTP.'),
  }),
  frame('refused', ['RefusedFrame', 'A message was refused. The connection stays open.'], {
    ...REPLY,
    problem: Problem.describe('The refusal.'),
  }),
] as const;

const LAST_FRAMES = [
  frame('error', ['ErrorFrame', 'The stream has failed, or its group has ended. It closes.'], {
    problem: Problem.describe('The cause.'),
  }),
  frame('goaway', ['GoawayFrame', 'The node closes the stream. Connect again and resume.'], {
    reason: z
      .enum(['shutdown', 'no_progress', 'new_history', 'group_closed'])
      .describe('`group_closed`: the node closed the group before it had its last entries.'),
    resume_after: INDEX.optional().describe('The position after all frames that were sent.'),
    retry_after_seconds: z.number().optional().describe('Seconds to wait before the next attempt.'),
    nodes: z.array(z.string()).optional().describe('Always empty.'),
  }),
] as const;

export const NodeFrame = z
  .discriminatedUnion('kind', [
    ...SUBSCRIPTION_FRAMES,
    ChangesFrame,
    ...JOB_FRAMES,
    ...REPLY_FRAMES,
    ...LAST_FRAMES,
  ])
  .meta({
    id: 'NodeFrame',
    description:
      'A text frame of the node. Once the client has sent an array, responses come in arrays. Ignore kinds and fields that you do not know.',
  });

/** The problems that a node builds are read-only, which the type of their schema is not. */
export type NodeFrame =
  z.output<typeof NodeFrame> | { readonly kind: 'error'; readonly problem: BuiltProblem };
