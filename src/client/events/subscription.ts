/** Follows a log across connections and nodes, and yields every entry once and in order. */
import { checkOptions } from '../connection/checks.ts';
import { type Batches, createFeed, type Feed, type Tracker } from '../connection/feed.ts';
import { type LogPosition, startPosition } from '../connection/position.ts';
import {
  followStream,
  RECONNECT_OPTIONS,
  type ReconnectOptions,
  type StreamParts,
} from '../connection/reconnect.ts';
import type { Requests } from '../connection/requests.ts';
import { ENTRY_FILTER, type EntryFilter, streamFilterQuery } from '../calls/entry-filter.ts';
import type { FollowedEntry, OpenFact } from '../calls/types.ts';
import { completeEntry } from '../calls/whole-entry.ts';
import { type EntryStep, LogCursor } from './log-cursor.ts';

export interface SubscribeOptions extends EntryFilter, ReconnectOptions {
  /**
   * The index to resume after, usually that of your last position. Use 0 to start at the beginning. The default is the
   * time in `since`, or else `head`, which yields only new entries.
   */
  readonly after?: number | 'head' | undefined;
  /** The `history` of the entry at `after`. With it, the subscription detects entries that were lost in a restore. */
  readonly history?: string | undefined;
  /** The group to follow. Default: `main`. */
  readonly group?: string | undefined;
  /**
   * Called when the position has moved and you have handled every entry up to it, also if the filter passes nothing. A
   * promise is awaited.
   */
  readonly onPosition?: ((position: LogPosition) => unknown) | undefined;
  /** Called once, when you have handled all that was in the log when the subscription began. A promise is awaited. */
  readonly onCaughtUp?: ((position: LogPosition) => unknown) | undefined;
}

const OPTIONS = [
  'after',
  'history',
  'group',
  'onPosition',
  'onCaughtUp',
  ...ENTRY_FILTER,
  ...RECONNECT_OPTIONS,
] satisfies (keyof SubscribeOptions)[];

/** The entries of a log. Its `position` also advances past the entries that the filter excludes. */
export type Subscription<Facts = OpenFact> = Feed<FollowedEntry<Facts>>;

export interface SubscriptionParts extends StreamParts {
  readonly requests: Pick<Requests, 'json'>;
}

/**
 * Yields log entries, and reconnects after transient errors.
 * @throws QuorateError `compacted` if the next entries were trimmed, `diverged` if the log has a different history, or
 * the reason for which the group has ended.
 */
export function followLog(parts: SubscriptionParts, options: SubscribeOptions): Subscription {
  const filter = streamFilterQuery(options, parts.environment.clock.now());
  const cursor = new LogCursor({ ...filter, group: options.group }, options);
  return createFeed(readBatches(parts, cursor, options), new EntryTracker(cursor, options));
}

type Steps = readonly EntryStep[];

async function* readBatches(
  parts: SubscriptionParts,
  cursor: LogCursor,
  options: SubscribeOptions,
): Batches<EntryStep> {
  checkOptions(options, OPTIONS);
  const batches = followStream(parts, cursor, options);
  for await (const steps of batches)
    yield steps.some(({ item }) => item?.left_out) ? await complete(parts, steps, options) : steps;
}

async function complete(
  { requests }: SubscriptionParts,
  steps: Steps,
  { signal }: SubscribeOptions,
): Promise<Steps> {
  const completed: EntryStep[] = [];
  for (const step of steps)
    completed.push(
      step.item === undefined
        ? step
        : { ...step, item: await completeEntry(requests, step.item, { signal }) },
    );
  return completed;
}

class EntryTracker implements Tracker<EntryStep, LogPosition> {
  readonly #cursor: LogCursor;
  readonly #onPosition: SubscribeOptions['onPosition'];
  #onCaughtUp: SubscribeOptions['onCaughtUp'];
  #reported = '';
  position: LogPosition | undefined;

  constructor(cursor: LogCursor, { onPosition, onCaughtUp, ...start }: SubscribeOptions) {
    this.position = startPosition(start);
    this.#cursor = cursor;
    this.#onPosition = onPosition;
    this.#onCaughtUp = onCaughtUp;
  }

  taken({ position }: EntryStep): void {
    this.position = position;
  }

  async handled({ position }: EntryStep): Promise<void> {
    if (this.#onPosition !== undefined && this.#hasMoved(position))
      await this.#onPosition(position);
    if (this.#cursor.isCaughtUp(position)) await this.#reportCaughtUp(position);
  }

  #hasMoved({ index, history }: LogPosition): boolean {
    const before = this.#reported;
    this.#reported = `${index} ${String(history)}`;
    return this.#reported !== before;
  }

  #reportCaughtUp(position: LogPosition): unknown {
    const onCaughtUp = this.#onCaughtUp;
    this.#onCaughtUp = undefined;
    return onCaughtUp?.(position);
  }
}
