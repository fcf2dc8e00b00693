/**
 * Tracks the outstanding requests on one connection. Each request settles exactly once, at the latest on disconnect.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { RequestTimeout, LinkLost, NotSent, PeerRefused } from './network.ts';

/** The maximum number of outstanding requests. Additional requests fail immediately. */
export const PENDING_MAX = 16_384;
/** Request ids are 32 bits wide. By the time an id is reused, the earlier request has long finished. */
const IDS = 2 ** 32;

interface Pending {
  readonly resolve: (answer: Buffer) => void;
  readonly reject: (error: Error) => void;
  readonly cancel: () => void;
}

export class PendingRequests {
  readonly #clock: Clock;
  readonly #pending = new Map<number, Pending>();
  #last = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get pending(): number {
    return this.#pending.size;
  }

  /**
   * Assigns an id to a request, calls `send` with that id and waits for the response.
   * @throws RequestTimeout if no response arrives in `within` milliseconds
   * @throws LinkLost if the connection closes or its send queue is full
   * @throws PeerRefused if the peer rejects the request or too many requests are outstanding
   */
  ask(within: Milliseconds, send: (id: number) => boolean): Promise<Buffer> {
    if (this.#pending.size >= PENDING_MAX)
      return Promise.reject(new PeerRefused(`${PENDING_MAX} questions wait already`));
    const id = this.#last;
    this.#last = (id + 1) % IDS;
    const answer = this.#wait(id, within);
    if (!send(id)) this.#fail(id, new NotSent('the queue to the peer is full'));
    return answer;
  }

  /** Resolves the request with this id. A response to a request that is no longer pending is dropped. */
  resolve(id: number, answer: Buffer): void {
    this.#settle(id)?.resolve(answer);
  }

  reject(id: number, reason: string): void {
    this.#fail(id, new PeerRefused(reason));
  }

  /** Rejects all pending requests with `LinkLost`. */
  rejectAll(reason: string): void {
    for (const id of this.#pending.keys()) this.#fail(id, new LinkLost(reason));
  }

  #wait(id: number, within: Milliseconds): Promise<Buffer> {
    const late = (): void => this.#fail(id, new RequestTimeout(`no answer within ${within} ms`));
    return new Promise((resolve, reject) => {
      this.#pending.set(id, { resolve, reject, cancel: this.#clock.after(within, late) });
    });
  }

  #fail(id: number, error: Error): void {
    this.#settle(id)?.reject(error);
  }

  #settle(id: number): Pending | undefined {
    const pending = this.#pending.get(id);
    pending?.cancel();
    this.#pending.delete(id);
    return pending;
  }
}
