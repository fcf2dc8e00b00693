/** Fields that several responses have, with the same meaning. */
import { z } from 'zod';
import { COUNT, INDEX, TIME } from '../../projections/state-machine/fields.ts';

/** The position of a log entry. */
export const ENTRY = {
  index: INDEX.describe('The index of the entry.'),
  term: INDEX.describe('The term of the entry.'),
  at: TIME.describe('The time of the entry, in milliseconds since 1970.'),
};

/** The state of the cluster or of a group, as the responding node sees it. */
export const CLUSTER = {
  node_id: z.string().describe('The id of the node that answers.'),
  timestamp: TIME.describe('The clock of the node, in milliseconds since 1970.'),
  uptime_seconds: COUNT.describe('Seconds since the process started.'),
  consensus_mode: z
    .string()
    .describe(
      '`raft`, `bully`, `hybrid` or `etcd`; `solo` for a standalone node without a chosen mode.',
    ),
  engine: z.string().describe('How the group agrees: `solo`, `raft` or `etcd`.'),
  group: z.string().describe('The name of the group, such as `main` or `job/42`.'),
  incarnation: INDEX.describe(
    'The entry of `main` that created the group. A later group of the same name has another.',
  ),
  term: INDEX.describe('The current term.'),
  is_leader: z.boolean().describe('This node is the leader.'),
  leader_id: z.string().nullable().describe('The node id of the leader; null: none is known.'),
  leader_address: z.string().nullable().describe('The address of the leader for other nodes.'),
  voters: z.array(z.string()).describe('The members that vote.'),
  learners: z.array(z.string()).describe('The members that follow and do not vote.'),
  commit_index: INDEX.describe('The newest entry that is known to be committed.'),
  applied_index: INDEX.describe('The newest entry whose outcome is visible here.'),
  last_index: INDEX.describe('The newest entry in the log, committed or not.'),
  digest: z.string().describe('The digest of all outcomes; equal on nodes that decided the same.'),
  unknown_entries: COUNT.describe('Entries skipped because their type was unknown.'),
  rule_faults: COUNT.describe('Entries whose rule failed.'),
};
