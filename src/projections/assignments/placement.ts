/**
 * Job placement: the candidate nodes as the leader observed them, and the node that was chosen.
 *
 * Power, load and free capacity are telemetry, which is not in the log. The proposer of `place_job` therefore ranks the
 * nodes and includes them in the command, with all ranking inputs. Every node then makes the same decision, and the
 * placement can be explained later.
 */
import { z } from 'zod';
import { COUNT, IDENTIFIER, INDEX } from '../state-machine/fields.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { memoryOf } from '../tables/row-bytes.ts';
import { NODES, unavailableReasonOf } from '../nodes/node-table.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';

/** Load above which a node receives no new jobs, in thousandths of full load. */
export const LOAD_MILLI_MAX = 800;
/** Maximum number of candidates in one command. Only the best-ranked nodes are needed. */
export const CANDIDATES_MAX = 100;

const MILLI_MAX = 1_000_000;

const CANDIDATE = z.object({
  node_id: IDENTIFIER.describe('The id of the node.'),
  gpu_model: z.string().max(128).nullable().describe('The GPU model; null: none.'),
  gpu_power: COUNT.describe('The power of the GPU in thousandths of an H100.'),
  capacity_free: COUNT.describe('Free job slots, in thousandths.'),
  load: COUNT.describe(`In thousandths of full load. Above ${LOAD_MILLI_MAX}, it gets no new job.`),
  draining: z.boolean().describe('The node is to get no new job.'),
});

export const candidateSchema = CANDIDATE.extend({
  gpu_model: CANDIDATE.shape.gpu_model.default(null),
  gpu_power: CANDIDATE.shape.gpu_power.max(MILLI_MAX),
  capacity_free: CANDIDATE.shape.capacity_free.max(MILLI_MAX),
  load: CANDIDATE.shape.load.max(MILLI_MAX),
  draining: CANDIDATE.shape.draining.default(false),
});
export type Candidate = Readonly<z.output<typeof candidateSchema>>;

/** The rules version since which the `nodes` table can rule out a candidate. */
export const RULED_OUT_SINCE = 2;

const REASONS = [
  'overloaded',
  'benched',
  'suspect',
  'dead',
  'left',
  'drained',
  'degraded',
] as const;
const RULED_OUT = z.object({
  node_id: CANDIDATE.shape.node_id,
  reason: z.enum(REASONS).describe('Why the node could not accept a job at that time.'),
});
export type RuledOutNode = Readonly<z.output<typeof RULED_OUT>>;

/** Estimated memory of a candidate in bytes, excluding its two strings. */
const CANDIDATE_BYTES = 128;

function placementBytes(candidates: readonly Candidate[], ruledOut: number): number {
  const texts = candidates.reduce(
    (sum, { node_id, gpu_model }) => sum + memoryOf(node_id) + memoryOf(gpu_model),
    0,
  );
  return texts + CANDIDATE_BYTES * (candidates.length + ruledOut);
}

export const PLACEMENTS = defineTable({
  name: 'placements',
  key: (row) => row.job_id,
  columns: {
    job_id: IDENTIFIER.describe('The id of the job.'),
    chosen: IDENTIFIER.describe('The node that got the job.'),
    candidates: z.array(CANDIDATE).describe('The nodes that were considered, best first.'),
    placed_index: INDEX.describe('The entry that placed the job.'),
    ruled_out: z.array(RULED_OUT).describe('The candidates that were unavailable.').readonly(),
    is_ended: z.boolean().describe('The job has ended. The row only explains its placement.'),
  },
  later: {
    ruled_out: { since: RULED_OUT_SINCE, before: [] },
    is_ended: { since: 2, before: false },
  },
  heavy: {
    columns: [],
    extraBytes: (row) => placementBytes(row.candidates, row.ruled_out.length),
    isEnded: (row) => row.is_ended,
  },
});
export type PlacementRow = RowOf<typeof PLACEMENTS>;

type Unfitness = 'draining' | 'overloaded';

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

const VERDICTS = ['chosen', 'ranked lower', 'draining', ...REASONS] as const;
type Verdict = (typeof VERDICTS)[number];

const EXPLAINED = CANDIDATE.extend({
  score: z.number().describe('GPU power times free capacity.'),
  verdict: z.enum(VERDICTS).describe('Why the node got the job or not.'),
});

export const Placement = PLACEMENTS.schema
  .pick({ job_id: true, chosen: true, placed_index: true })
  .extend({ candidates: z.array(EXPLAINED).describe('The candidates, best first.') })
  .meta({ id: 'Placement', description: 'The reason for a placement.' });
export type Placement = z.output<typeof Placement>;

function verdictOn(candidate: Candidate, { chosen, ruled_out }: PlacementRow): Verdict {
  if (candidate.node_id === chosen) return 'chosen';
  const [found] = ruled_out.filter(({ node_id }) => node_id === candidate.node_id);
  return found === undefined ? (unfitness(candidate) ?? 'ranked lower') : found.reason;
}

/** Explains the placement of a job. Returns undefined if the job was assigned directly to a named node. */
export function explainPlacement(tables: ReadonlyTables, job_id: string): Placement | undefined {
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
