/**
 * The websocket of a worker. It carries the worker's requests and its subscription to cancellations.
 *
 * The subscription dials and redials. When a request fails over to the next node, the websocket moves with it. While no
 * node accepts a websocket, requests use HTTP.
 *
 * Requests also use HTTP while a dial is slow, as it is when a whole fleet reconnects. If such a request times out after
 * the websocket has opened, the worker stays with its node. Moving on would add to the load that made the request late.
 */
import type { Milliseconds } from '../../base/time.ts';
import type { Addresses } from '../connection/addresses.ts';
import { type Fallback, OLDER_NODE_MS, sendOver } from '../connection/channel.ts';
import { DeadlineError, OvertakenError } from '../connection/deadlines.ts';
import type { Environment, Socket } from '../connection/environment.ts';
import { connectionEndedError } from '../connection/failures.ts';
import { NodeConnection } from '../connection/node-connection.ts';
import type { WorkEvent } from './reporting.ts';
import { isTransientError } from '../connection/retry-policy.ts';
import { type Message, readMessages, type StreamAddress } from '../connection/stream.ts';
import {
  type Attempt,
  jsonOverHttp,
  type Transport,
  type TransportOptions,
} from '../connection/transport.ts';

interface WorkerChannelOptions extends TransportOptions {
  readonly addresses: Addresses;
  /** Called when the worker connects, and when it cannot connect to any node. */
  readonly onEvent: (event: WorkEvent) => void;
}

/** Sends one request to the node in use, and resolves with the JSON of the response. */
export type Post = (
  path: string,
  body: object,
  limits: Pick<Attempt, 'within' | 'signal'>,
) => Promise<unknown>;

export class WorkerChannel {
  readonly #options: WorkerChannelOptions;
  readonly #fallback: Fallback;
  /** The connection to the node in use. A request may create it before the subscription dials. */
  #line: NodeConnection | undefined;
  /** The number of consecutive failed dials. */
  #failures = 0;
  #usesHttp = false;
  #history: string | undefined;
  /** Maps the URL of each first-release node to the time until which requests to it use HTTP. */
  readonly #older = new Map<string, Milliseconds>();

  constructor(options: WorkerChannelOptions) {
    this.#options = options;
    const overHttp = jsonOverHttp(options);
    const http: Transport<unknown> = async (attempt) => {
      const before = this.#openLineTo(attempt.url);
      const json = await overHttp(attempt).catch((error: unknown) => {
        const isOvertaken = (this.#openLineTo(attempt.url) ?? before) !== before;
        throw isOvertaken && error instanceof DeadlineError
          ? new OvertakenError(error.message)
          : error;
      });
      this.#answeredOverHttp(attempt.url);
      return json;
    };
    this.#fallback = { environment: options.environment, http };
  }

  readonly transport: Transport<unknown> = (attempt) => {
    const isUsable = !this.#hasNoWebsocket && !this.#isOlder(attempt.url);
    return sendOver(isUsable ? this.#lineTo(attempt.url) : undefined, attempt, this.#fallback);
  };

  /** For output and progress. Their errors do not move the worker to another node, and they are not retried. */
  readonly post: Post = async (path, body, limits) => {
    limits.signal?.throwIfAborted();
    const request = { path, headers: {}, body: JSON.stringify(body), proposal: undefined };
    const url = this.#line?.url ?? this.#options.addresses.current;
    return this.transport({ url, method: 'POST', ...request, ...limits });
  };

  /** The history id of the last subscription. Nodes of the first release do not send it. */
  get history(): string | undefined {
    return this.#history;
  }

  /** Opens the websocket, and yields the messages of the subscription. */
  async *messages(address: StreamAddress): AsyncGenerator<Message> {
    const { clock } = this.#options.environment;
    const line = this.#lineTo(address.url);
    // The worker does not read the facts of its completions.
    const path = `${address.path}&answers=brief`;
    let failure: unknown = connectionEndedError(address.url);
    try {
      yield* this.#subscriptionFrames(
        line,
        readMessages({ clock, dial: this.#dialFor(line) }, { ...address, path }),
      );
    } catch (error) {
      failure = error;
      throw error;
    } finally {
      this.#closed(line, failure);
    }
  }

  /** Closes the connection. Otherwise the timer of a connection that was never dialed would keep the process alive. */
  close(): void {
    this.#line?.end(connectionEndedError(this.#line.url));
  }

  /** Passes responses to the connection, and yields the other frames. */
  async *#subscriptionFrames(
    line: NodeConnection,
    frames: AsyncIterable<Message>,
  ): AsyncGenerator<Message> {
    for await (const frame of frames) {
      if (line.receive(frame)) continue;
      if (frame.kind === 'subscribed') this.#history = frame['history'] as string | undefined;
      yield frame;
    }
  }

  get #hasNoWebsocket(): boolean {
    return this.#failures >= this.#options.addresses.count;
  }

  #openLineTo(url: string): NodeConnection | undefined {
    return this.#line?.url === url && this.#line.wasOpen ? this.#line : undefined;
  }

  #lineTo(url: string): NodeConnection {
    if (this.#line?.url === url) return this.#line;
    this.close();
    this.#line = new NodeConnection(url, this.#options.environment.clock);
    return this.#line;
  }

  #dialFor(line: NodeConnection): Environment['dial'] {
    return (...address) => {
      const socket = this.#options.environment.dial(...address);
      socket.once('open', () => this.#opened(line, socket));
      return socket;
    };
  }

  #opened(line: NodeConnection, socket: Socket): void {
    // Requests have moved to another node during the dial.
    if (line !== this.#line) return socket.terminate();
    line.open(socket);
    this.#failures = 0;
    this.#usesHttp = false;
    this.#options.onEvent({ kind: 'connected', detail: line.url });
  }

  #closed(line: NodeConnection, failure: unknown): void {
    const { clock } = this.#options.environment;
    if (line.isRejected) this.#older.set(line.url, clock.monotonic() + OLDER_NODE_MS);
    if (this.#line === line) this.#line = undefined;
    line.end(failure);
    if (!line.wasOpen) this.#dialFailed(failure);
  }

  #dialFailed(failure: unknown): void {
    this.#failures += 1;
    const { addresses, onEvent } = this.#options;
    if (this.#failures === addresses.count && isTransientError(failure))
      onEvent({ kind: 'unreachable', detail: failure.detail });
  }

  #answeredOverHttp(url: string): void {
    if (this.#usesHttp || !this.#hasNoWebsocket) return;
    this.#usesHttp = true;
    this.#options.onEvent({ kind: 'connected', detail: `${url} over HTTP` });
  }

  #isOlder(url: string): boolean {
    return this.#options.environment.clock.monotonic() < (this.#older.get(url) ?? -Infinity);
  }
}
