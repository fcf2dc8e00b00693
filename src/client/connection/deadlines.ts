/** Delays and deadlines that an AbortSignal can cancel. */
import type { Clock, Milliseconds } from '../../base/time.ts';

/** Resolves after `delay`. Rejects with the abort reason if the signal is aborted. */
export function pause(clock: Clock, delay: Milliseconds, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const stop = (): void => {
      cancel();
      reject(signal?.reason);
    };
    const cancel = clock.after(delay, () => {
      signal?.removeEventListener('abort', stop);
      resolve();
    });
    signal?.addEventListener('abort', stop, { once: true });
  });
}

/** Waits for `delay`. Returns false if the signal was aborted first. */
export async function pauseUnlessAborted(
  clock: Clock,
  delay: Milliseconds,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    await pause(clock, Math.max(0, delay), signal);
    return true;
  } catch {
    return false;
  }
}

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
