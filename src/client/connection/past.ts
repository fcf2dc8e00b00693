/** Repeats a read of the past while the node rebuilds the state. It stays with that node, where the work is done. */
import { sleep } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { CallOptions } from './call.ts';
import { QuorateError } from './errors.ts';
import { TIMEOUT_MS_MAX } from './retrying-call.ts';

/** How long the node holds a request before it reports progress. */
const HOLD_MS: Milliseconds = 1_000;
/** The time that a response needs to arrive. */
const TRANSIT_MS: Milliseconds = 100;
const PAUSE_MS: Milliseconds = 20;

/** How far a node has come with a state of the past. */
export interface PastProgress {
  readonly phase: 'waiting' | 'loading' | 'folding';
  /** While loading, bytes of a snapshot. While folding, entries. While waiting, `total` is the reads ahead. */
  readonly done: number;
  readonly total: number;
}

export interface PastOptions extends CallOptions {
  readonly onProgress?: ((progress: PastProgress) => void) | undefined;
}

export function pastQuery(at: number | undefined, atTime: Date | number | undefined) {
  return { at, at_time: millisecondsOf(atTime) };
}

export function millisecondsOf(time: Date | number | undefined): number | undefined {
  return time === undefined ? undefined : Math.floor(Number(time));
}

type Send<Answer> = (query: { readonly timeout: string }, options: CallOptions) => Promise<Answer>;

/** @throws QuorateError `past-not-ready` if the state is not rebuilt in time. */
export async function awaitPast<Answer>(
  clock: Clock,
  { onProgress, ...options }: PastOptions,
  send: Send<Answer>,
): Promise<Answer> {
  const until = clock.monotonic() + (options.timeoutMs ?? TIMEOUT_MS_MAX);
  const left = (): Milliseconds => until - clock.monotonic();
  const attempt = (): Promise<Answer> => {
    const hold = Math.ceil(Math.min(HOLD_MS, left() / 2));
    const timeoutMs = options.timeoutMs === undefined ? undefined : left();
    return send({ timeout: `${Math.max(1, hold)}ms` }, { ...options, timeoutMs });
  };
  const mayGoOn = (): boolean => options.retry !== false && left() > 2 * TRANSIT_MS;
  const report = (error: unknown): void => {
    if (!isNotReady(error) || !mayGoOn()) throw error;
    onProgress?.(error.problem['progress'] as PastProgress);
  };
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      report(error);
    }
    await sleep(clock, PAUSE_MS, options.signal);
  }
}

function isNotReady(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.code === 'past-not-ready';
}
