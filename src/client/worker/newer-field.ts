/** Sends a request with a field of rules version 3, and without it to clusters that reject the field. */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { QuorateError } from '../connection/errors.ts';

/** How long the field is left out after a rejection. The upgrade of the cluster may be finished by then. */
const UNSUPPORTED_MS: Milliseconds = 60_000;

export function isInvalid(error: unknown): boolean {
  return error instanceof QuorateError && error.code === 'validation-failed';
}

export class NewerField {
  readonly #clock: Clock;
  #omittedUntil: Milliseconds = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `send` with the value of the field, which is undefined if the field must be left out. */
  async send<Answer>(send: (field: true | undefined) => Promise<Answer>): Promise<Answer> {
    if (this.#clock.monotonic() < this.#omittedUntil) return send(undefined);
    try {
      return await send(true);
    } catch (error) {
      if (!isInvalid(error)) throw error;
      return this.#sendWithout(send);
    }
  }

  async #sendWithout<Answer>(send: (field: undefined) => Promise<Answer>): Promise<Answer> {
    this.#omittedUntil = this.#clock.monotonic() + UNSUPPORTED_MS;
    try {
      return await send(undefined);
    } catch (error) {
      // The request has another fault, so the field may be supported after all.
      if (isInvalid(error)) this.#omittedUntil = Number.NEGATIVE_INFINITY;
      throw error;
    }
  }
}
