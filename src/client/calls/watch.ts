/** Watches a list: its rows, then each change, once and in order, across connections and nodes. */
import { checkOptions } from '../connection/checks.ts';
import { type Batches, createFeed, type Feed, type Tracker } from '../connection/feed.ts';
import { historyHeader, type LogPosition, startPosition } from '../connection/position.ts';
import {
  type Cursor,
  followStream,
  RECONNECT_OPTIONS,
  type ReconnectOptions,
  type StreamParts,
} from '../connection/reconnect.ts';
import { formatQuery } from '../connection/retrying-call.ts';
import type { Message } from '../connection/stream.ts';
import { type Change, WatchCursor } from './watch-cursor.ts';

export interface WatchOptions extends ReconnectOptions {
  /** The index of a `synced` or of a page, to resume after. With `head`, only new changes come. Default: rows first. */
  readonly after?: number | 'head' | undefined;
  /** The `history` that came with `after`. With it, the watch detects a restore, and starts over. */
  readonly history?: string | undefined;
}

const OPTIONS = ['after', 'history', ...RECONNECT_OPTIONS] satisfies (keyof WatchOptions)[];

/** The changes of a list. Its `position` is that of the last `synced`. */
export type Watch<Row> = Feed<Change<Row>>;

/** @param list the path of the list, with its query */
export function watchList<Row>(
  parts: StreamParts,
  list: string,
  options: WatchOptions,
): Watch<Row> {
  async function* batches(): Batches<ChangeStep<Row>> {
    checkOptions(options, OPTIONS);
    yield* followStream(parts, new ListCursor<Row>(list, options), options);
  }
  return createFeed(batches(), new SyncedTracker<Row>(options));
}

interface ChangeStep<Row> {
  readonly item: Change<Row>;
}

class ListCursor<Row> implements Cursor<ChangeStep<Row>> {
  readonly #list: string;
  readonly #cursor: WatchCursor<Change<Row>>;

  constructor(list: string, options: WatchOptions) {
    this.#list = list;
    this.#cursor = new WatchCursor(options);
  }

  resume() {
    const start = this.#cursor.resume();
    return {
      path: `/v1/stream${formatQuery({ watch: this.#list, after: start.after })}`,
      headers: historyHeader(startPosition(start)),
    };
  }

  take({ kind, items }: Message): readonly ChangeStep<Row>[] {
    if (kind !== 'changes') return [];
    const changes = (items as readonly Listed<Row>[]).map(withoutList);
    return this.#cursor.take(changes).map((item) => ({ item }));
  }
}

class SyncedTracker<Row> implements Tracker<ChangeStep<Row>, LogPosition> {
  position: LogPosition | undefined;

  constructor(options: WatchOptions) {
    this.position = startPosition(options);
  }

  taken({ item }: ChangeStep<Row>): void {
    if (item.kind === 'synced') this.position = { index: item.index, history: item.history };
    if (item.kind === 'reset') this.position = undefined;
  }
}

type Listed<Row> = Change<Row> & { readonly list?: number };

function withoutList<Row>({ list: _list, ...change }: Listed<Row>): Change<Row> {
  return change;
}
