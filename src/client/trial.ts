/** A Trial is one call with all its attempts. It decides whether and when to retry, and which error the caller gets. */
import type { Clock, Milliseconds } from '../base/time.ts';
import { checkHeaders, jsonOf } from './checks.ts';
import { QuorateError } from './errors.ts';
import { isNeverSent, reasonOf } from './failures.ts';
import { proposalOf, type Shortcut } from './proposal.ts';
import type { Call, CallOptions, RequestsOptions } from './requests.ts';
import { Backoff, isPassing } from './retrying.ts';
import type { Attempt } from './transport.ts';

/** How long one node may take. It gives up itself after five seconds, and its answer says more than our silence. */
const ATTEMPT_MS: Milliseconds = 7_000;
/** Keys are kept for ten minutes: whatever is repeated later would be refused. */
export const TIMEOUT_MS_MAX: Milliseconds = 9 * 60_000;

const KEY = 'idempotency-key';
const NEVER = (): boolean => false;

export class Trial {
  readonly signal: AbortSignal | undefined;
  readonly #call: Call;
  readonly #newKey: () => string;
  /** Encoded once: every attempt has to send the same bytes. */
  readonly #path: string;
  readonly #body: string | undefined;
  readonly #clock: Clock;
  readonly #until: Milliseconds;
  readonly #backoff: Backoff;
  readonly #retries: boolean;
  #headers: Attempt['headers'] | undefined;
  #proposal: string | undefined;
  #isKeyRefusal: (error: QuorateError) => boolean = NEVER;
  #keyRefusal: QuorateError | undefined;
  #newKeys = 0;
  #isSent = false;
  /** Whether an attempt may have been applied without an answer. */
  #isUnknown = false;

  /** @throws QuorateError if the call cannot be encoded */
  constructor(call: Call, { signal, timeoutMs, retry }: CallOptions, options: RequestsOptions) {
    const { environment, addresses } = options;
    checkHeaders({ ...call.headers });
    this.signal = signal;
    this.#call = call;
    this.#newKey = environment.newKey;
    this.#path = `${call.path}${queryOf(call.query)}`;
    this.#body = call.body === undefined ? undefined : jsonOf(call.body);
    this.#clock = environment.clock;
    const within = timeoutMs ?? options.timeoutMs + waitOf(call);
    this.#until = this.#clock.monotonic() + Math.min(within, TIMEOUT_MS_MAX);
    this.#backoff = new Backoff(environment, addresses.count);
    this.#retries = retry !== false;
  }

