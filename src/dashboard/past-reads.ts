/** Reads tables as they were at a moment, and keeps the progress of these reads for the time bar. */
import { useEffect, useState } from 'preact/hooks';
import type { PastProgress } from '../api/past/view-driver.ts';
import { ApiProblem, get, withQuery } from './api.ts';
import type { Moment } from './moment.ts';

/** The routes that describe a node or its log. They have no past, and refuse `at`. */
const NOT_TABLES =
  /^\/v1\/(?:log|why|raft|voters|upgrade|session|swim|groups(?:\?|$))|^\/(?:status|health|readyz)/;

/** How long the node holds a read before it reports progress. */
const TIMEOUT = '1s';

/** The unfinished reads, with their progress once the node has reported any. */
const reads = new Map<object, PastProgress | undefined>();
const listeners = new Set<() => void>();

function notify(): void {
  for (const listener of listeners) listener();
}

export async function getAt<Answer>(
  path: string,
  moment: Moment,
  signal: AbortSignal,
): Promise<Answer> {
  if (Object.keys(moment).length === 0 || NOT_TABLES.test(path)) return get(path, signal);
  const read = {};
  const report = (progress?: PastProgress): void => {
    reads.set(read, progress);
    notify();
  };
  report();
  try {
    return await getWhenReady(withQuery(path, { ...moment, timeout: TIMEOUT }), signal, report);
  } finally {
    reads.delete(read);
    notify();
  }
}

/** Repeats the read while the node rebuilds the state. It ends with the answer, or when the view aborts it. */
async function getWhenReady<Answer>(
  path: string,
  signal: AbortSignal,
  report: (progress: PastProgress) => void,
): Promise<Answer> {
  for (;;) {
    const result = await get<Answer>(path, signal).then((answer) => ({ answer }), progressIn);
    if ('answer' in result) return result.answer;
    report(result);
  }
}

function progressIn(error: unknown): PastProgress {
  if (error instanceof ApiProblem && error.body.code === 'past-not-ready')
    return error.body['progress'] as PastProgress;
  throw error;
}

/** Reports whether the same read may succeed later. */
export function isTransient(error: Error | undefined): boolean {
  if (!(error instanceof ApiProblem) || error.body.code === 'past-unavailable') return false;
  return [0, 429, 502, 503, 504].includes(error.status);
}

export interface PastReads {
  readonly isReading: boolean;
  /** The progress of the read that the node works on, if it takes long. */
  readonly progress: PastProgress | undefined;
}

export function usePastReads(): PastReads {
  const [, setTurn] = useState(0);
  useEffect(() => {
    const listener = (): void => setTurn((turn) => turn + 1);
    listeners.add(listener);
    listener();
    return () => void listeners.delete(listener);
  }, []);
  const progress = [...reads.values()].find((one) => one !== undefined && one.phase !== 'waiting');
  return { isReading: reads.size > 0, progress };
}
