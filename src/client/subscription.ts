/**
 * Follows a log across connections and nodes: every entry once, in order.
 *
 * ```
 *  position ─▶ a node's stream ─▶ entries ─▶ the caller       every frame names where the one before it ended
 *     ▲                └──────▶ broken, silent, cut off… ─▶ the next node, from the position
 *     └──────────────────────────────────────────────────────────┘
 * ```
 */
import type { Milliseconds } from '../base/time.ts';
import { checkOptions } from './checks.ts';
import { errorOfProblem, QuorateError } from './errors.ts';
import type { RequestsOptions } from './requests.ts';
import { Backoff, isPassingError } from './retrying.ts';
import type { Message, StreamAddress } from './stream.ts';
import { queryOf } from './trial.ts';
import type { FollowedEntry, LogEntry } from './types.ts';
import { pause } from './waiting.ts';

const UNSERVED_MS_MAX: Milliseconds = 10 * 60_000;

export interface SubscribeOptions {
  /** The index to go on behind: that of the last entry you have. 0: from the beginning; `head`, the default: only what is new. */
  readonly after?: number | 'head' | undefined;
  /** The history that `after` is of: that of the same entry. Then entries that were lost are noticed. */
  readonly history?: string | undefined;
  /** Only these types of commands; `*` stands for anything. */
  readonly types?: readonly string[] | undefined;
  /** A group besides `main`. */
  readonly group?: string | undefined;
  /** Ends the subscription: the iterator throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** How long it looks for a node that serves it before it gives up; 10 minutes. */
  readonly timeoutMs?: Milliseconds | undefined;
  /** Called when a node fails or refuses the subscription, before the next address is tried. */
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

/** @throws QuorateError `compacted` where entries that come next are no longer kept, `diverged` where the log is another one */
export async function* subscription(
  parts: SubscriptionParts,
  { signal = new AbortController().signal, ...options }: SubscribeOptions,
): AsyncGenerator<FollowedEntry, never> {
  checkOptions(options, OPTIONS);
  const position = new Position(options);
  const reconnects = new Reconnects(parts, options);
  for (;;) {
    const url = parts.addresses.current;
    const headers = { ...parts.headers, ...position.headers };
    const address = { url, path: position.path, headers, signal };
    try {
      yield* entriesFrom(parts.messages(address), { position, reconnects });
      throw ended(url);
    } catch (error) {
      reconnects.failed(url, error);
    }
    await pause(parts.environment.clock, reconnects.pauseMs, signal);
  }
}

interface Course {
  readonly position: Position;
  readonly reconnects: Reconnects;
}

async function* entriesFrom(
  messages: AsyncIterable<Message>,
  { position, reconnects }: Course,
): AsyncGenerator<FollowedEntry> {
  for await (const message of messages) {
    reconnects.served();
    yield* position.take(message);
    // The node may close the connection while the caller is busy. That time is no outage.
    reconnects.served();
  }
}

export function ended(url: string): QuorateError {
  return new QuorateError({ code: 'unreachable', detail: `${url} ended the connection` });
}

/** How far the caller is, and what a message means for that. */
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
    return `/v1/stream${queryOf({ ...this.#query, after: this.#after })}`;
  }

  /** Nodes of the first release would refuse it in the path. */
  get headers(): Readonly<Record<string, string>> {
    const isCursor = this.#after !== 'head' && this.#history !== undefined;
    return isCursor ? { 'quorate-history': this.#history as string } : {};
  }

  /** @returns the entries that a message brings. @throws QuorateError where it ends the subscription, or this connection */
  take(message: Message): readonly FollowedEntry[] {
    if (message.kind === 'entries') return this.#entries(message as unknown as Entries);
    const failure = failureIn(message);
    if (failure !== undefined) throw failure;
    this.#note(message);
    return [];
  }

  #note(message: Message): void {
    this.#after = placeIn(message) ?? this.#after;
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

/** Messages that say how far the subscription is, and where in them. What a filter leaves out is passed, too. */
const PLACES: Readonly<Record<string, string>> = { subscribed: 'after', progress: 'covered' };

function placeIn(message: Message): number | undefined {
  const place = PLACES[message.kind];
  return place === undefined ? undefined : Number(message[place]);
}

/** Nodes of the first release do not say it. */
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
  error: ({ problem }) => errorOfProblem(problem),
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

/** Whether and when a broken subscription is taken up again. */
class Reconnects {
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

  /** @throws what went wrong, where trying again is in vain */
  failed(url: string, error: unknown): void {
    if (!isPassingError(error)) throw error;
    const unserved = this.#parts.environment.clock.monotonic() - this.#servedAt;
    if (unserved >= this.#timeoutMs) throw error;
    this.#onRetry(error, url);
    this.#parts.addresses.leave(url);
    this.pauseMs = this.#backoff.next(error);
  }
}
