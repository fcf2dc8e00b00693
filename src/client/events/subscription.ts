/**
 * Follows a log across connections and nodes, and yields every entry once and in order.
 *
 * ```
 *  position ─▶ a node's stream ─▶ entries ─▶ the caller       each frame has the last index of the previous frame
 *     ▲                └──────▶ broken, silent, closed … ─▶ the next node, from the position
 *     └──────────────────────────────────────────────────────────┘
 * ```
 */
import { sleep } from '../../base/sleep.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { RequestsOptions } from '../connection/call.ts';
import { checkOptions } from '../connection/checks.ts';
import { parseProblem, QuorateError } from '../connection/errors.ts';
import { connectionEndedError } from '../connection/failures.ts';
import { Backoff, isTransientError } from '../connection/retry-policy.ts';
import type { Message, StreamAddress } from '../connection/stream.ts';
import { formatQuery } from '../connection/retrying-call.ts';
import type { FollowedEntry, LogEntry } from '../calls/types.ts';

const UNSERVED_MS_MAX: Milliseconds = 10 * 60_000;

export interface SubscribeOptions {
  /**
   * The index to resume after, usually that of your last entry. Use 0 to start at the beginning. The default, `head`,
   * yields only new entries.
   */
  readonly after?: number | 'head' | undefined;
  /** The `history` of the entry at `after`. With it, the subscription detects entries that were lost in a restore. */
  readonly history?: string | undefined;
  /** The command types to yield. `*` is a wildcard. */
  readonly types?: readonly string[] | undefined;
  /** The group to follow. Default: `main`. */
  readonly group?: string | undefined;
  /** Ends the subscription. The iterator then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** How long to keep reconnecting while no node serves the subscription. Default: 10 minutes. */
  readonly timeoutMs?: Milliseconds | undefined;
  /** Called when a node fails or rejects the subscription, before the next address is tried. */
  readonly onRetry?: ((error: QuorateError, url: string) => void) | undefined;
}

const OPTIONS = [
  'after',
  'history',
  'types',
  'group',
  'signal',
  'timeoutMs',
  'onRetry',
] satisfies (keyof SubscribeOptions)[];

export interface SubscriptionParts extends Pick<
  RequestsOptions,
  'environment' | 'addresses' | 'headers'
> {
  /** Opens a stream. */
  readonly messages: (address: StreamAddress) => AsyncGenerator<Message>;
}

/**
 * Yields log entries, and reconnects after transient errors.
 * @throws QuorateError `compacted` if the next entries were trimmed, or `diverged` if the log has a different history.
 */
export async function* followLog(
  parts: SubscriptionParts,
  { signal = new AbortController().signal, ...options }: SubscribeOptions,
): AsyncGenerator<FollowedEntry, never> {
  checkOptions(options, OPTIONS);
  const position = new Position(options);
  const reconnects = new ReconnectPolicy(parts, options);
  for (;;) {
    const url = parts.addresses.current;
    const headers = { ...parts.headers, ...position.headers };
    const address = { url, path: position.path, headers, signal };
    try {
      yield* entriesFrom(parts.messages(address), { position, reconnects });
      throw connectionEndedError(url);
    } catch (error) {
      reconnects.failed(url, error);
    }
    await sleep(parts.environment.clock, reconnects.pauseMs, signal);
  }
}

interface SubscriptionState {
  readonly position: Position;
  readonly reconnects: ReconnectPolicy;
}

async function* entriesFrom(
  messages: AsyncIterable<Message>,
  { position, reconnects }: SubscriptionState,
): AsyncGenerator<FollowedEntry> {
  for await (const message of messages) {
    reconnects.served();
    yield* position.take(message);
    // The node may close the connection while the caller is busy. That time does not count toward the timeout.
    reconnects.served();
  }
}

/** Tracks the subscriber's position in the log as messages arrive. */
class Position {
  readonly #query: Readonly<Record<string, string | undefined>>;
  #after: number | 'head';
  #history: string | undefined;

  constructor({ after = 'head', history, types, group }: SubscribeOptions) {
    this.#after = after;
    this.#history = history;
    this.#query = { type: types?.join(','), group };
  }

  get path(): string {
    return `/v1/stream${formatQuery({ ...this.#query, after: this.#after })}`;
  }

