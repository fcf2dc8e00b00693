/**
 * Where a job is placed: the candidates as the leader saw them, and which of them was taken.
 *
 * Power, load and free capacity are telemetry, which is not in the log. Whoever proposes `place_job`
 * ranks the nodes it sees and writes them into the command, inputs and all, so that every node decides
 * the same and anyone can ask later why a job went where it went.
 */
import { z } from 'zod';
import { IDENTIFIER } from '../machine/identifier.ts';
import type { ReadonlyTables } from '../machine/projection.ts';
import { memoryOf } from '../tables/row-bytes.ts';
import type { TableDefinition } from '../tables/table.ts';
import { NODES, type Obstacle, obstacleOf } from '../nodes/node-table.ts';

/** Above this share of its load a node is given no new job: 0.8, in thousandths. */
export const LOAD_MILLI_MAX = 800;
/** The best so many are enough to choose from. */
export const CANDIDATES_MAX = 100;

const MILLI = z.int().min(0).max(1_000_000);

export const candidateSchema = z.object({
  node_id: IDENTIFIER,
  gpu_model: z.string().max(128).nullable().default(null),
  /** Thousandths of the power of one H100. */
  gpu_power: MILLI,
  /** Thousandths of a job slot. */
  capacity_free: MILLI,
  /** Thousandths of the node's full load. */
  load: MILLI,
  draining: z.boolean().default(false),
});
export type Candidate = Readonly<z.output<typeof candidateSchema>>;

export interface PlacementRow {
  readonly job_id: string;
  /** The node that was taken. */
  readonly chosen: string;
  readonly candidates: readonly Candidate[];
  readonly placed_index: number;
  /** Candidates that the table `nodes` ruled out, with the reason at that time. */
  readonly ruled_out: readonly RuledOut[];
  /** Its assignment is over, so it is only kept to be explained. */
  readonly is_ended: boolean;
}

/** A candidate in memory, without its two texts. */
const CANDIDATE_BYTES = 128;

function weightOf({ candidates, ruled_out }: PlacementRow): number {
  const texts = candidates.reduce(
    (sum, { node_id, gpu_model }) => sum + memoryOf(node_id) + memoryOf(gpu_model),
    0,
  );
  return texts + CANDIDATE_BYTES * (candidates.length + ruled_out.length);
}

export const PLACEMENTS: TableDefinition<PlacementRow> = {
  name: 'placements',
  key: (row) => row.job_id,
  columns: ['job_id', 'chosen', 'candidates', 'placed_index', 'ruled_out', 'is_ended'],
  later: { ruled_out: { since: 2, before: [] }, is_ended: { since: 2, before: false } },
  heavy: { columns: [], besides: weightOf, isOver: (row) => row.is_ended },
};

type Unfitness = 'draining' | 'overloaded';

export interface RuledOut {
  readonly node_id: string;
  readonly reason: Obstacle;
}

/** The candidates that are known not to take a job now, whatever was said of them. */
export function ruledOut(
  tables: ReadonlyTables,
  candidates: readonly Candidate[],
): readonly RuledOut[] {
  return candidates.flatMap(({ node_id }) => {
    const row = tables.of(NODES).get(node_id);
    const reason = row && obstacleOf(row);
    return reason === undefined ? [] : [{ node_id, reason }];
  });
}

/** Why a node gets no new job, or undefined when it may. */
function unfitness({ draining, load }: Candidate): Unfitness | undefined {
  if (draining) return 'draining';
  return load > LOAD_MILLI_MAX ? 'overloaded' : undefined;
}

/** Power × free capacity: what ranks a candidate. */
function score({ gpu_power, capacity_free }: Candidate): number {
  return gpu_power * capacity_free;
}

function compareIds(left: Candidate, right: Candidate): number {
  if (left.node_id === right.node_id) return 0;
  return left.node_id < right.node_id ? -1 : 1;
}

/**
 * The nodes of a job, best first; of equals, the smaller id. Those that may not have it follow, so that the log says whom the
 * choice passed by. At most CANDIDATES_MAX.
 */
export function rankCandidates(nodes: readonly Candidate[]): readonly Candidate[] {
  const isFit = (node: Candidate): number => Number(unfitness(node) === undefined);
  return nodes
    .toSorted(
      (left, right) =>
        isFit(right) - isFit(left) || score(right) - score(left) || compareIds(left, right),
    )
    .slice(0, CANDIDATES_MAX);
}

export function firstFit(
  candidates: readonly Candidate[],
  ruled_out: readonly RuledOut[] = [],
): Candidate | undefined {
  const out = new Set(ruled_out.map(({ node_id }) => node_id));
  return candidates.find(
    (candidate) => !out.has(candidate.node_id) && unfitness(candidate) === undefined,
  );
}

type Verdict = Unfitness | Obstacle | 'chosen' | 'ranked lower';

export interface ExplainedCandidate extends Candidate {
  readonly score: number;
  readonly verdict: Verdict;
}

export interface PlacementExplanation {
  readonly job_id: string;
  readonly chosen: string;
  readonly placed_index: number;
  readonly candidates: readonly ExplainedCandidate[];
}

function verdictOn(candidate: Candidate, { chosen, ruled_out }: PlacementRow): Verdict {
  if (candidate.node_id === chosen) return 'chosen';
  const [found] = ruled_out.filter(({ node_id }) => node_id === candidate.node_id);
  return found === undefined ? (unfitness(candidate) ?? 'ranked lower') : found.reason;
}

/** Why the job was placed where it was; undefined when it was assigned to a node by name. */
export function explainPlacement(
  tables: ReadonlyTables,
  job_id: string,
): PlacementExplanation | undefined {
  const row = tables.of(PLACEMENTS).get(job_id);
  if (row === undefined) return undefined;
  const { ruled_out: _ruledOut, is_ended: _isEnded, ...placement } = row;
  const candidates = row.candidates.map((candidate) => ({
    ...candidate,
    score: score(candidate),
    verdict: verdictOn(candidate, row),
  }));
  return { ...placement, candidates };
}
