/**
 * Multiplexes requests over one websocket to one node. The requests of one event-loop turn share a frame.
 *
 * ```
 *  connecting ── open ──▶ open ── closed ──▶ ended: requests in flight fail, and may have been applied
 *      │ ▲                  └── the node does not support calls ──▶ ended: requests are declined
 *      ▼ │ open
 *   too slow, or the dial failed: requests are declined
 * ```
 *
 * A declined request was not applied. The caller resends it over HTTP.
 */
import { FRAME_BYTES_MAX } from '../../base/json.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Socket } from './environment.ts';
import { parseProblem } from './errors.ts';
import { unexpectedResponseError } from './failures.ts';
import type { Message } from './stream.ts';
import type { Attempt } from './transport.ts';
import { DeadlineError } from './deadlines.ts';

/** How long requests wait for the websocket to open. Some proxies never respond to an upgrade. */
export const CONNECT_MS: Milliseconds = 2_000;
/** A node's limits on concurrent calls per connection and on the path length in characters. */
const REQUESTS_MAX = 1000;
const PATH_LENGTH_MAX = 4096;
/** Nodes of the first release close the connection, without a reason, on a larger frame. */
const BATCH_BYTES_MAX = 256 * 1024;
/** A node accepts 1000 messages per frame, and each abandoned request adds a message. */
const BATCH_MESSAGES_MAX = 500;

/** The result of a request that this connection cannot carry. */
export const DECLINED: unique symbol = Symbol('declined');

interface Pending {
  readonly resolve: (json: unknown) => void;
  readonly reject: (reason: unknown) => void;
  /** Cancels the timer and the abort listener of the request. */
  readonly cleanUp: () => void;
}

interface Response extends Message {
  readonly ref: number;
  readonly status?: number;
  readonly body?: unknown;
  readonly problem?: unknown;
}

const RESPONSES: ReadonlySet<string> = new Set(['answered', 'proposed', 'got', 'refused']);

export class NodeConnection {
  readonly url: string;
  readonly #clock: Clock;
  readonly #pending = new Map<number, Pending>();
  readonly #cancelConnect: () => void;
  #socket: Socket | undefined;
  #isUsable = true;
  #isEnded = false;
  #lastRef = 0;
  #framesReceived = 0;
  #frameBytesMax = BATCH_BYTES_MAX;
  /** Unsent messages, keyed by the ref of their request. An `abandon` message uses the negated ref. */
  readonly #outbox = new Map<number, string>();
  #isFlushing = false;
  /** True if the node rejected a call frame, which means that it runs the first release. */
  isRejected = false;

