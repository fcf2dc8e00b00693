/**
 * Connects to a node that has several addresses. The best address is tried first. The next attempt starts after a short
 * delay or as soon as an attempt fails, and the first to complete the handshake wins. This follows RFC 8305 (Happy
 * Eyeballs), except that success requires the handshake, because an address may lead to a different node.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { PeerConnection } from './connection-handshake.ts';

/** The delay before the next address is tried. */
export const STAGGER_MS: Milliseconds = 250;

/** Connects to one address. The signal cancels the attempt. */
export type Attempt = (address: string, signal: AbortSignal) => Promise<PeerConnection>;

export class MultiAddressDial {
  /**
   * Resolves with the first authenticated connection. Rejects with the errors of all addresses, or the reason passed to
   * `abort`.
   */
  readonly met: Promise<PeerConnection>;
  readonly #clock: Clock;
  readonly #attempt: Attempt;
  readonly #addresses: string[];
  readonly #failures: string[] = [];
  readonly #aborting = new AbortController();
  #resolve: (met: PeerConnection) => void = () => undefined;
  #reject: (error: Error) => void = () => undefined;
  #underWay = 0;
  #cancelStagger: () => void = () => undefined;

  constructor(addresses: readonly string[], attempt: Attempt, clock: Clock) {
    this.#addresses = [...addresses];
    this.#attempt = attempt;
    this.#clock = clock;
    this.met = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#next();
  }

  /** Cancels all running attempts. Has no effect once the dial has settled. */
  abort(reason: Error): void {
    this.#over();
    this.#reject(reason);
  }

  #next(): void {
    this.#cancelStagger();
    const address = this.#addresses.shift();
    if (address === undefined) return this.#giveUpIfAllFailed();
    this.#underWay += 1;
    this.#cancelStagger = this.#clock.after(STAGGER_MS, () => this.#next());
    this.#attempt(address, this.#aborting.signal).then(
      (met) => this.#found(met),
      (error: Error) => this.#failed(address, error),
    );
  }

  #found(met: PeerConnection): void {
    this.#over();
    this.#resolve(met);
  }

  #failed(address: string, error: Error): void {
    this.#underWay -= 1;
    this.#failures.push(`${address}: ${error.message}`);
    if (!this.#aborting.signal.aborted) this.#next();
  }

  #giveUpIfAllFailed(): void {
    if (this.#underWay > 0) return;
    const said = this.#failures.join('; ');
    this.abort(new Error(said === '' ? 'no address is known' : said));
  }

  #over(): void {
    this.#cancelStagger();
    this.#aborting.abort();
  }
}
