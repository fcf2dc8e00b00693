/**
 * The nodes that a client knows. All of them take every request, so one is used until it fails, and then the next.
 */
import { parseList } from '../base/quantities.ts';
import { QuorateError } from './errors.ts';

const ADDRESSES_MAX = 100;

export class Addresses {
  readonly #urls: readonly string[];
  #current = 0;

  /** @throws QuorateError where a text is no address */
  constructor(urls: string | readonly string[]) {
    this.#urls = parseList([urls].flat().join(',')).map(readAddress);
    if (this.#urls.length === 0 || this.#urls.length > ADDRESSES_MAX)
      throw invalidAddress(`a client needs 1 to ${ADDRESSES_MAX} addresses`);
  }

  get count(): number {
    return this.#urls.length;
  }

  get current(): string {
    // There is at least one, and the place stays within them.
    return this.#urls[this.#current] as string;
  }

  /** Moves on, unless another request that failed there has done so already. */
  leave(url: string): void {
    if (this.current === url) this.#current = (this.#current + 1) % this.#urls.length;
  }

  /** The same nodes, for one who goes from one to the next by himself. */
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
