/**
 * Sends requests and retries them until they get a final response.
 *
 * ```
 *  request ─▶ address ─▶ response, or a final rejection ──────────────────────▶ the caller
 *               ▲  └──▶ no connection, no leader, commit-unknown … ─┐
 *               └────── the next address, the same key ◀────────────┘        until the timeout
 * ```
 *
 * Every write carries an idempotency key, so it is applied once however often it is sent. A write changes its key only
 * if the key itself was rejected and no attempt can have been applied. If the call times out and an attempt may have
 * been applied, the caller gets `commit-unknown`.
 */
import { LruMap } from '../../base/lru-map.ts';
import { sleep } from '../../base/sleep.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { Call, CallOptions, RequestsOptions } from './call.ts';
import { QuorateError } from './errors.ts';
import { toQuorateError } from './failures.ts';
import { awaitPast, type PastOptions } from './past.ts';
import type { StreamParts } from './reconnect.ts';
import { readMessages } from './stream.ts';
import type { Shortcut } from './shortcut.ts';
import { isTransient } from './retry-policy.ts';
import { Session, type Ticket, type TicketRequest } from './session.ts';
import { jsonOverHttp, type Reply, replyOverHttp, type Transport } from './transport.ts';
import { RetryingCall } from './retrying-call.ts';
import { DeadlineError, OvertakenError } from './deadlines.ts';

export type { Reply };

/** The number of groups whose sessions are cached. An evicted session is replaced by a new one. */
const GROUPS_MAX = 1000;
/** The timeout for opening a session. Commands wait for the session, and use ordinary keys after a timeout. */
const OPEN_MS: Milliseconds = 5_000;

/** A call that proposes exactly one command. */
export interface CommandCall extends Call {
  /** The target group, or undefined for `main`. */
  readonly group: string | undefined;
  readonly shortcut?: Shortcut | undefined;
  /** Called with the idempotency key if the call ends with an unknown outcome, so that the caller can retry it. */
  readonly onUnknown?: ((key: string) => void) | undefined;
}

/** The state that clients of one cluster can share. */
export interface Link {
  /** The transport for commands and table reads. */
  readonly transport: Transport<unknown>;
  /** Sessions by group name. */
  readonly sessions: LruMap<Session>;
}

export function createLink(transport: Transport<unknown>): Link {
  return { transport, sessions: new LruMap(GROUPS_MAX) };
}

export class Requests {
  readonly #options: RequestsOptions;
  readonly #link: Link;
  readonly #jsonOverHttp: Transport<unknown>;
  readonly #replyOverHttp: Transport<Reply>;

  constructor(options: RequestsOptions, link: Link) {
    this.#options = options;
    this.#link = link;
    this.#jsonOverHttp = jsonOverHttp(options);
    this.#replyOverHttp = replyOverHttp(options);
  }

