/** Types of requests and answers. Importing them loads nothing of the server. */
import type { z } from 'zod';
import type { Groups } from '../api/responses/log.ts';
import type { HeardReport as Heard } from '../api/routes/heartbeat.ts';
import type { ListedNode as ListedFleetNode } from '../api/routes/nodes.ts';
import type { NodeEvent as EventOfNode } from '../api/routes/node-history.ts';
import type { candidateSchema } from '../projections/assignments/placement.ts';
import type { DcManager as DcManagerView, JobView } from '../projections/jobs/job-queries.ts';
import type { NodeView } from '../projections/nodes/node-queries.ts';
import type { REGISTRATION } from '../projections/nodes/nodes.ts';
import type { REPORT } from '../protocols/fleet/report.ts';
import type { CLAIM_FILTER } from '../projections/placement/claim-filter.ts';
import type { WORK_ITEM } from '../projections/work-queue/work-item.ts';
import type { LogEntry } from '../api/responses/log.ts';

export type { Assignment, AssignmentStats } from '../api/responses/assignments.ts';
export type { SealedLogRow as SealedGroup } from '../projections/groups/sealed-logs.ts';
export type { SummaryRow as GroupSummary } from '../projections/groups/summaries.ts';
export type { Lock } from '../api/responses/locks.ts';
export type { LogEntry, LogRange, LogStats } from '../api/responses/log.ts';
export type { Written } from '../api/responses/parts.ts';
export type { ClaimedWork, Queue, WorkItem, WorkStats } from '../api/responses/work.ts';

/** A group as the node that was asked knows it. */
export type Group = Groups['items'][number];
export type Candidate = z.input<typeof candidateSchema>;
/** A job across datacenters. */
export type Job = JobView;
export type DcManager = DcManagerView;
export type FleetNode = NodeView;
/** With the load that it reported last, where the node that answers knows it. */
export type ListedNode = ListedFleetNode;
export type NodeEvent = EventOfNode;
/** What a node says in a heartbeat. */
export type NodeReport = Readonly<z.input<typeof REPORT>>;
export type HeardReport = Heard;
/** An entry of a subscription. */
export type FollowedEntry = LogEntry & {
  /** The history it is of; store it with the index. Nodes of the first release do not say it. */
  readonly history?: string;
};

export interface Page<Item> {
  readonly items: readonly Item[];
  /** Pass it on for the next page; null: this is the last. */
  readonly cursor: string | null;
}

/** Lists may be read-only: the client does not change what it is given. */
type Given<Fields> = {
  readonly [Name in keyof Fields]: Fields[Name] extends (infer Item)[] | undefined
    ? readonly Item[] | undefined
    : Fields[Name];
};

type Named = { readonly work_id?: string };

/** An item of work to add. Without `work_id` the client draws one. */
export type NewWork = Given<Omit<z.input<typeof WORK_ITEM>, 'work_id' | 'config'>> &
  Named & { readonly config?: Readonly<Record<string, unknown>> };

/** Which work a claimer may have. */
export type ClaimFilter = Given<z.input<typeof CLAIM_FILTER>>;

/** A node to register, with what it has. */
export type NewNode = Given<z.input<typeof REGISTRATION>>;
