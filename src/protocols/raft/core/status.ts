/** The status of a core, as plain data. */
import type { Configuration } from './configuration.ts';
import { isOrdered } from './election-order.ts';
import type { EntryId } from './entry.ts';
import type { Role } from './input.ts';
import type { Progress, ProgressState } from './progress.ts';
import { isQuiesced } from './quiescence.ts';
import { configurationOf, leaderOf, type LastElection, type Raft } from './state.ts';
import { isRecent } from './transfer.ts';

export interface CoreStatus {
  readonly id: string;
  readonly role: Role;
  readonly term: number;
  /** The candidate voted for in this term, as `id@store`, or empty. */
  readonly vote: string;
  readonly leader: string | undefined;
  readonly configuration: Configuration;
  readonly commit: number;
  readonly applied: number;
  readonly last: EntryId;
  readonly floor: EntryId;
  /** The index up to which the local log is durable. */
  readonly persisted: number;
  /** The progress of the other members. Empty unless this node is the leader. */
  readonly peers: readonly PeerStatus[];
  /** This node's last campaign. `at` is in stall-adjusted time. */
  readonly election: LastElection | undefined;
  /** The target of the leadership transfer in progress, if any. */
  readonly transfer: string | undefined;
  readonly quiesced: boolean;
  /** Whether this node now campaigns in the order of ids. */
  readonly ordered: boolean;
  readonly disk: 'working' | 'stalled' | 'failed';
}

export interface PeerStatus {
  readonly id: string;
  readonly state: ProgressState['kind'];
  readonly match: number;
  readonly next: number;
  readonly in_flight_messages: number;
  readonly in_flight_bytes: number;
  /** Milliseconds since the peer's last response. */
  readonly last_contact: number;
  readonly paused: boolean;
  /** Whether the peer responded within the maximum election timeout. */
  readonly recent_active: boolean;
}

export function statusOf(raft: Raft): CoreStatus {
  const { id, role, term, vote, commit, applied, log, disk, election } = raft;
  const leads = role.kind === 'leader';
  return {
    id,
    role: role.kind,
    term,
    vote,
    leader: leaderOf(raft),
    configuration: configurationOf(raft),
    commit,
    applied,
    last: { term: log.last.term, index: log.last.index },
    floor: log.floor,
    persisted: disk.persisted,
    peers: leads ? [...role.progress].map(([peer, known]) => peerOf(raft, peer, known)) : [],
    election,
    transfer: leads ? role.transfer?.to : undefined,
    quiesced: isQuiesced(role),
    ordered: isOrdered(raft),
    disk: diskOf(raft),
  };
}

function peerOf(raft: Raft, id: string, progress: Progress): PeerStatus {
  const { state, match, next, flight, lastContact } = progress;
  return {
    id,
    state: state.kind,
    match,
    next,
    in_flight_messages: flight.messages,
    in_flight_bytes: flight.bytes,
    last_contact: raft.now - lastContact,
    paused: progress.isPaused(raft.options.bounds),
    recent_active: isRecent(raft, progress),
  };
}

function diskOf({ disk, now, options }: Raft): CoreStatus['disk'] {
  if (disk.failed) return 'failed';
  return disk.isStalled(now, options.timing.disk_timeout) ? 'stalled' : 'working';
}
