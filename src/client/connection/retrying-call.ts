/** One call with all its attempts. Decides whether and when to retry, and which error the caller gets. */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Call, CallOptions, RequestsOptions } from './call.ts';
import { checkHeaders, serializeBody } from './checks.ts';
import { QuorateError } from './errors.ts';
import { isNeverSent } from './failures.ts';
import { encodeProposal, type Shortcut } from './shortcut.ts';
import { Backoff, isTransient } from './retry-policy.ts';
import type { Attempt } from './transport.ts';
import { DeadlineError } from './deadlines.ts';

/**
 * The timeout of one attempt. It exceeds the node's own timeout of five seconds, because the node's error is more
 * informative.
 */
const ATTEMPT_MS: Milliseconds = 7_000;
/** The maximum timeout of a call. Idempotency keys are kept for ten minutes, so a later retry would be rejected. */
export const TIMEOUT_MS_MAX: Milliseconds = 9 * 60_000;

const KEY = 'idempotency-key';
/** A timer may fire this much before its time on the monotonic clock. */
const TIMER_SLACK_MS: Milliseconds = 10;
const NEVER = (): boolean => false;

export class RetryingCall {
  readonly signal: AbortSignal | undefined;
  readonly #call: Call;
  readonly #newKey: () => string;
  /** The path and body are encoded once, because every attempt must send the same bytes. */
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
  /** The response to the previous attempt, if that was `no-leader`. */
  #noLeader: QuorateError | undefined;
  #newKeys = 0;
  #isSent = false;
  /** True if an attempt may have been applied without being acknowledged. */
  #isUnknown = false;

  /** @throws QuorateError if the call cannot be encoded */
  constructor(call: Call, { signal, timeoutMs, retry }: CallOptions, options: RequestsOptions) {
    const { environment, addresses } = options;
    checkHeaders({ ...call.headers });
    this.signal = signal;
    this.#call = call;
    this.#newKey = environment.newKey;
    this.#path = `${call.path}${formatQuery(call.query)}`;
    this.#body = call.body === undefined ? undefined : serializeBody(call.body);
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

  /** Sets the idempotency key for the following attempts. By default a write uses the caller's key or a random key. */
  useKey(key: string | undefined, isKeyRefusal = this.#isKeyRefusal): void {
    const { headers } = this.#call;
    this.#headers = key === undefined ? { ...headers } : { [KEY]: key, ...headers };
    this.#isKeyRefusal = isKeyRefusal;
  }

  /**
   * Sends the next attempt as a `propose` message. Retries are sent as calls, which a node holds during an election.
   */
  useShortcut(shortcut: Shortcut): void {
    const members = encodeProposal(shortcut, this.#body ?? '');
    this.#proposal = members && `"key":"${this.#key}",${members}`;
  }

  /**
   * Builds the next attempt for a node.
   * @throws the abort reason if the signal is aborted.
   */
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

  /**
   * Returns the delay before the next attempt with the same key.
   * @throws QuorateError if the call must not be retried with this key.
   */
  pauseAfter(error: QuorateError): Milliseconds {
    this.#proposal = undefined;
    this.#isUnknown ||= mayBeApplied(error);
    this.#keyRefusal = this.#isKeyRefusal(error) ? error : undefined;
    if (this.#mayChangeKey(error)) throw error;
    return this.#pauseIf(() => this.#isRepeatable(error), this.#explain(error));
  }

  /** A node without a leader holds requests. If the call's time ends during that wait, the node is not unreachable. */
  #explain(error: QuorateError): QuorateError {
    const previous = this.#noLeader;
    this.#noLeader = error.code === 'no-leader' ? error : undefined;
    return this.#isCutShort(error) ? (previous ?? error) : error;
  }

  #isCutShort({ cause }: QuorateError): boolean {
    return cause instanceof DeadlineError && this.leftMs < TIMER_SLACK_MS;
  }

  /** Reports whether the command may have been applied although the call ended with this error. */
  isUnknownAfter(error: unknown): boolean {
    if (error instanceof QuorateError)
      return error.code === 'commit-unknown' || error.code === 'internal';
    return this.#isSent;
  }

  /** Returns the error if the command may be resent with another key, and throws it otherwise. */
  refusalOfKey(error: unknown): QuorateError {
    if (error instanceof QuorateError && this.#mayChangeKey(error)) return error;
    throw error;
  }

  /**
   * Returns the delay before an attempt with a new key.
   * @throws QuorateError if the call must not be retried.
   */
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

  /** Returns the retry delay, or throws the final error. Records the failure before it calls `isRepeatable`. */
  #pauseIf(isRepeatable: () => boolean, error: QuorateError): Milliseconds {
    const delay = this.#backoff.next(error);
    if (isRepeatable() && !this.#backoff.isExhausted && delay < this.leftMs) return delay;
    throw this.#conclusion(error);
  }

  #isRepeatable(error: QuorateError): boolean {
    const isSafe = this.#call.isKeyless !== true || !mayBeApplied(error);
    return isSafe && (this.#retries ? isTransient(error) : this.#mayAskNext(error));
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

  /** Reports whether an attempt may have been applied and the last error leaves the outcome unknown. */
  #isUnsure(last: QuorateError): boolean {
    if (!this.#isUnknown) return false;
    if (last === this.#keyRefusal) return true;
    return this.#retries ? isTransient(last) : last.code === 'unreachable';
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
  if (code === 'unreachable') return !isNeverSent(cause);
  return code === 'commit-unknown' || code === 'idempotency-in-flight' || code === 'internal';
}

/** Returns `?name=value&…`, or an empty string if no parameter has a value. */
export function formatQuery(query: Call['query'] = {}): string {
  if (Object.values(query).every((value) => value === undefined)) return '';
  const said = Object.entries(query).filter(([, value]) => value !== undefined);
  const texts = Object.fromEntries(said.map(([name, value]) => [name, String(value)]));
  return `?${new URLSearchParams(texts).toString()}`;
}
