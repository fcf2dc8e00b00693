/** Response schemas for the health and status of a node. */
import { z } from 'zod';
import { LEVELS, TRAFFIC } from '../../log/format/traffic.ts';
import { Snapshots } from './log.ts';
import { COUNT, INDEX, timeWhen } from '../../projections/state-machine/fields.ts';
import { Divergence, History, Link, Peer, Removal, Role } from './raft.ts';
import { CLUSTER, ENTRY } from './fields.ts';

export const Health = z
  .object({
    status: z.literal('ok').describe('The process answers.'),
    healthy: z.literal(true).describe('The same as `status`, as a boolean.'),
    node_id: CLUSTER.node_id,
    role: Role,
    leader_id: CLUSTER.leader_id,
    uptime_seconds: CLUSTER.uptime_seconds,
    version: z.string().describe('The version of Quorate.'),
  })
  .meta({ id: 'Health', description: 'The process is alive. Answered in constant time.' });
export type Health = z.output<typeof Health>;

export const Alive = z
  .object({ alive: z.literal(true).describe('The process answers.') })
  .meta({ id: 'Alive', description: 'The process is alive.' });
export type Alive = z.output<typeof Alive>;

const LEVEL = z.enum(LEVELS);

const ETCD = z.object({
  endpoints: z.array(z.string()).describe('The members of etcd.'),
  prefix: z.string().describe('The beginning of all keys of this cluster.'),
  lease: z.string().nullable().describe('The lease of this node; null while it has none.'),
  is_watching: z.boolean().describe('The node watches the prefix.'),
  alive: z.array(z.string()).describe('The nodes that hold a lease.'),
  quota_bytes: COUNT.describe('The setting `ETCD_QUOTA`.'),
  space: z
    .enum(['none', 'full', 'alarm'])
    .describe('Backpressure. `full`: new work is refused. `alarm`: etcd refuses all writes.'),
  problem: z.string().nullable().describe('Why etcd cannot be used now; null if it can.'),
  member: z
    .object({
      endpoint: z.string().describe('Its address.'),
      version: z.string().describe('Its version of etcd.'),
      size_bytes: COUNT.describe('The size of its database file.'),
      in_use_bytes: COUNT.describe('The part of that file that holds data.'),
      errors: z.array(z.string()).describe('Its alarms and errors.'),
    })
    .nullable()
    .describe('The member that last reported its state; null if none has.'),
  last_error: z
    .object({ message: z.string().describe('The error.'), at: timeWhen('the call failed') })
    .nullable()
    .describe('The last call that failed; null: none.'),
  log: z
    .object({
      last_index: INDEX.describe('The newest entry.'),
      trimmed_index: INDEX.describe('The entries up to this one are only on the nodes.'),
      bytes: COUNT.describe('The size of the entries that etcd still holds.'),
    })
    .nullable()
    .describe('What etcd holds of `main`; null before the node has read that.'),
});

const LOG = z
  .object({
    entries: COUNT.describe('Entries that wait for the disk.'),
    bytes: COUNT.describe('Bytes that wait for the disk.'),
    capacity: z
      .object({ entries: COUNT.describe('Entries.'), bytes: COUNT.describe('Bytes.') })
      .describe('The most that may wait for the disk.'),
    level: LEVEL.describe('Backpressure of the queue to the disk.'),
    disk_fraction: z.number().describe('The used share of the file system, 0 to 1.'),
    disk_level: LEVEL.describe('Backpressure because of a full disk.'),
    totals: z
      .object({
        submitted: COUNT.describe('Entries submitted.'),
        written: COUNT.describe('Entries written.'),
        rejected: COUNT.describe('Entries refused.'),
        batches: COUNT.describe('Batches written.'),
        bytes_written: COUNT.describe('Bytes written.'),
        fsyncs: COUNT.describe('Fsyncs.'),
        submitted_by_traffic: z
          .record(z.enum(TRAFFIC), COUNT)
          .describe('Entries submitted in each traffic class.'),
      })
      .describe('Totals since the node started.'),
    peak_queue: COUNT.describe('The most entries that ever waited.'),
    peak_batch: COUNT.describe('The most entries in one batch.'),
    last_fsync_ms: z.number().describe('The duration of the last fsync.'),
    write_waits_ms: z.number().describe('How long the write in progress has taken; 0: none.'),
    disk_is_silent: z.boolean().describe('The disk takes seconds for a write.'),
  })
  .describe('The queue to the disk.');