  /** What a subscription or a watch needs to open websockets of its own. */
  get streams(): StreamParts {
    const { environment } = this.#options;
    return { ...this.#options, messages: (address) => readMessages(environment, address) };
  }

  /**
   * Sends a request over HTTP and returns the raw response.
   * @throws QuorateError if the request is rejected or times out.
   */
  async reply(call: Call, options: CallOptions = {}): Promise<Reply> {
    return this.#run(new RetryingCall(call, options, this.#options), this.#replyOverHttp);
  }

  /** Like `reply`, but returns the JSON body of the response. */
  async json<Answer>(call: Call, options: CallOptions = {}): Promise<Answer> {
    return this.#run(new RetryingCall(call, options, this.#options), this.#jsonOverHttp) as Answer;
  }

  /** Like `json`, but repeats the request while the node rebuilds the past. */
  async past<Answer>(call: Call, options: PastOptions): Promise<Answer> {
    return awaitPast(this.#options.environment.clock, options, (query, attempt) =>
      this.json({ ...call, query: { ...call.query, ...query } }, attempt),
    );
  }

  /** Like `json`, but prefers the websocket. */
  async streamed<Answer>(call: Call, options: CallOptions): Promise<Answer> {
    return this.#run(
      new RetryingCall(call, options, this.#options),
      this.#link.transport,
    ) as Answer;
  }

  /** Like `streamed`, but takes the idempotency key from the session of the command's group. */
  async command<Answer>(call: CommandCall, options: CallOptions): Promise<Answer> {
    const trial = new RetryingCall(call, options, this.#options);
    const session = this.#sessionOf(call.group);
    const request: TicketRequest = {
      isLongPoll: trial.isLongPoll,
      open: (nonce) => this.#open(call.group, nonce),
    };
    for (;;) {
      const ticket = session.take(request) ?? (await waitFor(session, request, trial));
      useTicket(trial, ticket, call);
      const answer = await this.#runWith(ticket, trial, call);
      if (!(answer instanceof QuorateError)) return answer as Answer;
      await this.#pause(trial.pauseBeforeNewKey(answer), trial);
    }
  }

  #sessionOf(group = 'main'): Session {
    const { sessions } = this.#link;
    if (!sessions.has(group)) sessions.set(group, new Session(this.#options.environment));
    return sessions.get(group) as Session;
  }

  /**
   * Opens a session. The request has no idempotency key, because the key table may be full. A duplicate only opens an
   * unused session.
   */
  async #open(group: string | undefined, nonce: number): Promise<number> {
    const body = { group, type: 'open_client_session', data: { nonce } };
    const call = { method: 'POST', path: '/v1/commands', body } as const;
    const trial = new RetryingCall(call, { timeoutMs: OPEN_MS, retry: false }, this.#options);
    trial.useKey(undefined);
    return clientIn(await this.#run(trial, this.#link.transport));
  }

  /**
   * Runs the call with one ticket. Returns the error instead of throwing it if the command may be resent with another
   * key.
   */
  async #runWith(
    ticket: Ticket,
    trial: RetryingCall,
    { onUnknown }: CommandCall,
  ): Promise<unknown> {
    try {
      const answer = await this.#run(trial, this.#link.transport);
      ticket.end(false);
      return answer;
    } catch (error) {
      const isUnknown = trial.isUnknownAfter(error);
      ticket.end(isUnknown);
      if (isUnknown) onUnknown?.(ticket.key);
      return trial.refusalOfKey(error);
    }
  }

  async #run<Result>(trial: RetryingCall, transport: Transport<Result>): Promise<Result> {
    for (;;) {
      const attempt = trial.attemptAt(this.#options.addresses.current);
      try {
        return await transport(attempt);
      } catch (error) {
        // An abort by the caller does not count as a failure of the node.
        trial.signal?.throwIfAborted();
        await this.#pause(trial.pauseAfter(this.#failed(attempt.url, error)), trial);
      }
    }
  }

  #failed(url: string, error: unknown): QuorateError {
    const found = toQuorateError(url, error);
    if (isTransient(found) && !(error instanceof OvertakenError))
      this.#options.addresses.failOver(url);
    return found;
  }

  #pause(delay: Milliseconds, { signal }: RetryingCall): Promise<void> {
    return sleep(this.#options.environment.clock, delay, signal);
  }
}

function useTicket(trial: RetryingCall, ticket: Ticket, { shortcut }: CommandCall): void {
  trial.useKey(ticket.key, ticket.isRefusedBy);
  if (ticket.isInSession && shortcut !== undefined) trial.useShortcut(shortcut);
}

async function waitFor(
  session: Session,
  request: TicketRequest,
  trial: RetryingCall,
): Promise<Ticket> {
  try {
    return await session.wait(request, { within: trial.leftMs, signal: trial.signal });
  } catch (error) {
    if (!(error instanceof DeadlineError)) throw error;
    const detail =
      'the command was not sent, because earlier requests of this client were not answered in time; check the nodes, send fewer at once, or raise timeoutMs';
    throw new QuorateError({ code: 'backpressure', detail });
  }
}

function clientIn(answer: unknown): number {
  const { facts } = answer as { readonly facts: readonly [{ readonly client: number }] };
  return facts[0].client;
}
