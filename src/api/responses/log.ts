/** Response schemas for the log, groups and commands. */
import { z } from 'zod';
import { COUNT, INDEX, OBJECT, timeWhen } from '../../projections/state-machine/fields.ts';
import { Problem, Written } from './parts.ts';
import { History, Role } from './raft.ts';
import { CLUSTER, ENTRY } from './fields.ts';

export const LogEntry = z
  .object({
    ...ENTRY,
    type: z.string().describe('The name of the command.'),
    subject: z.string().optional().describe('The id of the one thing that the command names.'),
    data: OBJECT.describe('The fields of the command.'),
    outcome: z
      .enum(['applied', 'refused', 'replayed', 'skipped'])
      .describe('`replayed`: applied before, at `of`. `skipped`: the type was not known.'),
    facts: Written.shape.facts,
    results: z.array(z.unknown()).optional().describe('One result for each item of a batch.'),
    of: INDEX.optional().describe('The entry that applied the command first.'),
    refusal: z
      .object({
        code: z.string().describe('The code of the problem.'),
        detail: z.string().describe('The cause.'),
        about: OBJECT.optional().describe('The particulars, such as `holder` or `limit`.'),
      })
      .optional()
      .describe('The reason of a refusal.'),
    key: z.string().optional().describe('The idempotency key.'),
    actor: z.string().optional().describe('The caller.'),
    trace: z.string().optional().describe('The W3C traceparent of the request.'),
    left_out: z
      .object({
        members: z.array(z.string()).describe('JSON pointers into the entry.'),
        path: z.string().describe('Answers the whole entry.'),
      })
      .optional()
      .describe('What a long entry lacks in a stream and in a page.'),
  })
  .meta({ id: 'LogEntry', description: 'A committed entry and its outcome.' });
export type LogEntry = z.output<typeof LogEntry>;

export const LogRange = z
  .object({
    items: z.array(LogEntry).describe('The entries, in order.'),
    covered: INDEX.describe('Continue with `after` set to it: it also counts filtered entries.'),
    head: INDEX.describe('The newest entry here.'),
    oldest: INDEX.optional().describe('In a search, the oldest entry that is kept here.'),
    trimmed: z
      .literal(true)
      .optional()
      .describe('The search left out trimmed entries that may have matched.'),
  })
  .meta({ id: 'LogRange', description: 'Entries in order.' });
export type LogRange = z.output<typeof LogRange>;

export const LogPage = z
  .object({
    page: COUNT.describe('The number of the page, from 0.'),
    first: INDEX.describe('The first entry of the page.'),
    complete: z.boolean().describe('All 256 entries are there.'),
    items: z.array(LogEntry).describe('The entries, in order.'),
  })
  .meta({ id: 'LogPage', description: 'A page of 256 entries.' });
export type LogPage = z.output<typeof LogPage>;

export const Snapshots = z
  .object({
    taken: COUNT.describe('Snapshots taken since the node started.'),
    last_index: INDEX.describe('The entry of the newest snapshot; 0: none.'),
    last_bytes: COUNT.describe('The size of the newest snapshot.'),
    log_bytes_since: COUNT.describe('Bytes logged since the newest snapshot.'),
    in_progress: z.boolean().describe('A snapshot is being written.'),
  })
  .meta({ id: 'Snapshots', description: 'The snapshots of a group on this node.' });
export type Snapshots = z.output<typeof Snapshots>;

const APPLIED_TERM = INDEX.describe('The term of the newest applied entry.');

export const LogStats = z
  .object({
    group: CLUSTER.group,
    oldest: INDEX.describe('The oldest entry that is kept here.'),
    last: INDEX.describe('The newest entry in the log.'),
    applied: INDEX.describe('The newest applied entry.'),
    term: APPLIED_TERM,
    at: timeWhen('the newest applied entry was logged'),
    unknown_entries: CLUSTER.unknown_entries,
    rule_faults: CLUSTER.rule_faults,
    digest: CLUSTER.digest,
    snapshots: Snapshots,
  })
  .meta({ id: 'LogStats', description: 'The extent of a log and the digest of its outcomes.' });
export type LogStats = z.output<typeof LogStats>;

const AWAKE = z.object({
  group: CLUSTER.group,
  incarnation: CLUSTER.incarnation,
  state: z.literal('awake').describe('In memory.'),
  index: CLUSTER.applied_index,
  term: APPLIED_TERM,
  engine: CLUSTER.engine,
  role: Role,
  leader_id: z.string().optional().describe('The node id of the leader, if one is known.'),
  voters: CLUSTER.voters,
  learners: CLUSTER.learners,
});

const RESTING = z.object({
  group: CLUSTER.group,
  incarnation: CLUSTER.incarnation,
  state: z.literal('resting').describe('On disk only; a request brings it into memory.'),
  voters: CLUSTER.voters,
});

export const Groups = z
  .object({
    items: z.array(z.discriminatedUnion('state', [AWAKE, RESTING])).describe('The groups.'),
  })
  .meta({ id: 'Groups', description: 'The groups of a node.' });
export type Groups = z.output<typeof Groups>;

export const Commands = z
  .object({
    items: z
      .array(
        z.object({
          type: z.string().describe('The name of the command.'),
          summary: z.string().describe('The effect of the command.'),
          role: z.string().describe('The least role that may propose it.'),
          origin: z.string().describe('`client`, or the part of the cluster that proposes it.'),
          since: COUNT.describe('The rules version that introduced it.'),
          projection: z.string().describe('The projection that decides it.'),
          schema: z.looseObject({}).describe('The JSON schema of its fields.'),
        }),
      )
      .describe('The commands of all projections.'),
  })
  .meta({ id: 'Commands', description: 'Every command.' });
export type Commands = z.output<typeof Commands>;

export const BatchWritten = z
  .object({
    results: z
      .array(z.union([Written, z.object({ problem: Problem.describe('The refusal.') })]))
      .describe('One outcome or problem for each command, in order.'),
  })
  .meta({ id: 'BatchWritten', description: 'The outcomes of a batch of commands.' });
export type BatchWritten = z.output<typeof BatchWritten>;

export const Ready = z
  .object({
    ready: z.literal(true).describe('The node can serve.'),
    index: CLUSTER.applied_index,
    leader_id: z.string().describe('The node id of the leader.'),
    history: History,
  })
  .meta({ id: 'Ready', description: 'The node takes every command.' });
export type Ready = z.output<typeof Ready>;
