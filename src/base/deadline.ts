/** A timeout for awaiting a promise. The operation is not cancelled at the timeout, but its result is ignored. */
import type { Clock, Milliseconds } from './time.ts';

interface Timeout<Late> {
  readonly clock: Clock;
  readonly within: Milliseconds;
  /** The value to resolve with on timeout. */
  readonly otherwise: Late;
}

export function withTimeout<Value, Late>(
  asked: Promise<Value>,
  { clock, within, otherwise }: Timeout<Late>,
): Promise<Value | Late> {
  return new Promise((resolve, reject) => {
    const cancel = clock.after(within, () => resolve(otherwise));
    asked.then(
      (value) => {
        cancel();
        resolve(value);
      },
      (fault: unknown) => {
        cancel();
        reject(fault);
      },
    );
  });
}
