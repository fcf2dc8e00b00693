/**
 * The node addresses of a client. Every node accepts every request, so the client uses one address until it fails and
 * then moves to the next.
 */
import { parseList } from '../../base/quantities.ts';
import { QuorateError } from './errors.ts';

const ADDRESSES_MAX = 100;

export class Addresses {
  readonly #urls: readonly string[];
  #current = 0;

  /** @throws QuorateError if a string is not an HTTP or HTTPS URL, or if there are no addresses or too many. */
  constructor(urls: string | readonly string[]) {
    this.#urls = parseList([urls].flat().join(',')).map(readAddress);
    if (this.#urls.length === 0 || this.#urls.length > ADDRESSES_MAX)
      throw invalidAddress(`a client needs 1 to ${ADDRESSES_MAX} addresses`);
  }

  get count(): number {
    return this.#urls.length;
  }

  get current(): string {
    // The list is never empty, and the index stays in range.
    return this.#urls[this.#current] as string;
  }

  /** Moves to the next address, unless another request that failed at `url` has already done so. */
  failOver(url: string): void {
    if (this.current === url) this.#current = (this.#current + 1) % this.#urls.length;
  }

  /** Returns a copy that starts at the current address and fails over independently. */
  copy(): Addresses {
    const { current } = this;
    return new Addresses([current, ...this.#urls.filter((url) => url !== current)]);
  }

  toString(): string {
    return this.#urls.join(', ');
  }
}

function readAddress(text: string): string {
  if (!URL.canParse(text) || !/^https?:$/.test(new URL(text).protocol))
    throw invalidAddress(`"${text}" is not an address; write it like http://127.0.0.1:8770`);
  return text.replace(/\/+$/, '');
}

function invalidAddress(detail: string): QuorateError {
  return new QuorateError({ code: 'validation-failed', detail });
}
