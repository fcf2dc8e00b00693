/** Waits on a `Clock`. */
import type { Clock, Milliseconds } from './time.ts';

/** Resolves after `delay`. Rejects with the abort reason if the signal is aborted. */
export function sleep(clock: Clock, delay: Milliseconds, signal?: AbortSignal): Promise<void> {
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
export async function sleepUnlessAborted(
  clock: Clock,
  delay: Milliseconds,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    await sleep(clock, Math.max(0, delay), signal);
    return true;
  } catch {
    return false;
  }
}
