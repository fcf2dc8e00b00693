/**
 * Job placement: the candidate nodes as the leader observed them, and the node that was chosen.
 *
 * Power, load and free capacity are telemetry, which is not in the log. The proposer of `place_job` therefore ranks the
 * nodes and includes them in the command, with all ranking inputs. Every node then makes the same decision, and the
 * placement can be explained later.
 */
import { z } from 'zod';
import { IDENTIFIER } from '../state-machine/fields.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { memoryOf } from '../tables/row-bytes.ts';
import type { TableDefinition } from '../tables/table.ts';
import { NODES, type UnavailableReason, unavailableReasonOf } from '../nodes/node-table.ts';

/** Load above which a node receives no new jobs, in thousandths of full load. */
export const LOAD_MILLI_MAX = 800;
/** Maximum number of candidates in one command. Only the best-ranked nodes are needed. */
export const CANDIDATES_MAX = 100;

const MILLI = z.int().min(0).max(1_000_000);

export const candidateSchema = z.object({
  node_id: IDENTIFIER,
  gpu_model: z.string().max(128).nullable().default(null),
  /** GPU power, in thousandths of one H100. */
  gpu_power: MILLI,
  /** Free capacity, in thousandths of a job slot. */
  capacity_free: MILLI,
  /** Load, in thousandths of the node's full load. */
  load: MILLI,
  draining: z.boolean().default(false),
});
export type Candidate = Readonly<z.output<typeof candidateSchema>>;

export interface PlacementRow {
  readonly job_id: string;
  /** Id of the chosen node. */
  readonly chosen: string;
  readonly candidates: readonly Candidate[];
  readonly placed_index: number;
  /** Candidates that the `nodes` table ruled out, each with the reason at the time of placement. */
  readonly ruled_out: readonly RuledOutNode[];
  /** True once the assignment has ended. The row is then retained only to explain the placement. */
  readonly is_ended: boolean;
}

/** Estimated memory of a candidate in bytes, excluding its two strings. */
const CANDIDATE_BYTES = 128;

function placementBytes({ candidates, ruled_out }: PlacementRow): number {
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
  heavy: { columns: [], extraBytes: placementBytes, isEnded: (row) => row.is_ended },
};

type Unfitness = 'draining' | 'overloaded';

export interface RuledOutNode {
  readonly node_id: string;
  readonly reason: UnavailableReason;
}

/**
 * Returns the candidates that cannot accept a job according to the `nodes` table, regardless of their data in the
 * command.
 */
export function findRuledOut(
  tables: ReadonlyTables,
  candidates: readonly Candidate[],
): readonly RuledOutNode[] {
  return candidates.flatMap(({ node_id }) => {
    const row = tables.of(NODES).get(node_id);
    const reason = row && unavailableReasonOf(row);
    return reason === undefined ? [] : [{ node_id, reason }];
  });
}

/** Returns the reason why a candidate cannot accept a new job, or undefined if it can. */
function unfitness({ draining, load }: Candidate): Unfitness | undefined {
  if (draining) return 'draining';
  return load > LOAD_MILLI_MAX ? 'overloaded' : undefined;
}

/** Returns the ranking score of a candidate: power × free capacity. */
function score({ gpu_power, capacity_free }: Candidate): number {
  return gpu_power * capacity_free;
}

function compareIds(left: Candidate, right: Candidate): number {
  if (left.node_id === right.node_id) return 0;
  return left.node_id < right.node_id ? -1 : 1;
}

/**
 * Returns at most CANDIDATES_MAX nodes, best first, with ties broken by the smaller id. Ineligible nodes come last, so
 * that the log records which nodes were skipped.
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
  ruled_out: readonly RuledOutNode[] = [],
): Candidate | undefined {
  const out = new Set(ruled_out.map(({ node_id }) => node_id));
  return candidates.find(
    (candidate) => !out.has(candidate.node_id) && unfitness(candidate) === undefined,
  );
}

type Verdict = Unfitness | UnavailableReason | 'chosen' | 'ranked lower';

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

/** Explains the placement of a job. Returns undefined if the job was assigned directly to a named node. */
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
