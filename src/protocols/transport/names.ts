/**
 * The addresses behind the names of hosts. The system answers few questions about names at a time and none can
 * be called off, so one that is slow would hold up all others: there is one question about each name at most,
 * and where a name was known before, nobody waits longer than a moment for news of it.
 */
import { ADDRCONFIG, type LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { isIP, type LookupFunction } from 'node:net';
import type { Clock, Milliseconds } from '../../base/time.ts';

/** After so long the addresses of before are taken. */
const TIMEOUT_MS: Milliseconds = 1_000;
/** Node moves on to the next address of a name after 250 ms, which is too soon for a long route. */
const ADDRESS_MS: Milliseconds = 1_000;
/** Names that are asked about at once, and names that are remembered: the oldest is forgotten. */
const NAMES_MAX = 1_024;

type Addresses = readonly LookupAddress[];
export type Lookup = (name: string) => Promise<Addresses>;

export const systemLookup: Lookup = (name) => lookup(name, { all: true, hints: ADDRCONFIG });

/** What `connect` has to be told besides host and port. */
export interface Route {
  readonly lookup: LookupFunction;
  readonly autoSelectFamily: true;
  readonly autoSelectFamilyAttemptTimeout: Milliseconds;
}

interface Question {
  readonly answer: Promise<Addresses>;
  readonly stopWaiting: () => void;
}

export class Names {
  readonly #clock: Clock;
  readonly #lookup: Lookup;
  readonly #known = new Map<string, Addresses>();
  readonly #questions = new Map<string, Question>();

  constructor(clock: Clock, lookup: Lookup) {
    this.#clock = clock;
    this.#lookup = lookup;
  }

  /** @throws where the name leads nowhere */
  async routeTo(host: string): Promise<Route> {
    const addresses = isIP(host) === 0 ? await this.#find(host) : [];
    return {
      lookup: (_name, _options, done) => done(null, [...addresses]),
      autoSelectFamily: true,
      autoSelectFamilyAttemptTimeout: ADDRESS_MS,
    };
  }

  /** Leaves no timer. */
  stop(): void {
    for (const question of this.#questions.values()) question.stopWaiting();
  }

  async #find(name: string): Promise<Addresses> {
    const question = this.#questions.get(name) ?? this.#ask(name);
    return await question.answer;
  }

  #ask(name: string): Question {
    if (this.#questions.size >= NAMES_MAX)
      throw new Error(`${NAMES_MAX} names are being looked up already`);
    const news = this.#lookup(name).finally(() => this.#questions.delete(name));
    const question = this.#answerBy(news, this.#known.get(name));
    this.#questions.set(name, question);
    news.then(
      (addresses) => this.#remember(name, addresses),
      () => undefined,
    );
    return question;
  }

  #answerBy(news: Promise<Addresses>, known: Addresses | undefined): Question {
    if (known === undefined) return { answer: news, stopWaiting: () => undefined };
    let stopWaiting = (): void => undefined;
    const timeout = new Promise<Addresses>((resolve) => {
      stopWaiting = this.#clock.after(TIMEOUT_MS, () => resolve(known));
    });
    const better = news
      .finally(stopWaiting)
      .catch((error: unknown) => knownUnlessGone(known, error));
    return { answer: Promise.race([better, timeout]), stopWaiting };
  }

  #remember(name: string, addresses: Addresses): void {
    this.#known.delete(name);
    this.#known.set(name, addresses);
    const [oldest] = this.#known.keys();
    if (this.#known.size > NAMES_MAX) this.#known.delete(String(oldest));
  }
}

/** Who could not be asked has not said that the name is gone. */
function knownUnlessGone(known: Addresses, error: unknown): Addresses {
  if ((error as NodeJS.ErrnoException).code === 'EAI_AGAIN') return known;
  throw error;
}
