/** Response schemas for the log, groups and commands. */
import { z } from 'zod';
import { COUNT, INDEX, OBJECT, TIME } from '../../projections/state-machine/fields.ts';
import { Fact, Problem, Written } from './parts.ts';
import { History, Role } from './raft.ts';

export const LogEntry = z
  .object({
    index: INDEX,
    term: INDEX,
    at: TIME,
    type: z.string().describe('The name of the command.'),
    subject: z.string().optional().describe('The id of the one thing that the command names.'),
    data: OBJECT.describe('The fields of the command.'),
    outcome: z
      .enum(['applied', 'refused', 'replayed', 'skipped'])
      .describe('`replayed`: applied before, at `of`. `skipped`: the type was not known.'),
    facts: z.array(Fact),
    results: z.array(z.unknown()).optional(),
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
    items: z.array(LogEntry),
    covered: INDEX.describe('Continue with `after` set to it: it also counts filtered entries.'),
    head: INDEX.describe('The newest entry here.'),
    oldest: INDEX.optional().describe('In a search, the oldest entry that is kept here.'),
  })
  .meta({ id: 'LogRange', description: 'Entries in order.' });
export type LogRange = z.output<typeof LogRange>;

export const LogPage = z
  .object({
    page: COUNT,
    first: INDEX.describe('The first entry of the page.'),
    complete: z.boolean().describe('All 256 entries are there.'),
    items: z.array(LogEntry),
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

export const LogStats = z
  .object({
    group: z.string(),
    oldest: INDEX.describe('The oldest entry that is kept here.'),
    last: INDEX.describe('The newest entry in the log.'),
    applied: INDEX.describe('The newest applied entry.'),
    term: INDEX,
    at: TIME,
    unknown_entries: COUNT,
    rule_faults: COUNT,
    digest: z.string(),
    snapshots: Snapshots,
  })
  .meta({ id: 'LogStats', description: 'The extent of a log and the digest of its outcomes.' });
export type LogStats = z.output<typeof LogStats>;

const AWAKE = z.object({
  group: z.string(),
  incarnation: INDEX,
  state: z.literal('awake').describe('In memory.'),
  index: INDEX,
  term: INDEX,
  engine: z.string(),
  role: Role,
  leader_id: z.string().optional(),
  voters: z.array(z.string()),
  learners: z.array(z.string()),
});

const RESTING = z.object({
  group: z.string(),
  incarnation: INDEX,
  state: z.literal('resting').describe('On disk only; a request brings it into memory.'),
  voters: z.array(z.string()),
});

export const Groups = z
  .object({ items: z.array(z.discriminatedUnion('state', [AWAKE, RESTING])) })
  .meta({ id: 'Groups', description: 'The groups of a node.' });
export type Groups = z.output<typeof Groups>;

export const Commands = z
  .object({
    items: z.array(
      z.object({
        type: z.string().describe('The name of the command.'),
        summary: z.string().describe('The effect of the command.'),
        role: z.string().describe('The least role that may propose it.'),
        origin: z.string().describe('`client`, or the part of the cluster that proposes it.'),
        since: COUNT.describe('The rules version that introduced it.'),
        projection: z.string().describe('The projection that decides it.'),
        schema: z.looseObject({}).describe('The JSON schema of its fields.'),
      }),
    ),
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
    index: INDEX,
    leader_id: z.string(),
    history: History,
  })
  .meta({ id: 'Ready', description: 'The node takes every command.' });
export type Ready = z.output<typeof Ready>;
