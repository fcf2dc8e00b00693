/** Client calls that compare two states of a group. */
import type { Diff } from '../../api/responses/diff.ts';
import type { Calls, ListOptions } from './calls.ts';
import { checkOptions } from '../connection/checks.ts';
import { millisecondsOf } from '../connection/past.ts';

export type { Diff };
export type RowChange = Diff['items'][number];

/** The two states. Each is named by an index or by a time, where a number is in milliseconds since 1970. */
export interface DiffRange {
  readonly from?: number | undefined;
  readonly fromTime?: Date | number | undefined;
  /** Without `to` and `toTime`, the second state is the newest. */
  readonly to?: number | undefined;
  readonly toTime?: Date | number | undefined;
  /** Default: `main`. */
  readonly group?: string | undefined;
  /** Only rows of this table, such as `work` or `locks`. */
  readonly table?: string | undefined;
}

const RANGE = ['from', 'fromTime', 'to', 'toTime', 'group', 'table'] satisfies (keyof DiffRange)[];

type DiffOptions = Omit<ListOptions, 'at' | 'atTime'>;

export class PastCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Returns one page of the rows that differ, and their numbers. For the next page, pass the same range. */
  async diff(range: DiffRange, options: DiffOptions = {}): Promise<Diff> {
    checkOptions(range, RANGE);
    const { fromTime, toTime, ...others } = range;
    const times = { from_time: millisecondsOf(fromTime), to_time: millisecondsOf(toTime) };
    const { limit, cursor } = options;
    return this.#calls.readPast('/v1/diff', options, { ...others, ...times, limit, cursor });
  }

  /** Iterates over all rows that differ, fetching one page at a time. */
  async *changes(range: DiffRange, options: DiffOptions = {}): AsyncGenerator<RowChange> {
    let cursor: string | null | undefined = options.cursor;
    do {
      const page: Diff = await this.diff(range, { ...options, cursor: cursor ?? undefined });
      yield* page.items;
      ({ cursor } = page);
    } while (cursor !== null);
  }
}
