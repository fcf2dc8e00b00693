/** Tracks a subscriber's position in one log. Each frame of entries has the last index of the previous frame. */
import { QuorateError } from '../connection/errors.ts';
import {
  historyHeader,
  type LogPosition,
  type StartOptions,
  startPosition,
} from '../connection/position.ts';
import type { Cursor } from '../connection/reconnect.ts';
import { formatQuery } from '../connection/retrying-call.ts';
import type { Message } from '../connection/stream.ts';
import type { Call } from '../connection/call.ts';
import { WHOLE_ENTRIES } from '../calls/whole-entry.ts';
import type { FollowedEntry, LogEntry, OpenFact } from '../calls/types.ts';

type Query = NonNullable<Call['query']>;

interface Entries {
  readonly prev: number;
  readonly last: number;
  readonly items: readonly LogEntry<OpenFact>[];
}

interface Subscribed {
  readonly after: number;
  readonly head?: number;
  /** Nodes of the first release do not send it. */
  readonly history?: string;
}

export interface EntryStep {
  readonly item?: FollowedEntry<OpenFact>;
  /** The position after this step. */
  readonly position: LogPosition;
}

type Steps = readonly EntryStep[];

export class LogCursor implements Cursor<EntryStep> {
  readonly #query: Query;
  /** The `after` to send while there is no position. */
  readonly #start: 'head' | undefined;
  #position: LogPosition | undefined;
  /** The `prev` that the next frame of entries must have. */
  #prev: number | undefined;
  /** The newest entry when the subscription began. */
  #head: number | undefined;

  constructor(query: Query, start: StartOptions) {
    this.#query = query;
    this.#position = startPosition(start);
    this.#start = start.after === undefined && query['since'] !== undefined ? undefined : 'head';
  }

  /** Reports whether a position includes all that was in the log when the subscription began. */
  isCaughtUp({ index }: LogPosition): boolean {
    return index >= (this.#head ?? Infinity);
  }

  resume() {
    const after = this.#position?.index ?? this.#start;
    return {
      path: `/v1/stream${formatQuery({ ...this.#query, after })}`,
      headers: { ...WHOLE_ENTRIES, ...historyHeader(this.#position) },
    };
  }

  take(message: Message): Steps {
    return this.#readers.get(message.kind)?.(message as never) ?? [];
  }

  readonly #readers = new Map<string, (message: never) => Steps>([
    ['subscribed', (message: Subscribed) => this.#begin(message)],
    ['entries', (message: Entries) => this.#entries(message)],
    ['progress', ({ covered }: { covered: number }) => [this.#advance((this.#prev = covered))]],
    // The next frame of an older node may name an earlier `prev`.
    ['caught_up', ({ at }: { at: number }) => [this.#advance(at)]],
    ['compacted', throwCompacted],
    ['diverged', throwDiverged],
  ]);

  #begin({ after, head, history = this.#position?.history }: Subscribed): Steps {
    this.#head ??= head;
    this.#prev = after;
    this.#position = { index: after, history };
    return [{ position: this.#position }];
  }

  #entries({ prev, last, items }: Entries): Steps {
    if (prev !== this.#prev)
      throw new QuorateError({
        code: 'unreachable',
        detail: `entries ${String(this.#prev)} to ${prev} were lost on the way`,
      });
    this.#prev = last;
    return [...items.map((entry) => this.#stepOf(entry)), this.#advance(last)];
  }

  #stepOf(entry: LogEntry<OpenFact>): EntryStep {
    const history = this.#position?.history;
    const item = history === undefined ? entry : { ...entry, history };
    return { item, position: { index: entry.index, history } };
  }

  #advance(covered: number): EntryStep {
    const { index, history } = this.#position ?? { index: covered };
    this.#position = { index: Math.max(index, covered), history };
    return { position: this.#position };
  }
}

function throwCompacted(problem: Message): never {
  const oldest = Number(problem['oldest']);
  const detail =
    `entries after ${String(problem['requested'])} are no longer kept; the oldest is ${oldest}; ` +
    `to do without the earlier ones, go on after entry ${oldest - 1}`;
  throw new QuorateError({ code: 'compacted', detail, problem });
}

function throwDiverged(problem: Diverged): never {
  throw new QuorateError({ code: 'diverged', detail: divergenceIn(problem), problem });
}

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
