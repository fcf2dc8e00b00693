/** Response schemas for consensus: roles, members, peers and links. */
import { z } from 'zod';
import { COUNT, INDEX, TIME, timeWhen } from '../../projections/state-machine/fields.ts';
import { CLUSTER } from './fields.ts';
import { MEMBER, memberLists } from '../../projections/state-machine/rules.ts';

export const Role = z
  .enum(['leader', 'follower', 'candidate', 'learner', 'stopped', 'removed'])
  .meta({ id: 'Role', description: 'The part of a node in a group.' });
export type Role = z.output<typeof Role>;

export const History = z
  .object({
    state: z
      .enum(['whole', 'copying', 'waiting', 'missing', 'trimmed'])
      .describe(
        '`copying`: older entries are coming from a peer. `waiting`: that peer does not answer. ' +
          '`missing`: no member has them. `trimmed`: they are not kept here.',
      ),
    missing: COUNT.describe('Entries from the first one on that are not here.'),
  })
  .meta({ id: 'History', description: 'The part of the log that this node holds.' });
export type History = z.output<typeof History>;

export const Member = MEMBER.meta({ id: 'Member', description: 'A member of a group.' });
export type Member = z.output<typeof Member>;

const MEMBERS = memberLists(Member);

export const Link = z
  .object({
    node_id: z.string().describe('The id of the other node.'),
    address: z.string().optional().describe('The address in use.'),
    state: z.enum(['up', 'connecting', 'waiting']).describe('`waiting`: before the next attempt.'),
    queued_bytes: COUNT.describe('Bytes that wait to be sent.'),
    dropped: COUNT.describe('Messages dropped because the queue was full.'),
    last_error: z.string().optional().describe('Why the last attempt failed.'),
  })
  .meta({ id: 'Link', description: 'The connection to another node.' });
export type Link = z.output<typeof Link>;

export const Peer = z
  .looseObject({
    id: z.string().describe('The node id.'),
    state: z.string().describe('How entries are sent to it.'),
    match: INDEX.describe('The newest entry that it has confirmed.'),
    next: INDEX.describe('The next entry to send.'),
    lag: COUNT.nullable().describe('Entries that it lacks; null while it does not answer.'),
    in_flight_messages: COUNT.describe('Messages that it has not confirmed.'),
    in_flight_bytes: COUNT.describe('Bytes that it has not confirmed.'),
    last_contact_ms: z.number().nullable().describe('Milliseconds since its last answer.'),
    paused: z.boolean().describe('Nothing is sent until it answers.'),
    recent_active: z.boolean().describe('It answered within an election timeout.'),
  })
  .meta({ id: 'Peer', description: 'The progress of a follower, as its leader sees it.' });
export type Peer = z.output<typeof Peer>;

const ELECTION = z
  .looseObject({
    term: INDEX.describe('The term of the election.'),
    why: z.string().describe('The reason.'),
    at: TIME.nullable().describe('The wall clock of the candidate.'),
  })
  .nullable()
  .describe('The last election; null while none is known.');

const REPORT = {
  role_since: TIME.nullable().describe('Since then it has this role.'),
  role_why: z.string().nullable().describe('Why it has this role.'),
  last_election: ELECTION,
  peers: z.array(Peer).describe('The followers; empty except on the leader.'),
  ticks: z
    .object({
      wakes: COUNT.describe('Timers fired.'),
      late: COUNT.describe('Timers that fired at least 50 ms late.'),
      last_late_ms: z.number().describe('The delay of the last late timer.'),
      max_late_ms: z.number().describe('The longest delay.'),
    })
    .nullable()
    .describe('How punctual the process is.'),
  disk: z.enum(['working', 'stalled', 'failed']).nullable().describe('The state of the disk.'),
  persisted: INDEX.nullable().describe('The newest entry that is on this disk.'),
  quiesced: z.boolean().nullable().describe('The group is idle and sends no heartbeats.'),
  transfer: z.string().nullable().describe('The voter that leadership is being transferred to.'),
};

const POSITION = {
  role: Role,
  term: CLUSTER.term,
  leader_id: CLUSTER.leader_id,
  commit_index: CLUSTER.commit_index,
  applied_index: CLUSTER.applied_index,
  last_index: CLUSTER.last_index,
};