const LOOP = z
  .looseObject({
    name: z.string().describe('The name of the loop.'),
    status: z
      .enum(['running', 'degraded', 'error', 'stopped', 'unknown'])
      .describe('`degraded`: most runs fail. `error`: the last five runs failed.'),
    runs: COUNT.optional().describe('Runs since the start.'),
    errors: COUNT.optional().describe('Failed runs.'),
    consecutive_errors: COUNT.optional().describe('Failed runs since the last success.'),
    success_fraction: z.number().optional().describe('The share of runs that succeeded, 0 to 1.'),
    last_error: z.string().nullable().optional().describe('The last error; null: none.'),
    last_duration_ms: z.number().nullable().optional().describe('The duration of the last run.'),
    interval_ms: z.number().optional().describe('The time between two runs.'),
    error: z.string().optional().describe('Why the state of the loop is unknown.'),
  })
  .meta({ id: 'BackgroundLoop', description: 'A background loop of the node.' });

const SWIM_RAFT = z
  .looseObject({
    membership_mode: z.string().describe('How nodes watch each other: `http`, `swim` or `hybrid`.'),
    consensus_mode: CLUSTER.consensus_mode,
    swim: z
      .looseObject({
        enabled: z.boolean().describe('SWIM is configured.'),
        available: z.boolean().describe('This build has SWIM.'),
        started: z.boolean().describe('SWIM runs.'),
        alive_count: COUNT.describe('Nodes that are alive.'),
        suspected_count: COUNT.describe('Nodes that may be dead.'),
        failed_count: COUNT.describe('Nodes that are dead.'),
      })
      .describe('Membership by SWIM.'),
    raft: z
      .looseObject({
        enabled: z.boolean().describe('The mode is `raft` or `hybrid`.'),
        available: z.boolean().describe('This build has Raft.'),
        initialized: z.boolean().describe('A leader is known.'),
        ready: z.boolean().describe('The mode is `raft` or `hybrid`, and a leader is known.'),
        is_leader: CLUSTER.is_leader,
        leader_address: CLUSTER.leader_address,
        should_use_raft: z.boolean().describe('Requests are decided by Raft.'),
        work_queue: z
          .object({
            pending: COUNT.describe('Items that wait.'),
            claimed: COUNT.describe('Items that a node holds.'),
            completed: COUNT.describe('Completed items that are kept.'),
          })
          .describe('Items of work.'),
        work_queue_size: COUNT.describe('Items that wait or are held.'),
        pending_jobs: COUNT.describe('Items that wait.'),
        pending_work: COUNT.describe('Items that wait.'),
        claimed_work: COUNT.describe('Items that a node holds.'),
      })
      .describe('Consensus by Raft.'),
    http: z
      .looseObject({
        alive_peers: COUNT.describe('The same as `alive_peers` of the status.'),
        leader_id: CLUSTER.leader_id,
      })
      .describe('Peers and the leader.'),
    bully: z
      .looseObject({
        passed_over: z
          .record(z.string(), z.string())
          .describe('On a leader in the mode `bully`: why each higher voter does not lead.'),
      })
      .describe('The preference for the highest node id.'),
    hybrid_status: z
      .looseObject({
        swim_fallback_active: z.boolean().describe('Membership does without SWIM for now.'),
        raft_fallback_active: z
          .boolean()
          .describe(
            'The mode `hybrid` has found no leader in time; the highest voter stands first.',
          ),
      })
      .describe('Whether a mode is replaced by another one.'),
  })
  .describe('Membership and consensus, as the source systems show them.');

