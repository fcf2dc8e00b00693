/**
 * Sends the claims of a worker. A claim with an unknown outcome may have been granted, so it is retried with the same
 * key, however long the outage was. The key of a session does not expire with time, and a kept lease may last for days.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { CommandOptions } from '../calls/calls.ts';
import { QuorateError } from '../connection/errors.ts';
import { isInvalid, NewerField } from './newer-field.ts';
import type { ClaimRequest, Grant, WorkCalls } from '../calls/work-calls.ts';

const TAKE_BACK_MS: Milliseconds = 300;

export const NO_GRANT: Grant = { index: 0, items: [] };

interface UnresolvedClaim {
  readonly request: ClaimRequest;
  readonly key: string;
}

export class Claims {
  readonly #calls: WorkCalls;
  readonly #newerFields: NewerField;
  #unanswered: UnresolvedClaim | undefined;

  constructor(calls: WorkCalls, clock: Clock) {
    this.#calls = calls;
    this.#newerFields = new NewerField(clock);
  }

  /** Returns the maximum number of items that `next` can return for this request. */
  sizeOf(request: ClaimRequest): number {
    return maxOf(this.#unanswered?.request ?? request);
  }

  /** Retries the unresolved claim if there is one, and otherwise sends `request`. */
  next(request: ClaimRequest, signal: AbortSignal): Promise<Grant> {
    if (request.keep_lease !== true && request.capacity === undefined)
      return this.#next(request, signal);
    const older = { ...request, keep_lease: undefined, capacity: undefined };
    return this.#newerFields.send((isSupported) =>
      this.#next(isSupported ? request : older, signal),
    );
  }

  #next(request: ClaimRequest, signal: AbortSignal): Promise<Grant> {
    if (this.#unanswered !== undefined)
      return this.#send(this.#unanswered.request, { key: this.#unanswered.key, signal });
    const onUnknown = (key: string): void => {
      this.#unanswered = { request, key };
    };
    return this.#send(request, { signal, onUnknown });
  }

  /** Releases the items of a claim that was interrupted by a drain. Never rejects. */
  async releaseUnresolved(): Promise<void> {
    if (this.#unanswered === undefined) return;
    const { request, key } = this.#unanswered;
    try {
      const claimed = await this.#calls.claim(request, { key, timeoutMs: TAKE_BACK_MS });
      await Promise.all(claimed.map((item) => this.#calls.release(item)));
    } catch {
      // No node responded. If items were granted, their leases will expire.
    }
  }

  async #send(request: ClaimRequest, options: CommandOptions): Promise<Grant> {
    let grant = NO_GRANT;
    try {
      grant = await this.#calls.grant(request, options);
    } catch (error) {
      if (isInvalid(error)) this.#unanswered = undefined;
      if (!isKeyExpired(error)) throw error;
    }
    this.#unanswered = undefined;
    return grant;
  }
}

function maxOf({ filter }: ClaimRequest): number {
  return filter?.max ?? 1;
}

/**
 * Reports whether the claim's key has expired, so its outcome cannot be retrieved. If items were granted, their leases
 * will expire.
 */
function isKeyExpired(error: unknown): boolean {
  return error instanceof QuorateError && error.code === 'idempotency-expired';
}
