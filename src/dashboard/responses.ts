/** Types of the API responses that the dashboard reads. */
import type { AssignmentRow } from '../projections/assignments/assignment-table.ts';
import type { DcManager as DcManagerView, JobView } from '../projections/jobs/job-queries.ts';
import type { QueueView, WorkStats, WorkView } from '../projections/work-queue/queries.ts';
import type { WorkProgress } from '../api/responses/output.ts';
import type { ListedNode } from '../api/routes/nodes.ts';
import type { EntryJson } from '../api/wire/entry.ts';

export type { StatsStep } from '../projections/stats/stat-queries.ts';
export type Work = WorkView & { readonly progress?: WorkProgress };
export type Queue = QueueView;
export type { Lock } from '../projections/locks/lock-queries.ts';
export type Assignment = AssignmentRow;
export type Stats = WorkStats;
export type Entry = EntryJson;
export type FleetNode = ListedNode;
export type Job = JobView;
export type DcManager = DcManagerView;

/** Options of the status filters. They are written as record keys so that the compiler reports a missing status. */
export const NODE_STATES = Object.keys({
  alive: true,
  suspect: true,
  dead: true,
  left: true,
} satisfies Record<FleetNode['state'], true>);

export const JOB_STATUSES = Object.keys({
  submitted: true,
  queued: true,
  dispatching: true,
  running: true,
  completing: true,
  cancelling: true,
  completed: true,
  failed: true,
  timeout: true,
  cancelled: true,
} satisfies Record<Job['status'], true>);

export const ASSIGNMENT_STATUSES = Object.keys({
  assigned: true,
  running: true,
  completed: true,
  failed: true,
} satisfies Record<Assignment['status'], true>);

/** One page of a list, with the cursor of the next page. */
export interface List<Item> {
  readonly items: readonly Item[];
  readonly cursor: string | null;
}

interface Member {
  readonly id: string;
  readonly addresses: readonly string[];
}

/** The replication progress of a peer, as tracked by the leader. */
interface PeerProgress {
  readonly node_id: string;
  readonly match_index?: number | null;
}

/** The fields of `GET /v1/raft` that the dashboard uses. */
export interface RaftStatus {
  readonly node_id: string;
  readonly role: string;
  readonly term: number;
  readonly leader_id: string | null;
  readonly commit_index: number;
  readonly applied_index: number;
  readonly cluster_health: 'disabled' | 'healthy' | 'partial' | 'unavailable';
  readonly voters: readonly Member[];
  readonly learners: readonly Member[];
  readonly peers: readonly PeerProgress[];
  readonly links: readonly { readonly node_id: string; readonly state: string }[];
}