  /** The history is sent as a header, because nodes of the first release would reject it as a query parameter. */
  get headers(): Readonly<Record<string, string>> {
    const isCursor = this.#after !== 'head' && this.#history !== undefined;
    return isCursor ? { 'quorate-history': this.#history as string } : {};
  }

  /**
   * Advances the position and returns the entries in a message.
   * @throws QuorateError if the message ends the subscription or this connection.
   */
  take(message: Message): readonly FollowedEntry[] {
    if (message.kind === 'entries') return this.#entries(message as unknown as Entries);
    const failure = failureIn(message);
    if (failure !== undefined) throw failure;
    this.#note(message);
    return [];
  }

  #note(message: Message): void {
    this.#after = positionIn(message) ?? this.#after;
    this.#history = historyIn(message) ?? this.#history;
  }

  #entries({ prev, last, items }: Entries): readonly FollowedEntry[] {
    if (prev !== this.#after)
      throw new QuorateError({
        code: 'unreachable',
        detail: `entries ${String(this.#after)} to ${prev} were lost on the way`,
      });
    this.#after = last;
    const history = this.#history;
    return history === undefined ? items : items.map((item) => ({ ...item, history }));
  }
}

interface Entries {
  readonly prev: number;
  readonly last: number;
  readonly items: readonly LogEntry[];
}

/**
 * Maps the kinds of progress messages to the field that holds the position. The position also advances past filtered
 * entries.
 */
const POSITION_FIELDS: Readonly<Record<string, string>> = {
  subscribed: 'after',
  progress: 'covered',
};

function positionIn(message: Message): number | undefined {
  const place = POSITION_FIELDS[message.kind];
  return place === undefined ? undefined : Number(message[place]);
}

/** Returns the history in a `subscribed` message. Nodes of the first release do not send it. */
function historyIn({ kind, history }: Message): string | undefined {
  return kind === 'subscribed' && typeof history === 'string' ? history : undefined;
}

const FAILURES: Readonly<Record<string, (message: Message) => QuorateError | undefined>> = {
  compacted: (problem) =>
    new QuorateError({
      code: 'compacted',
      detail: `entries after ${String(problem['requested'])} are no longer kept; the oldest is ${String(problem['oldest'])}`,
      problem,
    }),
  diverged: (problem) =>
    new QuorateError({ code: 'diverged', detail: divergenceIn(problem as Diverged), problem }),
  error: ({ problem }) => parseProblem(problem),
};

interface Diverged extends Message {
  readonly requested: number;
  readonly head: number;
  readonly history?: string;
  readonly requested_history?: string;
  readonly parted?: number;
}

function divergenceIn(found: Diverged): string {
  const { requested, head, history, requested_history: former, parted } = found;
  if (former === undefined)
    return `this log ends at ${head}, before ${requested}: it is not the one you followed`;
  const here = `this log is history ${history}, and you followed history ${former}`;
  if (parted === undefined)
    return `${here}, which is not known here; subscribe after entry 0, or follow only new entries`;
  return (
    `${here}, which parted from it after entry ${parted}: the log was restored from a copy, and the entries ` +
    `${parted + 1} to ${requested} that you have are lost; undo their effects, and go on after entry ${parted}`
  );
}

function failureIn(message: Message): QuorateError | undefined {
  return FAILURES[message.kind]?.(message);
}

/** Decides whether and when a broken subscription reconnects. */
class ReconnectPolicy {
  readonly #parts: SubscriptionParts;
  readonly #timeoutMs: Milliseconds;
  readonly #onRetry: NonNullable<SubscribeOptions['onRetry']>;
  readonly #backoff: Backoff;
  #servedAt: Milliseconds;
  pauseMs: Milliseconds = 0;

  constructor(
    parts: SubscriptionParts,
    { timeoutMs = UNSERVED_MS_MAX, onRetry = () => undefined }: SubscribeOptions,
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
    this.#backoff.reset();
  }

  /**
   * Records a failure and moves to the next address.
   * @throws the error if it is not transient, or if the timeout has passed.
   */
  failed(url: string, error: unknown): void {
    if (!isTransientError(error)) throw error;
    const unserved = this.#parts.environment.clock.monotonic() - this.#servedAt;
    if (unserved >= this.#timeoutMs) throw error;
    this.#onRetry(error, url);
    this.#parts.addresses.failOver(url);
    this.pauseMs = this.#backoff.next(error);
  }
}
