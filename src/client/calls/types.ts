/** Request and response types. Importing them loads no server code. */
import type { z } from 'zod';
import type { Groups, LogEntry as Entry, LogRange as Range } from '../../api/responses/log.ts';
import type { Written as Outcome } from '../../api/responses/parts.ts';
import type { HeartbeatResponse as Heard } from '../../api/routes/heartbeat.ts';
import type { ListedNode as ListedFleetNode } from '../../api/routes/nodes.ts';
import type { NodeEvent as EventOfNode } from '../../api/routes/node-history.ts';
import type { candidateSchema } from '../../projections/assignments/placement.ts';
import type { DcManager as DcManagerView, JobView } from '../../projections/jobs/job-queries.ts';
import type { NodeView } from '../../projections/nodes/node-queries.ts';
import type { REGISTRATION } from '../../projections/nodes/nodes.ts';
import type { REPORT } from '../../protocols/fleet/report.ts';
import type { CLAIM_FILTER } from '../../projections/placement/claim-filter.ts';
import type { WORK_ITEM } from '../../projections/work-queue/items/work-item.ts';
import type { UntypedFact } from './fact-types.ts';

export type { Assignment, AssignmentStats } from '../../api/responses/assignments.ts';
export type { SealedLogRow as SealedGroup } from '../../projections/groups/sealed-logs.ts';
export type { SummaryRow as GroupSummary } from '../../projections/groups/summaries.ts';
export type { Lock } from '../../projections/locks/lock-queries.ts';
export type { LogStats } from '../../api/responses/log.ts';
export type { Fact, FactOfType, FactPattern, FactType, OpenFact } from './fact-types.ts';
export type { ClaimedWork, Queue, WorkItem, WorkStats } from '../../api/responses/work.ts';

/** A group, as reported by the node that served the request. */
export type Group = Groups['items'][number];
export type Candidate = z.input<typeof candidateSchema>;
/** A job that spans datacenters. */
export type Job = JobView;
export type DcManager = DcManagerView;
export type FleetNode = NodeView;
/** A fleet node with its last reported load, if the serving node has that load. */
export type ListedNode = ListedFleetNode;
export type NodeEvent = EventOfNode;
/** The body of a heartbeat. */
export type NodeReport = Readonly<z.input<typeof REPORT>>;
export type NodeReportResponse = Heard;

/** `Shape` with another type for one of its fields. */
type With<Shape, Field extends keyof Shape, Value> = {
  [Name in keyof Shape]: Name extends Field ? Value : Shape[Name];
};

// By default these types take any fact, so that a program can build such values. Calls return them with typed facts.
/** A committed entry and its outcome. */
export type LogEntry<Facts = UntypedFact> = With<Entry, 'facts', Facts[]>;
/** Entries in order. */
export type LogRange<Facts = UntypedFact> = With<Range, 'items', LogEntry<Facts>[]>;
/** The outcome of a command. */
export type Written<Facts = UntypedFact> = With<Outcome, 'facts', Facts[]>;
/** A log entry yielded by a subscription. */
export type FollowedEntry<Facts = UntypedFact> = LogEntry<Facts> & {
  /** The history that the entry belongs to. Store it with the index. Nodes of the first release do not send it. */
  readonly history?: string;
};

export interface Page<Item> {
  readonly items: readonly Item[];
  /** The cursor for the next page, or null on the last page. */
  readonly cursor: string | null;
  /** The newest entry that the page includes. A watch or a subscription can go on from it. Older nodes omit it. */
  readonly index?: number;
  /** The history that `index` belongs to, if it is known. */
  readonly history?: string;
}

/** Makes array fields read-only, because the client never modifies its input. */
type ReadonlyInput<Fields> = {
  readonly [Name in keyof Fields]: Fields[Name] extends (infer Item)[] | undefined
    ? readonly Item[] | undefined
    : Fields[Name];
};

type Named = { readonly work_id?: string };

/** A work item to add. If `work_id` is omitted, one is generated. */
export type NewWork = ReadonlyInput<Omit<z.input<typeof WORK_ITEM>, 'work_id' | 'config'>> &
  Named & { readonly config?: Readonly<Record<string, unknown>> };

/** Selects the items that a claim may be granted. */
export type ClaimFilter = ReadonlyInput<z.input<typeof CLAIM_FILTER>>;

/** A node to register, with its resources. */
export type NewNode = ReadonlyInput<z.input<typeof REGISTRATION>>;
