/** Deadlines that an AbortSignal can cancel. */
import type { Clock, Milliseconds } from '../../base/time.ts';

/** The abort reason when a deadline expires. */
export class DeadlineError extends Error {
  override readonly name = 'DeadlineError';
}

/** The deadline of a request has expired, but its node has accepted a websocket since the request was sent. */
export class OvertakenError extends DeadlineError {}

interface Limits {
  readonly clock: Clock;
  readonly within: Milliseconds;
  readonly signal: AbortSignal | undefined;
}

/**
 * Runs a task with a signal that is aborted when the caller's signal is aborted or the deadline expires. Removes the
 * timer and the listener afterwards.
 */
export async function withDeadline<Value>(
  { clock, within, signal }: Limits,
  task: (signal: AbortSignal) => Promise<Value>,
): Promise<Value> {
  signal?.throwIfAborted();
  const controller = new AbortController();
  const stop = (): void => controller.abort(signal?.reason);
  const cancel = clock.after(within, () =>
    controller.abort(new DeadlineError(`no answer within ${Math.round(within)} ms`)),
  );
  signal?.addEventListener('abort', stop, { once: true });
  try {
    return await task(controller.signal);
  } finally {
    cancel();
    signal?.removeEventListener('abort', stop);
  }
}
