/**
 * Requests that are repeated until they are answered.
 *
 * ```
 *  request ─▶ address ─▶ answer, or a refusal that was decided ──────────────▶ the caller
 *               ▲  └──▶ no connection, no leader, commit-unknown … ─┐
 *               └────── the next address, the same key ◀────────────┘        until the time is up
 * ```
 *
 * Every write carries an idempotency key, and every repetition carries the same one: it is applied once, however often
 * it is sent. Where the time is up and one of the attempts may have been applied, the caller is told `commit-unknown`.
 */
import type { Clock, Milliseconds } from '../log/time.ts';
import type { Addresses } from './addresses.ts';
import { checkHeaders, jsonOf } from './checks.ts';
import type { Environment } from './environment.ts';
import { QuorateError } from './errors.ts';
import { failureAt, isNeverSent, notUnderstood, parsed, reasonOf, refusalOf } from './failures.ts';
import { Backoff, isPassing } from './retrying.ts';
import { limited, pause } from './waiting.ts';

/** How long one node may take. It gives up itself after five seconds, and its answer says more than our silence. */
const ATTEMPT_MS: Milliseconds = 7_000;
/** Keys are kept for ten minutes: whatever is repeated later would be refused. */
export const TIMEOUT_MS_MAX: Milliseconds = 9 * 60_000;

/** How a call is treated. */
export interface CallOptions {
  /** Gives up when it is aborted; a write that was sent may be applied all the same. */
  readonly signal?: AbortSignal | undefined;
  /** How long the call may take, with all its repetitions. */
  readonly timeoutMs?: Milliseconds | undefined;
  /**
   * `false`: the first answer counts, also if it is a refusal that may pass. The next address is asked only where none
   * came, and no address twice. For questions about one node, and for callers that repeat them in their own way.
   */
  readonly retry?: boolean | undefined;
}

type QueryValue = string | number | boolean | undefined;

export interface Call {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly path: string;
  readonly query?: Readonly<Record<string, QueryValue>>;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** How long the node is asked to wait for news before it answers. */
  readonly waitMs?: Milliseconds;
  /** The node takes no idempotency key for it, so it is not repeated once it may have been applied. */
  readonly isKeyless?: boolean;
}

export interface Reply {
  readonly headers: Headers;
  readonly body: Uint8Array;
}

export interface RequestsOptions {
  readonly environment: Environment;
  readonly addresses: Addresses;
  readonly headers: Readonly<Record<string, string>>;
  readonly timeoutMs: Milliseconds;
  /** How a request gets to a node; over HTTP, unless it is said. */
  readonly transport?: Transport;
}

/** One attempt at one node. */
export interface Attempt {
  readonly url: string;
  readonly method: Call['method'];
  /** With its query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  /** JSON. */
  readonly body?: string;
}

/** Rejects where there is no answer, or when the signal is aborted. */
export type Transport = (attempt: Attempt, signal: AbortSignal) => Promise<Response>;

export function overHttp({
  environment,
  headers: own,
}: Pick<RequestsOptions, 'environment' | 'headers'>): Transport {
  return ({ url, path, headers, body, method }, signal) => {
    const type = body === undefined ? {} : { 'content-type': 'application/json' };
    return environment.fetch(`${url}${path}`, {
      method,
      signal,
      headers: { accept: 'application/json', ...type, ...own, ...headers },
      // A redirect would turn a write into a read, and show the token to another host.
      redirect: 'error',
      ...(body === undefined ? {} : { body }),
    });
  };
}

export class Requests {
  readonly #options: RequestsOptions;
  readonly #transport: Transport;

  constructor(options: RequestsOptions) {
    this.#options = options;
    this.#transport = options.transport ?? overHttp(options);
  }

