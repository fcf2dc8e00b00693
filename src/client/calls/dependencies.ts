/** Reads the results of the items on which an item depends. */
import { sleep } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { WorkDependency } from '../../projections/work-queue/items/dependency-results.ts';
import { type Calls, path, type ReadOptions } from './calls.ts';
import { QuorateError } from '../connection/errors.ts';
import { shouldWorkerRetry } from '../connection/retry-policy.ts';
import type { WorkItem } from './types.ts';

/** The dependencies of an item by their ids. */
export type Dependencies = Readonly<Record<string, Omit<WorkDependency, 'work_id'>>>;

const RETRY_MS: Milliseconds = 1_000;
const GONE = { status: null, result: null, error: null };

/** @throws QuorateError if the item does not exist. */
export async function readDependencies(
  calls: Calls,
  get: (work_id: string, options?: ReadOptions) => Promise<WorkItem | undefined>,
  work_id: string,
  options: ReadOptions | undefined,
): Promise<Dependencies> {
  try {
    return await byId(calls.each(path`/v1/work/${work_id}/dependencies`, {}, options));
  } catch (error) {
    const item = isNotFound(error) ? await get(work_id, options) : undefined;
    if (item === undefined) throw error;
    return byId(oneByOne(item, (id) => get(id, options)));
  }
}

function isNotFound(error: unknown): boolean {
  return error instanceof QuorateError && error.code === 'not-found';
}

/** Nodes of older releases have no route for dependencies. */
async function* oneByOne(
  { depends_on }: WorkItem,
  get: (work_id: string) => Promise<WorkItem | undefined>,
): AsyncGenerator<WorkDependency> {
  for (const work_id of depends_on) yield (await get(work_id)) ?? { work_id, ...GONE };
}

async function byId(dependencies: AsyncIterable<WorkDependency>): Promise<Dependencies> {
  const found = new Map<string, Dependencies[string]>();
  for await (const { work_id, status, result, error } of dependencies)
    found.set(work_id, { status, result, error });
  return Object.fromEntries(found);
}

interface HandlerParts {
  readonly work: { dependencies(work_id: string, options: ReadOptions): Promise<Dependencies> };
  readonly clock: Clock;
}

/** Reads the dependencies for a handler. An outage does not cost the attempt: the read goes on until the signal ends it. */
export async function dependenciesForHandler(
  { work, clock }: HandlerParts,
  { work_id, depends_on }: Pick<WorkItem, 'work_id' | 'depends_on'>,
  signal: AbortSignal,
): Promise<Dependencies> {
  const read = (): Promise<Dependencies | undefined> =>
    work.dependencies(work_id, { signal }).catch(async (error: unknown) => {
      if (!shouldWorkerRetry(error)) throw error;
      await sleep(clock, RETRY_MS, signal);
      return undefined;
    });
  let found = depends_on.length === 0 ? {} : undefined;
  while (found === undefined) found = await read();
  return found;
}
