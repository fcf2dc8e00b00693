/**
 * Resolves host names and caches the results. The system resolver runs few lookups at a time and cannot cancel them, so
 * slow lookups would block all others. At most one lookup per name is therefore in flight, and a cached result is used
 * if the lookup does not finish quickly.
 */
import { ADDRCONFIG, type LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { isIP, type LookupFunction } from 'node:net';
import type { Clock, Milliseconds } from '../../base/time.ts';

/** How long to wait for a lookup before falling back to the cached addresses. */
const TIMEOUT_MS: Milliseconds = 1_000;
/** The connect timeout per resolved address. The Node.js default of 250 ms is too short for high-latency routes. */
const ADDRESS_MS: Milliseconds = 1_000;
/** The limit on both concurrent lookups and cached names. When the cache is full, the oldest name is evicted. */
const NAMES_MAX = 1_024;

type Addresses = readonly LookupAddress[];
export type Lookup = (name: string) => Promise<Addresses>;

export const systemLookup: Lookup = (name) => lookup(name, { all: true, hints: ADDRCONFIG });

/** The options to pass to `connect` in addition to host and port. */
export interface Route {
  readonly lookup: LookupFunction;
  readonly autoSelectFamily: true;
  readonly autoSelectFamilyAttemptTimeout: Milliseconds;
}

interface PendingLookup {
  readonly answer: Promise<Addresses>;
  readonly stopWaiting: () => void;
}

export class HostResolver {
  readonly #clock: Clock;
  readonly #lookup: Lookup;
  readonly #known = new Map<string, Addresses>();
  readonly #lookups = new Map<string, PendingLookup>();

  constructor(clock: Clock, lookup: Lookup) {
    this.#clock = clock;
    this.#lookup = lookup;
  }

  /** @throws if the host name cannot be resolved */
  async routeTo(host: string): Promise<Route> {
    const addresses = isIP(host) === 0 ? await this.#find(host) : [];
    return {
      lookup: (_name, _options, done) => done(null, [...addresses]),
      autoSelectFamily: true,
      autoSelectFamilyAttemptTimeout: ADDRESS_MS,
    };
  }

  /** Cancels the timers of all pending lookups. */
  stop(): void {
    for (const question of this.#lookups.values()) question.stopWaiting();
  }

  async #find(name: string): Promise<Addresses> {
    const question = this.#lookups.get(name) ?? this.#startLookup(name);
    return await question.answer;
  }

  #startLookup(name: string): PendingLookup {
    if (this.#lookups.size >= NAMES_MAX)
      throw new Error(`${NAMES_MAX} names are being looked up already`);
    const news = this.#lookup(name).finally(() => this.#lookups.delete(name));
    const question = this.#withFallback(news, this.#known.get(name));
    this.#lookups.set(name, question);
    news.then(
      (addresses) => this.#remember(name, addresses),
      () => undefined,
    );
    return question;
  }

  #withFallback(news: Promise<Addresses>, known: Addresses | undefined): PendingLookup {
    if (known === undefined) return { answer: news, stopWaiting: () => undefined };
    let stopWaiting = (): void => undefined;
    const timeout = new Promise<Addresses>((resolve) => {
      stopWaiting = this.#clock.after(TIMEOUT_MS, () => resolve(known));
    });
    const better = news
      .finally(stopWaiting)
      .catch((error: unknown) => fallBackIfTemporary(known, error));
    return { answer: Promise.race([better, timeout]), stopWaiting };
  }

  #remember(name: string, addresses: Addresses): void {
    this.#known.delete(name);
    this.#known.set(name, addresses);
    const [oldest] = this.#known.keys();
    if (this.#known.size > NAMES_MAX) this.#known.delete(String(oldest));
  }
}

/** Returns the cached addresses after a temporary DNS failure, and rethrows any other error. */
function fallBackIfTemporary(known: Addresses, error: unknown): Addresses {
  if ((error as NodeJS.ErrnoException).code === 'EAI_AGAIN') return known;
  throw error;
}
