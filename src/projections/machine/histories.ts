/**
 * Histories of one log: a log that goes on from an older copy of itself has lost entries, and gives their indices to others.
 *
 * ```
 *  history A   1 … 100, 101 … 180                 the copy was taken at entry 100
 *  history B   1 … 100, 101' …                    begin_history {history: B, base: A, after: 100}
 * ```
 *
 * Cursors name their history. One of A goes on up to entry 100; what is beyond belongs to entries that are gone. With the
 * history the epoch rises, so tokens and revisions that were given out behind entry 100 stay below every new one.
 *
 * A log that never did so has no rows here. Its only history is its `base`, which every node derives from what it knows.
 */
import { z } from 'zod';
import { encodeCommand, type Entry } from '../../log/format/command.ts';
import type { GroupId } from '../../log/format/group.ts';
import { type Outcome, refuse } from './outcome.ts';
import {
  command,
  type Decision,
  projection,
  type ReadonlyTables,
  type Ruling,
} from './projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import { raisedOffset } from './token.ts';

/** Cursors of older histories are refused as those of another log. */
const HISTORIES_MAX = 100;
export const BEGIN_HISTORY = 'begin_history';

export interface HistoryRow {
  readonly history: string;
  /** The history that it left. */
  readonly former: string;
  /** The last entry that both have. */
  readonly after: number;
  /** What tokens are above the index of their entry. */
  readonly token_offset: number;
  readonly begun_at: number;
}

export const HISTORIES: TableDefinition<HistoryRow> = {
  name: 'histories',
  since: 2,
  key: (row) => row.history,
  columns: ['history', 'former', 'after', 'token_offset', 'begun_at'],
  indexes: { by_offset: ['token_offset'] },
};

export const HISTORY_ID = z.string().regex(/^[A-Za-z0-9._:/-]{1,300}$/, 'an id of a history');

interface Begun extends HistoryRow {
  readonly type: 'history_begun';
}

/** Whether tokens rise with this entry. */
export function isNewHistory({ type }: Pick<Entry, 'type'>, { kind }: Outcome): boolean {
  return type === BEGIN_HISTORY && kind === 'applied';
}

/** Oldest first. */
export function historiesIn(tables: ReadonlyTables): readonly HistoryRow[] {
  return [...tables.of(HISTORIES).select('by_offset', [])];
}

/** The one that the newest entries belong to. @param base the history of a log that has never gone on from a copy */
export function currentHistory(tables: ReadonlyTables, base: string): string {
  // Every answer names it, and most logs have no other.
  if (tables.of(HISTORIES).size === 0) return base;
  return historiesIn(tables).at(-1)?.history ?? base;
}

/** The history of a log that has never gone on from a copy. */
export function baseHistory(clusterId: string, group: GroupId): string {
  return historyOfGroupIn(clusterId, group);
}

/** What a history of `main` is called in another group: no two of them have the same incarnation. */
export function historyOfGroupIn(ofMain: string, { incarnation }: GroupId): string {
  return incarnation === 0 ? ofMain : `${ofMain}:${incarnation}`;
}

/**
 * The history that a group has to have since `main` went on from a copy; undefined: it did not, or the group is newer.
 * @param main the tables of `main`
 */
export function historyOfGroup(
  main: ReadonlyTables | undefined,
  group: GroupId,
): string | undefined {
  const newest = main === undefined ? undefined : historiesIn(main).at(-1);
  if (newest === undefined || group.incarnation > newest.token_offset + newest.after)
    return undefined;
  return historyOfGroupIn(newest.history, group);
}

/** The last entry that this log has of a history which it left; undefined: it left no such history. */
export function lastShared(tables: ReadonlyTables, history: string): number | undefined {
  return historiesIn(tables).find(({ former }) => former === history)?.after;
}

/** What tokens are above the index of their entry, from the next entry on. */
export function tokenOffset(tables: ReadonlyTables): number {
  return historiesIn(tables).at(-1)?.token_offset ?? 0;
}

/** Why a cursor of a history does not fit this log. */
export interface Parting {
  /** The history of this log. */
  readonly history: string;
  /** The last entry that both have; undefined: nothing is known of the other history here. */
  readonly parted: number | undefined;
}

/** @returns undefined where this log holds every entry of `history` up to `index` */
export function partingFrom(
  tables: ReadonlyTables,
  base: string,
  cursor: { readonly history: string; readonly index: number },
): Parting | undefined {
  const history = currentHistory(tables, base);
  if (cursor.history === history) return undefined;
  const parted = lastShared(tables, cursor.history);
  return cursor.index <= (parted ?? -1) ? undefined : { history, parted };
}

const BEGIN = z.object({
  history: HISTORY_ID.describe('The id of the new history.'),
  base: HISTORY_ID.describe('The id of the history that the log had at first.'),
  after: z.int().min(0).describe('The last entry that the new history shares with the former one.'),
});

function begin(ruling: Ruling, { history, base, after }: z.output<typeof BEGIN>): Decision {
  if (after >= ruling.index)
    return refuse('conflict', 'a new history must begin after an earlier entry', { after });
  if (ruling.tables.of(HISTORIES).get(history) !== undefined)
    return refuse('exists', `the history ${history} already exists`, { history });
  const { index, token, at } = ruling;
  const token_offset = raisedOffset({ at, after, former: token - index });
  if (token_offset === undefined)
    return refuse('conflict', 'the clock is too far ahead for a new history', { at });
  const former = currentHistory(ruling.tables, base);
  ruling.emit<Begun>({
    type: 'history_begun',
    history,
    former,
    after,
    token_offset,
    begun_at: at,
  });
  return undefined;
}

export const histories = projection<Begun>({
  name: 'histories',
  summary:
    'The histories of the log. A new one begins when the log is restored from an older copy.',
  tables: [HISTORIES],
  commands: {
    [BEGIN_HISTORY]: command({
      summary: 'Begin a new history after a restore. New fencing tokens are above all former ones.',
      origin: 'engine',
      role: 'admin',
      traffic: 'control',
      since: 2,
      schema: BEGIN,
      decide: begin,
    }),
  },
  folds: {
    history_begun: (tables, { type: _type, ...row }) => {
      const kept = tables.of(HISTORIES);
      kept.put(row);
      const [oldest] = kept.select('by_offset', []);
      if (kept.size > HISTORIES_MAX && oldest !== undefined) kept.remove(oldest.history);
    },
  },
});

/* How a log begins a new history, where it goes on from an older copy: in the first entries of a leader's term. */

export interface NewHistory {
  readonly history: string;
  /** The history of the log if it has no other yet. */
  readonly base: string;
  /** The rules version in force does not know histories, and nobody needs that version any more. */
  readonly raisesRules: boolean;
}

/** The rules version that came with histories. */
const RULES_NEEDED = 2;

/** @param after the last entry that is as it was */
export function historyFrames(wanted: NewHistory | undefined, after: number): readonly Buffer[] {
  if (wanted === undefined) return [];
  const { history, base, raisesRules } = wanted;
  const begin = encodeCommand({ type: BEGIN_HISTORY, data: { history, base, after } });
  if (!raisesRules) return [begin];
  const data = { version: RULES_NEEDED };
  return [encodeCommand({ type: 'raise_rules_version', data }), begin];
}
