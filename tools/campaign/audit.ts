/**
 * Audits the log of each node after a campaign. Every acknowledged operation must be at its acknowledged index, no
 * idempotency key may be applied twice, and all logs must be equal.
 */
import { createHash } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { entryOf } from '../../test/support/linearizability/clients.ts';
import { answeredAt, type Operation } from '../../test/support/linearizability/history.ts';
import type { NodeProcess } from '../../test/support/processes/node-process.ts';

const PAGE = 1_000;
/** The number of violations of each kind to print. The rest are only counted. */
const PRINTED_MAX = 10;
const COMPACTED = 410;
/** How long to wait for a node to backfill its log. */
const HISTORY_MS_MAX = 120_000;
const LOOK_AGAIN_MS = 250;
/** The timeout for one page, which allows for a busy machine. */
const PAGE_MS_MAX = 30_000;

interface LogItem {
  readonly index: number;
  readonly term: number;
  readonly outcome: string;
  readonly key?: string;
  readonly refusal?: { readonly code: string };
}

/** The summary of one node's log that the audit needs. */
export interface ReadLog {
  readonly id: string;
  readonly entries: number;
  /** The index of the last entry that was read. */
  readonly upTo: number;
  /** A hash of all entries and outcomes that the node returned. */
  readonly digest: string;
  /** The indices of the entries with each idempotency key, without replays and backpressure refusals. */
  readonly indices: ReadonlyMap<string, readonly number[]>;
  termAt(index: number): number | undefined;
}

/**
 * Reads a node's log up to `last`, and throws if it is incomplete. Pass the same `last` for all nodes, because timers keep
 * appending entries.
 */
export async function readLog(node: NodeProcess, last = Infinity): Promise<ReadLog> {
  const indices = new Map<string, number[]>();
  const terms = new Map<number, number>();
  const shown = createHash('sha256');
  let [after, head] = [0, 1];
  while (after < Math.min(head, last)) {
    const answer = await historyOf(node, after);
    if (answer?.status !== 200)
      throw new Error(`the log of ${node.id} after ${after}: ${JSON.stringify(answer)}`);
    const page = answer.body as unknown as {
      readonly items: readonly LogItem[];
      readonly covered: number;
      readonly head: number;
    };
    for (const item of page.items.filter(({ index }) => index <= last)) {
      const { index, term, key } = item;
      shown.update(JSON.stringify(item));
      terms.set(index, term);
      if (key !== undefined && isAnswer(item))
        indices.set(key, [...(indices.get(key) ?? []), index]);
    }
    if (page.covered === after) throw new Error(`the log of ${node.id} ends at ${after}`);
    ({ covered: after, head } = page);
  }
  return {
    id: node.id,
    entries: terms.size,
    upTo: Math.min(after, last),
    digest: shown.digest('hex'),
    indices,
    termAt: (index) => terms.get(index),
  };
}

/** Replayed entries and backpressure refusals change nothing, so their keys may occur again. */
function isAnswer({ outcome, refusal }: LogItem): boolean {
  return outcome !== 'replayed' && refusal?.code !== 'backpressure';
}

/** Reads a page with retries, because a node that lost its disk serves requests before it has backfilled its log. */
async function historyOf(node: NodeProcess, after: number): ReturnType<NodeProcess['request']> {
  const deadline = performance.now() + HISTORY_MS_MAX;
  const asked = (): ReturnType<NodeProcess['request']> =>
    node.request(`/v1/log?after=${after}&limit=${PAGE}`, 'GET', undefined, PAGE_MS_MAX);
  let answer = await asked();
  while ([undefined, COMPACTED].includes(answer?.status) && performance.now() < deadline) {
    await pause(LOOK_AGAIN_MS);
    answer = await asked();
  }
  return answer;
}

/** Returns a description of each violation. */
export function audit(
  operations: readonly Operation[],
  logs: readonly ReadLog[],
): readonly string[] {
  const wrong = logs.flatMap((log) =>
    wrongIn(operations, log).map((breach) => `in the log of ${log.id}: ${breach}`),
  );
  return [...wrong, ...differing(logs)];
}

/** Compares entire logs, which can differ even if each holds all acknowledged operations. */
function differing([first, ...others]: readonly ReadLog[]): readonly string[] {
  return others
    .filter(({ upTo, digest }) => upTo === first?.upTo && digest !== first.digest)
    .map(({ id, upTo }) => `up to ${upTo} the log of ${id} is not that of ${first?.id}`);
}

function wrongIn(operations: readonly Operation[], log: ReadLog): readonly string[] {
  const repeated = [...log.indices].filter(([, indices]) => indices.length > 1);
  const acknowledged = operations.filter(
    ({ answer, once }) => answer.kind === 'answered' && once !== undefined,
  );
  const lost = acknowledged.filter(({ once = '' }) => !log.indices.has(once));
  const elsewhere = acknowledged.filter((operation) => {
    const [index] = log.indices.get(operation.once ?? '') ?? [];
    const entry = entryOf(operation);
    return index !== undefined && entry !== undefined && index !== entry;
  });
  return [
    ...describeViolations('applied more than once', repeated),
    ...describeViolations('acknowledged, and not in the log', lost),
    ...describeViolations('acknowledged at another index than it stands in the log', elsewhere),
  ];
}

function describeViolations(what: string, those: readonly unknown[]): readonly string[] {
  if (those.length === 0) return [];
  const some = those.slice(0, PRINTED_MAX).map((one) => `  ${JSON.stringify(one)}`);
  return [[`${those.length} ${what}:`, ...some].join('\n')];
}

export interface Failover {
  readonly term: number;
  /** The time from the last response of the previous term to the first of this term, as seen by clients. */
  readonly milliseconds: number;
}

/** Returns the gap in responses at each change of term. */
export function failovers(operations: readonly Operation[], log: ReadLog): readonly Failover[] {
  const spans = new Map<number, { first: number; last: number }>();
  for (const operation of operations) {
    const entry = entryOf(operation);
    const term = entry === undefined ? undefined : log.termAt(entry);
    if (term === undefined) continue;
    const at = answeredAt(operation) / 1000;
    const { first, last } = spans.get(term) ?? { first: at, last: at };
    spans.set(term, { first: Math.min(first, at), last: Math.max(last, at) });
  }
  const inOrder = [...spans].sort(([one], [other]) => one - other);
  return inOrder.slice(1).map(([term, { first }], place) => ({
    term,
    milliseconds: Math.max(0, first - Number(inOrder[place]?.[1].last)),
  }));
}
