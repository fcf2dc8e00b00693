/**
 * Keeps a subscription or a watch going across connections and nodes.
 *
 * ```
 *  cursor ─▶ a node's stream ─▶ messages ─▶ cursor ─▶ steps ─▶ the caller
 *     ▲              └──────▶ broken, silent, closed … ─▶ the next node
 *     └────────────────────────────────────────────────────────┘
 * ```
 */
import { sleep } from '../../base/sleep.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { RequestsOptions } from './call.ts';
import { parseProblem, QuorateError } from './errors.ts';
import { connectionEndedError } from './failures.ts';
import { Backoff, isTransientError } from './retry-policy.ts';
import type { Message, StreamAddress } from './stream.ts';

const UNSERVED_MS_MAX: Milliseconds = 10 * 60_000;

export interface ReconnectOptions {
  /** Ends the iteration. The iterator then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** How long to keep reconnecting while no node serves the stream. Default: 10 minutes. */
  readonly timeoutMs?: Milliseconds | undefined;
  /** Called when a node fails or rejects the stream, before the next address is tried. */
  readonly onRetry?: ((error: QuorateError, url: string) => void) | undefined;
}

export const RECONNECT_OPTIONS = [
  'signal',
  'timeoutMs',
  'onRetry',
] satisfies (keyof ReconnectOptions)[];

export interface StreamParts extends Pick<
  RequestsOptions,
  'environment' | 'addresses' | 'headers'
> {
  /** Opens a stream. */
  readonly messages: (address: StreamAddress) => AsyncGenerator<Message>;
}

/** Turns the messages of successive connections into one sequence of steps. */
export interface Cursor<Step> {
  /** Returns the request for the next connection. What the previous one left unfinished is discarded. */
  resume(): Pick<StreamAddress, 'path' | 'headers' | 'firstMessage'>;
  /** @throws QuorateError if the message ends the stream or this connection. */
  take(message: Message): readonly Step[];
  /** Names what a node lacks, if its refusal shows an older release in another way than by an unknown parameter. */
  missingFeature?(error: QuorateError): string | undefined;
}

/**
 * Yields the steps of each message that has any, and reconnects after transient errors.
 * @throws QuorateError if an error is not transient, or if no node serves the stream in time.
 */
export async function* followStream<Step>(
  parts: StreamParts,
  cursor: Cursor<Step>,
  { signal = new AbortController().signal, ...options }: ReconnectOptions,
): AsyncGenerator<readonly Step[], never> {
  const reconnects = new ReconnectPolicy(parts, options);
  for (;;) {
    const url = parts.addresses.current;
    const { headers, ...request } = cursor.resume();
    const address = { ...request, url, headers: { ...parts.headers, ...headers }, signal };
    try {
      yield* stepsFrom(parts.messages(address), cursor, reconnects);
      throw connectionEndedError(url);
    } catch (error) {
      reconnects.failed(url, explainAge(url, error, cursor));
    }
    await sleep(parts.environment.clock, reconnects.pauseMs, signal);
  }
}

async function* stepsFrom<Step>(
  messages: AsyncIterable<Message>,
  cursor: Cursor<Step>,
  reconnects: ReconnectPolicy,
): AsyncGenerator<readonly Step[]> {
  for await (const message of messages) {
    reconnects.served();
    assertNoError(message);
    const steps = cursor.take(message);
    if (steps.length > 0) yield steps;
    // The node may close the connection while the caller is busy. That time does not count toward the timeout.
    reconnects.served();
  }
}

function assertNoError({ kind, problem }: Message): void {
  const error = kind === 'error' ? parseProblem(problem) : undefined;
  if (error !== undefined) throw error;
}

/** A node has rejected a stream because its release lacks a feature. */
export class NodeTooOld extends QuorateError {}

/** Returns a `NodeTooOld` for a refusal that shows an older release, and any other error unchanged. */
function explainAge(url: string, cause: unknown, cursor: Cursor<unknown>): unknown {
  if (!(cause instanceof QuorateError)) return cause;
  const [missing] = [cursor.missingFeature?.(cause), ...cause.faults.map(unknownParameter)].filter(
    Boolean,
  );
  if (missing === undefined) return cause;
  const detail = `${url} is too old: its stream does not know ${missing}; upgrade the node`;
  return new NodeTooOld({ code: 'validation-failed', detail, cause });
}

function unknownParameter({ code, pointer }: QuorateError['faults'][number]): string | undefined {
  return code === 'unknown' ? `${pointer.replace('/query/', '')}=` : undefined;
}

/** Decides whether and when a broken stream reconnects. */
class ReconnectPolicy {
  readonly #parts: StreamParts;
  readonly #timeoutMs: Milliseconds;
  readonly #onRetry: NonNullable<ReconnectOptions['onRetry']>;
  readonly #backoff: Backoff;
  #servedAt: Milliseconds;
  #wasServed = false;
  #tooOld: QuorateError | undefined;
  pauseMs: Milliseconds = 0;

  constructor(
    parts: StreamParts,
    { timeoutMs = UNSERVED_MS_MAX, onRetry = () => undefined }: ReconnectOptions,
  ) {
    const { environment, addresses } = parts;
    this.#parts = parts;
    this.#timeoutMs = timeoutMs;
    this.#onRetry = onRetry;
    this.#backoff = new Backoff(environment, addresses.count);
    this.#servedAt = environment.clock.monotonic();
  }

  served(): void {
    this.#servedAt = this.#parts.environment.clock.monotonic();
    this.#wasServed = true;
    this.#backoff.reset();
  }

  /**
   * Records a failure and moves to the next address.
   * @throws the error if it is not transient, or if the timeout has passed.
   */
  failed(url: string, thrown: unknown): void {
    const error = this.#retriable(thrown);
    const unserved = this.#parts.environment.clock.monotonic() - this.#servedAt;
    if (unserved >= this.#timeoutMs) throw error;
    this.pauseMs = this.#backoff.next(error);
    this.#assertNewerNode();
    this.#onRetry(error, url);
    this.#parts.addresses.failOver(url);
  }

  #retriable(error: unknown): QuorateError {
    if (error instanceof NodeTooOld) return (this.#tooOld = error);
    if (isTransientError(error)) return error;
    throw error;
  }

  /** During an upgrade, a node that has served the stream will return. Without one, each address is tried once. */
  #assertNewerNode(): void {
    if (this.#tooOld === undefined || this.#wasServed) return;
    if (this.#backoff.isRoundOver) throw this.#tooOld;
  }
}
