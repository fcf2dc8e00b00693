/** Gets the changes that are older than the undo ring, by folding the log in the view of the past. */
import { sleep } from '../../base/sleep.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { Group } from '../../protocols/group/group.ts';
import { pastLogOf } from '../past/past-log.ts';
import type { PastRead, PastReader, PastResult } from '../past/past-reader.ts';
import type { FoldedChanges, ListRequest } from '../past/view-port.ts';
import type { ServedNode } from '../state/served-node.ts';
import type { Problem, ProblemCode } from '../wire/problem.ts';
import type { Reset } from './frames.ts';

/** How long a watch waits for the view, which it shares with all reads of the past, before it starts over. */
const PATIENCE_MS: Milliseconds = 120_000;
const RETRY_MS: Milliseconds = 500;
const BUSY: ReadonlySet<ProblemCode> = new Set(['backpressure', 'past-not-ready']);

export interface Backlog {
  readonly node: ServedNode;
  readonly group: Group;
  readonly lists: readonly ListRequest[];
  readonly after: number;
  readonly gone: AbortSignal;
}

/** Returns the changes of some entries after `after`, or the reason why the watch must start over. */
export async function readPastChanges(backlog: Backlog): Promise<FoldedChanges | Reset> {
  const { node, after } = backlog;
  if (node.past === undefined) return tooFar(after, 'reading the past is turned off (PAST_MEMORY)');
  const result = await readPatiently(node.past, backlog);
  return result.kind === 'answer' ? result.answer : resetFor(result.problem, after);
}

async function readPatiently(
  reader: PastReader,
  { node: { clock, log }, group, lists, after, gone }: Backlog,
): Promise<PastResult<FoldedChanges>> {
  const read: PastRead<FoldedChanges> = {
    log: pastLogOf(group, log),
    key: JSON.stringify(['watch', group.id, after, lists]),
    run: (driver, errand) => driver.foldChanges(errand, after, lists),
  };
  const until = clock.monotonic() + PATIENCE_MS;
  for (;;) {
    const result = await reader.read(read, { timeout: until - clock.monotonic(), gone });
    if (!isBusy(result) || clock.monotonic() + RETRY_MS >= until) return result;
    await sleep(clock, RETRY_MS, gone);
  }
}

function isBusy(result: PastResult<unknown>): boolean {
  return result.kind === 'problem' && BUSY.has(result.problem.code);
}

function resetFor({ code, detail }: Problem, after: number): Reset {
  if (code !== 'compacted')
    return tooFar(after, BUSY.has(code) ? 'reading the past took too long' : detail);
  return {
    reason: 'trimmed',
    detail: `this node no longer has the state at entry ${after}; LOG_RETENTION sets how much is kept`,
  };
}

function tooFar(after: number, cause: string): Reset {
  return {
    reason: 'too_far',
    detail: `the changes after entry ${after} are no longer in memory, and ${cause}`,
  };
}