  get isLongPoll(): boolean {
    return waitOf(this.#call) > 0;
  }

  get leftMs(): Milliseconds {
    return this.#until - this.#clock.monotonic();
  }

  /** Sets the key of the following attempts. Without this, a write has the key of its caller, or a random one. */
  useKey(key: string | undefined, isKeyRefusal = this.#isKeyRefusal): void {
    const { headers } = this.#call;
    this.#headers = key === undefined ? { ...headers } : { [KEY]: key, ...headers };
    this.#isKeyRefusal = isKeyRefusal;
  }

  /** Lets the next attempt take a shortcut. Retries go as calls, for which a node waits out an election. */
  useShortcut(shortcut: Shortcut): void {
    const members = proposalOf(shortcut, this.#body ?? '');
    this.#proposal = members && `"key":"${this.#key}",${members}`;
  }

  /** @throws the reason of the signal if it is aborted */
  attemptAt(url: string): Attempt {
    this.signal?.throwIfAborted();
    this.#isSent = true;
    const left = this.leftMs;
    return {
      url,
      method: this.#call.method,
      path: this.#path,
      headers: this.#headers ?? this.#defaultHeaders(),
      body: this.#body,
      proposal: this.#proposal,
      within: this.#retries ? Math.min(left, ATTEMPT_MS + waitOf(this.#call)) : left,
      signal: this.signal,
    };
  }

  /** Returns the pause before the next attempt with the same key. @throws QuorateError if there is none */
  pauseAfter(error: QuorateError): Milliseconds {
    this.#proposal = undefined;
    this.#isUnknown ||= mayBeApplied(error);
    this.#keyRefusal = this.#isKeyRefusal(error) ? error : undefined;
    if (this.#mayChangeKey(error)) throw error;
    return this.#pauseIf(() => this.#isRepeatable(error), error);
  }

  /** Whether the command may have been applied, although its call ended with this error. */
  isUnknownAfter(error: unknown): boolean {
    if (error instanceof QuorateError)
      return error.code === 'commit-unknown' || error.code === 'internal';
    return this.#isSent;
  }

  /** Returns the error if the command may be sent again with another key. @throws the error otherwise */
  refusalOfKey(error: unknown): QuorateError {
    if (error instanceof QuorateError && this.#mayChangeKey(error)) return error;
    throw error;
  }

  /** Returns the pause before an attempt with another key. @throws the refusal if there is none */
  pauseBeforeNewKey(refusal: QuorateError): Milliseconds {
    this.#newKeys += 1;
    return this.#newKeys === 1 ? 0 : this.#pauseIf(() => this.#retries, refusal);
  }

  #defaultHeaders(): Attempt['headers'] {
    this.useKey(this.#call.method === 'GET' ? undefined : this.#newKey());
    return this.#headers as Attempt['headers'];
  }

  #mayChangeKey(error: QuorateError): boolean {
    return error === this.#keyRefusal && !this.#isUnknown;
  }

  /** Counts the failure before it calls `isRepeatable`. */
  #pauseIf(isRepeatable: () => boolean, error: QuorateError): Milliseconds {
    const delay = this.#backoff.next(error);
    if (isRepeatable() && !this.#backoff.isUsedUp && delay < this.leftMs) return delay;
    throw this.#conclusion(error);
  }

  #isRepeatable(error: QuorateError): boolean {
    const isSafe = this.#call.isKeyless !== true || !mayBeApplied(error);
    return isSafe && (this.#retries ? isPassing(error) : this.#mayAskNext(error));
  }

  #mayAskNext({ code }: QuorateError): boolean {
    return code === 'unreachable' && !this.#backoff.isRoundOver;
  }

  #conclusion(last: QuorateError): QuorateError {
    if (this.#call.method === 'GET' || !this.#isUnsure(last)) return last;
    return new QuorateError({
      code: 'commit-unknown',
      detail: `the command may have been applied; ${this.#remedy(last)} (last: ${last.message})`,
      problem: this.#call.isKeyless === true ? {} : { key: this.#key },
      cause: last,
    });
  }

  get #key(): string | undefined {
    return this.#headers?.[KEY];
  }

  /** Whether an attempt may have been applied, and the last failure does not settle that. */
  #isUnsure(last: QuorateError): boolean {
    if (!this.#isUnknown) return false;
    if (last === this.#keyRefusal) return true;
    return this.#retries ? isPassing(last) : last.code === 'unreachable';
  }

  #remedy({ code }: QuorateError): string {
    return this.#call.isKeyless === true || code === 'idempotency-expired'
      ? 'check whether it was before you repeat it'
      : `repeat it with the idempotency key ${this.#key} to find out`;
  }
}

function waitOf({ waitMs = 0 }: Call): Milliseconds {
  return waitMs;
}

function mayBeApplied({ code, cause }: QuorateError): boolean {
  if (code === 'unreachable') return !isNeverSent(reasonOf(cause));
  return code === 'commit-unknown' || code === 'idempotency-in-flight' || code === 'internal';
}

/** Returns `?name=value&…`, or an empty string if no parameter has a value. */
export function queryOf(query: Call['query'] = {}): string {
  if (Object.values(query).every((value) => value === undefined)) return '';
  const said = Object.entries(query).filter(([, value]) => value !== undefined);
  const texts = Object.fromEntries(said.map(([name, value]) => [name, String(value)]));
  return `?${new URLSearchParams(texts).toString()}`;
}