  constructor(url: string, clock: Clock, onSlow: () => void = () => undefined) {
    this.url = url;
    this.#clock = clock;
    this.#cancelConnect = clock.after(CONNECT_MS, () => {
      this.#declineAll();
      onSlow();
    });
  }

  get wasOpen(): boolean {
    return this.#socket !== undefined;
  }

  /** The ref of the last request, or undefined while a request is in progress. */
  get idleSince(): number | undefined {
    return this.#pending.size === 0 ? this.#lastRef : undefined;
  }

  open(socket: Socket): void {
    this.#cancelConnect();
    this.#socket = socket;
    this.#isUsable = !this.#isEnded;
    this.#flush();
  }

  /** Closes the websocket, and fails or declines all requests. */
  end(failure: unknown): void {
    this.#isEnded = true;
    this.#cancelConnect();
    if (this.wasOpen) this.#failAll(failure);
    this.#declineAll();
    this.#socket?.terminate();
  }

  /** Resolves with the JSON of a successful response, or with DECLINED. */
  send(attempt: Attempt): Promise<unknown> {
    const ref = ++this.#lastRef;
    const text = messageOf(ref, attempt);
    if (!this.#hasRoom || !this.#fits(text, attempt)) return Promise.resolve(DECLINED);
    return new Promise((resolve, reject) => {
      this.#pending.set(ref, { resolve, reject, cleanUp: this.#watch(ref, attempt) });
      this.#enqueue(ref, text);
    });
  }

  /** Settles the requests that a frame responds to. Returns false if the frame belongs to a subscription. */
  receive(frame: Message | readonly Message[]): boolean {
    this.#framesReceived += 1;
    if (!Array.isArray(frame)) return this.#receiveOne(frame as Message);
    for (const message of frame as readonly Message[]) this.#receiveOne(message);
    return true;
  }

  get #hasRoom(): boolean {
    return this.#isUsable && this.#pending.size < REQUESTS_MAX;
  }

  #fits(text: string, { path }: Attempt): boolean {
    // Two bytes are for the brackets of the frame.
    return path.length <= PATH_LENGTH_MAX && Buffer.byteLength(text) + 2 <= this.#frameBytesMax;
  }

  #watch(ref: number, { within, signal }: Attempt): () => void {
    const received = this.#framesReceived;
    const cancel = this.#clock.after(within, () => this.#timeOut(ref, { within, received }));
    if (signal === undefined) return cancel;
    const abort = (): void => this.#abandon(ref, signal.reason);
    signal.addEventListener('abort', abort);
    return () => {
      cancel();
      signal.removeEventListener('abort', abort);
    };
  }

  #timeOut(ref: number, { within, received }: { within: Milliseconds; received: number }): void {
    const late = new DeadlineError(`no answer within ${Math.round(within)} ms`);
    this.#abandon(ref, late);
    // Close a silent connection, unless the caller's timeout was too short to show that the connection is dead.
    if (within > CONNECT_MS && received === this.#framesReceived) this.end(late);
  }

  /**
   * Rejects a request and cancels it on the node. Otherwise a waiting claim could be granted after its caller has gone.
   */
  #abandon(ref: number, reason: unknown): void {
    this.#take(ref)?.reject(reason);
    if (!this.#outbox.delete(ref)) this.#enqueue(-ref, `{"kind":"abandon","ref":${ref}}`);
  }

  #take(ref: number): Pending | undefined {
    const pending = this.#pending.get(ref);
    this.#pending.delete(ref);
    pending?.cleanUp();
    return pending;
  }

  #failAll(failure: unknown): void {
    for (const ref of this.#pending.keys()) this.#take(ref)?.reject(failure);
  }

  #declineAll(): void {
    this.#isUsable = false;
    this.#outbox.clear();
    for (const ref of this.#pending.keys()) this.#take(ref)?.resolve(DECLINED);
  }

  #enqueue(ref: number, text: string): void {
    this.#outbox.set(ref, text);
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    setImmediate(() => this.#flush());
  }

  #flush(): void {
    this.#isFlushing = false;
    if (this.#socket === undefined) return;
    for (const batch of batchesOf(this.#outbox.values())) this.#socket.send(`[${batch.join(',')}]`);
    this.#outbox.clear();
  }

  #receiveOne(message: Message): boolean {
    if (RESPONSES.has(message.kind)) this.#settle(message as Response);
    else if (this.#lastRef > 0 && isBadFrame(message)) this.#reject();
    else return false;
    return true;
  }

  #settle(response: Response): void {
    if (response.kind === 'answered') this.#frameBytesMax = FRAME_BYTES_MAX;
    const pending = this.#take(response.ref);
    if (pending === undefined) return;
    if (isSuccess(response)) pending.resolve(jsonIn(response));
    else pending.reject(refusalIn(response, this.url));
  }

  #reject(): void {
    this.isRejected = true;
    this.#isEnded = true;
    this.#declineAll();
  }
}

function messageOf(ref: number, { method, path, headers, body, proposal }: Attempt): string {
  if (proposal !== undefined) return `{"kind":"propose","ref":${ref},${proposal}}`;
  return method === 'GET'
    ? JSON.stringify({ kind: 'get', ref, path })
    : JSON.stringify({ kind: 'call', ref, method, path, headers, body });
}

function* batchesOf(texts: Iterable<string>): Generator<readonly string[]> {
  let batch = new Batch();
  for (const text of texts) {
    if (batch.add(text)) continue;
    yield batch.texts;
    batch = new Batch();
    batch.add(text);
  }
  if (batch.texts.length > 0) yield batch.texts;
}

class Batch {
  readonly texts: string[] = [];
  #bytes = 1;

  /** Adds a message, or returns false if the batch is full. An empty batch accepts a message of any size. */
  add(text: string): boolean {
    this.#bytes += Buffer.byteLength(text) + 1;
    const isFull = this.#bytes > BATCH_BYTES_MAX || this.texts.length === BATCH_MESSAGES_MAX;
    if (isFull && this.texts.length > 0) return false;
    this.texts.push(text);
    return true;
  }
}

function isBadFrame({ kind, problem }: Message): boolean {
  return kind === 'error' && Object(problem).code === 'validation-failed';
}

function isSuccess({ kind, status = 200 }: Response): boolean {
  return kind !== 'refused' && status < 300;
}

function jsonIn(response: Response): unknown {
  if (response.kind !== 'proposed') return response.body;
  const { index, term, outcome, facts, token } = response;
  // Neither shortcut command has results, and only one of them has a token.
  return token === undefined
    ? { index, term, outcome, facts }
    : { index, term, outcome, facts, token };
}

function refusalIn({ problem, body, status = 500 }: Response, url: string): Error {
  return parseProblem(problem ?? body) ?? unexpectedResponseError(url, status);
}
