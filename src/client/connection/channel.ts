/**
 * The websockets of a client. Each node in use has one, which is opened by the first request and closed when idle.
 *
 * An idle websocket does not keep the process alive, but the timer of each request does. If a websocket cannot be
 * opened, as behind some proxies, requests use HTTP while the channel redials in the background.
 */
import type { IncomingMessage } from 'node:http';
import type { Milliseconds } from '../../base/time.ts';
import type { Socket } from './environment.ts';
import { toQuorateError, tryParseJson, connectionEndedError } from './failures.ts';
import { CONNECT_MS, DECLINED, NodeConnection } from './node-connection.ts';
import type { Message } from './stream.ts';
import { type Attempt, jsonOverHttp, type Transport, type TransportOptions } from './transport.ts';

/** A websocket is closed after it has been idle for one to two of these periods. */
const IDLE_MS: Milliseconds = 15_000;
/** The backoff after a failed dial doubles between these bounds. */
const REDIAL_MS_MIN: Milliseconds = 1_000;
const REDIAL_MS_MAX: Milliseconds = 60_000;
/** How long to wait before redialing a node of the first release, which may have been upgraded by then. */
export const OLDER_NODE_MS: Milliseconds = 10 * 60_000;

/**
 * Sends an attempt over the websocket. Falls back to HTTP, with the remaining time, if there is no connection or the
 * connection declines the attempt.
 */
export async function sendOver(
  line: NodeConnection | undefined,
  attempt: Attempt,
  { http, environment: { clock } }: Fallback,
): Promise<unknown> {
  if (line === undefined) return http(attempt);
  const until = clock.monotonic() + attempt.within;
  const json = await (attempt.proposal === undefined ? line.send(attempt) : propose(line, attempt));
  return json === DECLINED ? http({ ...attempt, within: until - clock.monotonic() }) : json;
}

/**
 * Error codes after which a `propose` message is resent as a `call`. A call waits for a leader, and its validation
 * errors point into the request as the caller wrote it.
 */
const RESEND_AS_CALL: ReadonlySet<unknown> = new Set([
  'no-leader',
  'not-leader',
  'validation-failed',
]);

function propose(line: NodeConnection, attempt: Attempt): Promise<unknown> {
  return line.send(attempt).catch((error: unknown) => {
    if (!RESEND_AS_CALL.has(Object(error).code)) throw error;
    return line.send({ ...attempt, proposal: undefined });
  });
}

export interface Fallback extends Pick<TransportOptions, 'environment'> {
  readonly http: Transport<unknown>;
}

export function createChannel(options: TransportOptions): Transport<unknown> {
  const fallback = { environment: options.environment, http: jsonOverHttp(options) };
  const dialers = new Map<string, Dialer>();
  return (attempt) => {
    const dialer = dialers.get(attempt.url) ?? new Dialer(attempt.url, options);
    dialers.set(attempt.url, dialer);
    return sendOver(dialer.line(), attempt, fallback);
  };
}

/** Maintains the websocket to one node. */
class Dialer {
  readonly #url: string;
  readonly #options: TransportOptions;
  #line: NodeConnection | undefined;
  /** The backoff after the last dial, or 0 if that dial succeeded. */
  #pauseMs: Milliseconds = 0;
  #redialAt: Milliseconds = Number.NEGATIVE_INFINITY;

  constructor(url: string, options: TransportOptions) {
    this.#url = url;
    this.#options = options;
  }

  /**
   * Returns the connection, or undefined if the request should use HTTP. After a failed dial, requests do not wait for
   * the redial.
   */
  line(): NodeConnection | undefined {
    if (this.#line === undefined && this.#now >= this.#redialAt) this.#line = this.#dial();
    return this.#pauseMs === 0 ? this.#line : undefined;
  }

  get #now(): Milliseconds {
    return this.#options.environment.clock.monotonic();
  }

  #dial(): NodeConnection {
    const { environment, headers } = this.#options;
    const url = this.#url;
    const address = `${url.replace(/^http/, 'ws')}/v1/stream?after=none`;
    const socket = environment.dial(address, { headers, handshakeTimeout: CONNECT_MS });
    const line = new NodeConnection(url, environment.clock, () => socket.terminate());
    socket.once('upgrade', (response: IncomingMessage) => response.socket.unref());
    socket.once('open', () => this.#opened(line, socket));
    socket.on('message', (data: Buffer) => receive(line, data));
    socket.on('error', (error) => this.#closed(line, toQuorateError(url, error)));
    socket.once('close', () => this.#closed(line, connectionEndedError(url)));
    return line;
  }

  #opened(line: NodeConnection, socket: Socket): void {
    this.#pauseMs = 0;
    line.open(socket);
    this.#closeWhenIdle(line);
  }

  #closeWhenIdle(line: NodeConnection): void {
    const since = line.idleSince;
    this.#options.environment.inBackground(IDLE_MS, () => {
      if (line !== this.#line) return;
      if (since !== undefined && since === line.idleSince)
        this.#closed(line, connectionEndedError(this.#url));
      else this.#closeWhenIdle(line);
    });
  }

  #closed(line: NodeConnection, failure: unknown): void {
    if (line !== this.#line) return;
    this.#line = undefined;
    this.#pauseMs = this.#pauseAfter(line);
    this.#redialAt = this.#now + this.#pauseMs;
    line.end(failure);
  }

  #pauseAfter(line: NodeConnection): Milliseconds {
    if (line.isRejected) return OLDER_NODE_MS;
    return line.wasOpen ? 0 : Math.min(Math.max(2 * this.#pauseMs, REDIAL_MS_MIN), REDIAL_MS_MAX);
  }
}

function receive(line: NodeConnection, data: Buffer): void {
  const frame = tryParseJson(String(data));
  if (typeof frame === 'object' && frame !== null) line.receive(frame as Message);
}