  /** The JSON of the answer. */
  async json<Answer>(call: Call, options?: CallOptions): Promise<Answer> {
    const { body } = await this.reply(call, options);
    const answer = parsed(Buffer.from(body).toString());
    if (answer === undefined) throw notUnderstood(this.#options.addresses.current, 200);
    return answer as Answer;
  }

  /** Asks until there is an answer. @throws QuorateError when it is a refusal, or when the time is up */
  async reply(call: Call, options: CallOptions = {}): Promise<Reply> {
    const trial = new Trial(call, options, this.#options);
    for (;;) {
      const found = await this.#attempt(trial);
      if (!(found instanceof QuorateError)) return found;
      await pause(this.#options.environment.clock, trial.pauseAfter(found), trial.signal);
    }
  }

  async #attempt(trial: Trial): Promise<Reply | QuorateError> {
    const { environment, addresses } = this.#options;
    const url = addresses.current;
    const limits = { clock: environment.clock, within: trial.attemptMs, signal: trial.signal };
    try {
      return await limited(limits, (signal) => this.#sent(url, trial, signal));
    } catch (error) {
      // The caller gave up, so the node did not fail.
      trial.signal?.throwIfAborted();
      return this.#failed(url, error);
    }
  }

  #failed(url: string, error: unknown): QuorateError {
    const found = failureAt(url, error);
    if (isPassing(found)) this.#options.addresses.leave(url);
    return found;
  }

  async #sent(url: string, { request }: Trial, signal: AbortSignal): Promise<Reply> {
    const response = await this.#transport({ url, ...request }, signal);
    const answer = new Uint8Array(await response.arrayBuffer());
    if (response.ok) return { headers: response.headers, body: answer };
    throw refusalOf(url, response.status, Buffer.from(answer).toString());
  }
}

function requestOf(call: Call, key: string): Omit<Attempt, 'url'> {
  const { method, path, query = {}, body, headers } = call;
  checkHeaders({ ...headers });
  return {
    method,
    path: `${path}${queryOf(query)}`,
    headers: { ...(method === 'GET' ? {} : { 'idempotency-key': key }), ...headers },
    ...(body === undefined ? {} : { body: jsonOf(body) }),
  };
}

/** One call with all its attempts. */
class Trial {
  readonly call: Call;
  readonly key: string;
  /** Made once: every attempt has to send the same bytes. */
  readonly request: Omit<Attempt, 'url'>;
  readonly signal: AbortSignal | undefined;
  readonly #clock: Clock;
  readonly #until: Milliseconds;
  readonly #backoff: Backoff;
  readonly #retries: boolean;
  /** Whether an attempt may have been applied without an answer. */
  #isUnknown = false;

  constructor(call: Call, { signal, timeoutMs, retry }: CallOptions, options: RequestsOptions) {
    const { environment, addresses } = options;
    this.call = call;
    this.signal = signal;
    this.key = call.headers?.['idempotency-key'] ?? environment.newKey();
    this.request = requestOf(call, this.key);
    this.#clock = environment.clock;
    const within = timeoutMs ?? options.timeoutMs + waitOf(call);
    this.#until = this.#clock.monotonic() + Math.min(within, TIMEOUT_MS_MAX);
    this.#backoff = new Backoff(environment, addresses.count);
    this.#retries = retry !== false;
  }

  /** How long the next attempt may take. */
  get attemptMs(): Milliseconds {
    const left = this.#until - this.#clock.monotonic();
    return this.#retries ? Math.min(left, ATTEMPT_MS + waitOf(this.call)) : left;
  }

  /** How long to wait before the next attempt. @throws QuorateError where there is none */
  pauseAfter(error: QuorateError): Milliseconds {
    this.#isUnknown ||= mayBeApplied(error);
    const delay = this.#backoff.next(error);
    if (this.#isRepeatable(error) && this.#hasTimeFor(delay)) return delay;
    throw this.#conclusion(error);
  }

  #hasTimeFor(delay: Milliseconds): boolean {
    return !this.#backoff.isUsedUp && this.#clock.monotonic() + delay < this.#until;
  }

  #isRepeatable(error: QuorateError): boolean {
    const isSafe = this.call.isKeyless !== true || !mayBeApplied(error);
    return isSafe && (this.#retries ? isPassing(error) : this.#mayAskNext(error));
  }

  #mayAskNext({ code }: QuorateError): boolean {
    return code === 'unreachable' && !this.#backoff.isRoundOver;
  }

  #conclusion(last: QuorateError): QuorateError {
    if (this.call.method === 'GET' || !this.#isUnsure(last)) return last;
    return new QuorateError({
      code: 'commit-unknown',
      detail: `the command may have been applied; ${this.#remedy()} (last: ${last.message})`,
      cause: last,
    });
  }

  /** The last failure tells nothing of the attempts before it. */
  #isUnsure(last: QuorateError): boolean {
    return this.#isUnknown && (this.#retries ? isPassing(last) : last.code === 'unreachable');
  }

  #remedy(): string {
    return this.call.isKeyless === true
      ? 'check whether it was before you repeat it'
      : `repeat it with the idempotency key ${this.key} to find out`;
  }
}

function waitOf({ waitMs = 0 }: Call): Milliseconds {
  return waitMs;
}

function mayBeApplied({ code, cause }: QuorateError): boolean {
  if (code === 'unreachable') return !isNeverSent(reasonOf(cause));
  return code === 'commit-unknown' || code === 'idempotency-in-flight' || code === 'internal';
}

/** `?name=value&…`; nothing where nothing is said. */
export function queryOf(query: Readonly<Record<string, QueryValue>>): string {
  const said = Object.entries(query).filter(([, value]) => value !== undefined);
  if (said.length === 0) return '';
  const texts = Object.fromEntries(said.map(([name, value]) => [name, String(value)]));
  return `?${new URLSearchParams(texts).toString()}`;
}