const GROUP = z.object({ group: CLUSTER.group, incarnation: CLUSTER.incarnation, ...POSITION });

const REPLICATED = z.object({
  is_ready: z.boolean().describe('A leader is known.'),
  is_leader: CLUSTER.is_leader,
  leader_address: CLUSTER.leader_address,
});

export const Hosting = z
  .object({
    hosted: COUNT.describe('Groups on this node besides `main`.'),
    awake: COUNT.describe('Groups in memory.'),
    asleep: COUNT.describe('Groups on disk only.'),
    led: COUNT.describe('Groups in memory whose leader is known.'),
    waking: COUNT.describe('Groups that are being opened.'),
    returning: COUNT.describe('Groups in which this node waits to vote again after a lost disk.'),
  })
  .meta({ id: 'Hosting', description: 'The number of groups on a node.' });
export type Hosting = z.output<typeof Hosting>;

export const Removal = z
  .object({ index: INDEX.describe('The entry that removed the node.') })
  .nullable()
  .describe('Set when the node was removed from the members.');

export const Divergence = z
  .object({
    index: INDEX.describe('The first entry with a different outcome.'),
    verdict: z.enum(['right', 'wrong', 'unknown']).describe('The majority’s verdict on this node.'),
    other: z.string().describe('The other node.'),
    at: timeWhen('the difference was found'),
  })
  .nullable()
  .describe('The last difference between nodes; null: none.');

export const Clock = z
  .object({
    offset_ms: z.number().describe('How far this clock is ahead of the median of the voters.'),
    is_off: z.boolean().describe('The offset is larger than allowed.'),
    heard: COUNT.describe('Other voters whose clocks are known.'),
  })
  .nullable()
  .describe('The wall clock of this node compared with the others.');

export const RaftStatus = z
  .object({
    node_id: CLUSTER.node_id,
    raft_enabled: z.boolean().describe('The node is part of a cluster.'),
    raft_available: z.boolean().describe('Raft can run on this node.'),
    pysyncobj_available: z.boolean().describe('The same as `raft_available`, under its old name.'),
    raft_initialized: z.boolean().describe('A leader is known.'),
    consensus_mode: CLUSTER.consensus_mode,
    config: z
      .object({ bind_port: z.int().nullable().describe('The port for other nodes.') })
      .describe('The settings in use.'),
    work_queue: REPLICATED.describe('The replicated work queue.'),
    job_assignments: REPLICATED.describe('The replicated job assignments.'),
    cluster_health: z
      .enum(['disabled', 'healthy', 'partial', 'unavailable'])
      .describe('`partial`: some voter cannot be reached. `unavailable`: no leader is known.'),
    timestamp: CLUSTER.timestamp,
    removed: Removal,
    ...POSITION,
    ...MEMBERS,
    ...REPORT,
    history: History,
    last_divergence: Divergence,
    clock: Clock,
    groups: z.array(GROUP).describe('Groups in memory, at most 100.'),
    groups_not_shown: COUNT.describe('Groups in memory that `groups` leaves out.'),
    group_counts: Hosting.nullable().describe('The number of groups besides `main`.'),
    links: z.array(Link).describe('Connections to other nodes.'),
  })
  .meta({ id: 'RaftStatus', description: 'The state of consensus, as one node sees it.' });
export type RaftStatus = z.output<typeof RaftStatus>;

export const GroupRaftStatus = GROUP.extend({
  node_id: CLUSTER.node_id,
  timestamp: CLUSTER.timestamp,
  ...MEMBERS,
  ...REPORT,
  history: History,
}).meta({ id: 'GroupRaftStatus', description: 'The state of consensus in one group.' });
export type GroupRaftStatus = z.output<typeof GroupRaftStatus>;

export const Membership = z
  .object({
    leader_id: z.string().optional().describe('The node id of the leader, if one is known.'),
    voters: CLUSTER.voters,
    learners: CLUSTER.learners,
    index: INDEX.optional().describe('The entry that changed the members.'),
  })
  .meta({ id: 'Membership', description: 'The leader and the members of a group.' });
export type Membership = z.output<typeof Membership>;