export const Status = z
  .looseObject({
    node_id: CLUSTER.node_id,
    version: z.string().describe('The version of Quorate.'),
    uptime_seconds: CLUSTER.uptime_seconds,
    cluster: z
      .object({
        cluster_id: z.string().describe('The id that all nodes of the cluster share.'),
        store_id: z.string().describe('The id of the data directory.'),
        format_version: COUNT.describe('The version of the format on disk.'),
        created_at: timeWhen('the data directory was created'),
      })
      .describe('The identity of the data directory.'),
    group: z
      .object({
        engine: CLUSTER.engine,
        role: Role,
        term: CLUSTER.term,
        leader_id: z.string().optional().describe('The node id of the leader, if one is known.'),
        commit_index: CLUSTER.commit_index,
        last_index: CLUSTER.last_index,
        voters: CLUSTER.voters,
        learners: CLUSTER.learners,
        age_ms: z
          .number()
          .nullable()
          .describe('Milliseconds since a leader was certainly in office; null: never.'),
        history: History,
      })
      .describe('The state of the group `main` on this node.'),
    leader_id: CLUSTER.leader_id,
    alive_peers: COUNT.describe(
      'Other machines that are alive: nodes that answer this one, and agents and workers as the log has them.',
    ),
    voters_alive: COUNT.describe('Voters that answer this node, and itself if it votes.'),
    voter_quorum_size: COUNT.describe('Voters that are needed to decide: more than half.'),
    voter_quorum_ok: z.boolean().describe('Enough voters answer.'),
    swim_raft: SWIM_RAFT,
    removed: Removal,
    voter_config: z
      .object({
        said: z.array(z.string()).describe('The voters in the settings.'),
        committed: z.array(z.string()).describe('The voters in the log.'),
        said_hash: z.string().describe('The hash of the voters in the settings.'),
        committed_hash: z.string().describe('The hash of the voters in the log.'),
        matches: z.boolean().describe('The two are the same.'),
      })
      .nullable()
      .describe('The voters in the settings compared with those in the log; null: none are set.'),
    position: z
      .object({
        ...ENTRY,
        term_start: z
          .looseObject({})
          .describe('The beginning of the term; leases that ended near it live a little longer.'),
        epoch: COUNT.describe('The upper part of fencing tokens.'),
        skipped: COUNT.describe('The same as `unknown_entries`.'),
        faults: COUNT.describe('The same as `rule_faults`.'),
      })
      .describe('The newest applied entry.'),
    digest: CLUSTER.digest,
    rules_version: COUNT.describe('The version of the rules in force.'),
    unknown_entries: CLUSTER.unknown_entries,
    rule_faults: CLUSTER.rule_faults,
    fault: z.string().nullable().describe('Why the node no longer applies entries; null: it does.'),
    log: LOG,
    bounds: z
      .looseObject({ first: INDEX.describe('The oldest.'), last: INDEX.describe('The newest.') })
      .describe('The entries that are kept here.'),
    recovery: z
      .object({
        started_empty: z.boolean().describe('The data directory was empty.'),
        unclean_exit: z.boolean().describe('The last process did not stop in order.'),
        groups: COUNT.describe('Groups found on disk.'),
        batches: COUNT.describe('Batches read again.'),
        torn_tail: z
          .looseObject({})
          .nullable()
          .describe('An unfinished record at the end of the log.'),
        dropped_bytes: COUNT.describe('Bytes of unfinished writes that were dropped.'),
        unread_bytes: COUNT.describe('Bytes that could not be read.'),
      })
      .describe('The last start of the node.'),
    snapshots: Snapshots,
    divergences: z
      .object({
        found: COUNT.describe('Differences found since the start.'),
        last: Divergence,
        agreed_root: INDEX.describe('The newest entry at which the tables were compared.'),
      })
      .describe('Differences between the outcomes of the nodes.'),
    duties: z
      .object({ rounds: COUNT.describe('Rounds.'), proposed: COUNT.describe('Commands proposed.') })
      .describe('Commands that the cluster itself proposes, such as expiries.'),
    peers: z.array(Peer).describe('The followers; empty except on the leader.'),
    links: z.array(Link).describe('Connections to other nodes.'),
    etcd: ETCD.optional().describe('Only in the mode etcd: its state, as this node sees it.'),
    background_loops: z.array(LOOP).describe('The background loops of the node.'),
  })
  .meta({
    id: 'Status',
    description:
      'The state of a node. Other parts of the node may add members. A part that fails, or takes ' +
      'longer than two seconds, is `{"error": …}`.',
  });
export type Status = z.output<typeof Status>;
