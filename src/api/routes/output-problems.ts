/** Explains why the output of an attempt cannot be read. */
import { NODES, type NodeRow } from '../../projections/nodes/node-table.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { OutputPosition } from '../responses/output.ts';
import type { Relayed } from '../state/live-work.ts';
import { problem, type Problem } from '../wire/problem.ts';
import type { Attempt, Claim } from './work-attempts.ts';

/** The `reason` member of the problem, and its cause and remedy. */
export type Cause = readonly [
  reason: 'offline' | 'too-old' | 'not-kept' | 'expired' | 'unreadable',
  detail: string,
];

/** The releases whose workers keep no output. */
const OLDER_WORKER = /^0\.[0-2]\./;

export const TRIMMED: Cause = [
  'expired',
  'the log was trimmed and no longer says which machine ran it; read a later attempt',
];

/** Returns where the output goes on after an attempt, or null if no further attempt can follow. */
export function afterAttempt({ attempt, attempts, isOver }: Attempt): OutputPosition | null {
  return attempt < attempts || !isOver ? { attempt: attempt + 1, offset: 0 } : null;
}

export function outputProblem(found: Attempt, [reason, detail]: Cause): Problem {
  const { work_id, attempt, attempts, isRunning, claim } = found;
  return problem('output-unavailable', `attempt ${attempt} of ${work_id}: ${detail}`, {
    reason,
    work_id,
    attempt,
    attempts,
    node_id: claim?.node_id ?? null,
    is_running: isRunning,
    next: afterAttempt(found),
  });
}

export function causeOf(group: Group, found: Attempt, answer: Relayed): Cause {
  // The cast is safe because only an attempt with a claim has a worker to ask.
  const { node_id } = found.claim as Claim;
  if (['absent', 'older-node'].includes(answer.kind))
    return causeOfAbsence(node_id, group.machine.tables.of(NODES).get(node_id), answer);
  const text = 'text' in answer ? answer.text : '';
  return answer.kind === 'unknown'
    ? causeOfLoss(node_id, found, text)
    : causeOfRefusal(node_id, answer.kind, text);
}

function causeOfLoss(machine: string, { isRunning }: Attempt, limits: string): Cause {
  if (isRunning) return notFromWorker(machine);
  return [
    'expired',
    `the worker on ${machine} no longer has the output, or another program there ran the attempt; it keeps ${limits}; raise its --output-age or --output-total, and keep its --state-dir`,
  ];
}

function causeOfRefusal(machine: string, kind: Relayed['kind'], error: string): Cause {
  const worker = `the worker on ${machine}`;
  if (kind === 'off')
    return ['not-kept', `${worker} keeps no output; start it without --output-total 0`];
  return kind === 'unreadable'
    ? ['unreadable', `${worker} cannot use its disk (${error}); check its --state-dir`]
    : ['offline', `${worker} is connected, but does not answer; check the machine, and try again`];
}

function notFromWorker(machine: string): Cause {
  return [
    'not-kept',
    `${machine} claimed it through the client library or the API, and only \`quorate worker\` keeps output; look where that program logs`,
  ];
}

function causeOfAbsence(machine: string, row: NodeRow | undefined, answer: Relayed): Cause {
  if (!runsWorker(row)) return notFromWorker(machine);
  if (OLDER_WORKER.test(String(row.version)))
    return [
      'too-old',
      `the worker on ${machine} has version ${row.version}, which keeps no output; read it where that worker prints, and upgrade the worker`,
    ];
  return ['offline', describeOffline(row, answer)];
}

function runsWorker(row: NodeRow | undefined): row is NodeRow {
  return row !== undefined && row.worker !== null;
}

function describeOffline({ node_id, state }: NodeRow, { kind }: Relayed): string {
  const remedy = 'the output stays on its disk, so try again when the worker runs';
  if (state !== 'alive') return `the worker on ${node_id} is offline (${state}); ${remedy}`;
  return kind === 'older-node'
    ? `the worker on ${node_id} is offline, or connected to a node that is too old to pass output on; upgrade all nodes`
    : `the worker on ${node_id} is offline, or connected to a node that this one cannot reach; ${remedy}`;
}
