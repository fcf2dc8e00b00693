/**
 * Slows down addresses that send wrong tokens. After ten of them an address has to wait before it may try another one:
 * 1 s, then twice as long after each, up to 60 s.
 *
 * Tokens that this address used before are accepted all the while: behind a proxy, or a router of a site, all
 * machines have one address, and one worker with an old token must not stop the others.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { Recent } from '../../base/lru-map.ts';

const FREE = 10;
const WAIT_MS_MIN = 1_000;
const WAIT_MS_MAX = 60_000;
/** An address that sent nothing wrong for so long begins anew. */
const FORGOTTEN_MS = 600_000;
const ADDRESSES_MAX = 10_000;
const ACCEPTED_MAX = 100_000;

interface Tries {
  readonly wrong: number;
  /** On the monotonic clock. */
  readonly last: Milliseconds;
}

export class WrongTokens {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #tries = new Recent<Tries>(ADDRESSES_MAX);
  readonly #accepted = new Recent<true>(ACCEPTED_MAX);

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
  }

  /** How long a token from this address is not even looked at; 0: it may be tried now. */
  waitOf(address: string, mark: string): Milliseconds {
    const tries = this.#recentTries(address);
    if (tries.wrong < FREE || this.#accepted.has(pair(address, mark))) return 0;
    const wait = Math.min(WAIT_MS_MAX, WAIT_MS_MIN * 2 ** (tries.wrong - FREE));
    return Math.max(0, tries.last + wait - this.#clock.monotonic());
  }

  wrong(address: string): void {
    const { wrong } = this.#recentTries(address);
    this.#tries.set(address, { wrong: wrong + 1, last: this.#clock.monotonic() });
  }

  right(address: string, mark: string): void {
    const accepted = pair(address, mark);
    if (!this.#accepted.has(accepted)) this.#accepted.set(accepted, true);
  }

  #recentTries(address: string): Tries {
    const tries = this.#tries.get(address);
    const isRecent = tries !== undefined && tries.last + FORGOTTEN_MS > this.#clock.monotonic();
    return isRecent ? tries : NONE;
  }
}

const NONE: Tries = { wrong: 0, last: 0 };

function pair(address: string, mark: string): string {
  return `${address} ${mark}`;
}
