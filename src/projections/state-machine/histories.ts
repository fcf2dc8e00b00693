/**
 * The histories of a log. A log that resumes from an older copy has lost entries and reuses their indices, so it begins
 * a new history.
 *
 * ```
 *  history A   1 … 100, 101 … 180                 the copy was taken at entry 100
 *  history B   1 … 100, 101' …                    begin_history {history: B, base: A, after: 100}
 * ```
 *
 * Each cursor includes its history. A cursor of history A is valid up to entry 100, and refers to lost entries after
 * that. A new history also raises the epoch, so tokens and revisions issued after entry 100 of A stay below all new
 * ones.
 *
 * A log that never resumed from a copy has no rows here. Its only history is its `base`, which every node derives from
 * the cluster id and the group.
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
  type RuleContext,
} from './projection.ts';
import { nextTokenOffset } from './token.ts';
import { COUNT, INDEX, timeWhen } from './fields.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';
import { fact, type FactOf } from './facts.ts';

/** The rules version that introduced histories. */
export const HISTORIES_SINCE = 2;
/** Maximum number of histories to retain. Cursors of older histories are refused like cursors of another log. */
const HISTORIES_MAX = 100;
export const BEGIN_HISTORY = 'begin_history';

export const HISTORY_ID = z.string().regex(/^[A-Za-z0-9._:/-]{1,300}$/, 'an id of a history');

export const HISTORIES = defineTable({
  name: 'histories',
  since: HISTORIES_SINCE,
  key: (row) => row.history,
  columns: {
    history: HISTORY_ID.describe('The id of the new history.'),
    former: HISTORY_ID.describe('The id of the previous history.'),
    after: INDEX.describe('The last entry that the new history shares with the former one.'),
    token_offset: COUNT.describe('The token of an entry in this history, minus its index.'),
    begun_at: timeWhen('the history began'),
  },
  indexes: { by_offset: ['token_offset'] },
});
export type HistoryRow = RowOf<typeof HISTORIES>;

const FACTS = {
  history_begun: fact('The log resumed from an older copy.', HISTORIES.schema.shape),
};
type HistoryBegun = FactOf<typeof FACTS>;

/** Reports whether this entry begins a new history, which raises the tokens. */
export function isNewHistory({ type }: Pick<Entry, 'type'>, { kind }: Outcome): boolean {
  return type === BEGIN_HISTORY && kind === 'applied';
}

/** Returns the recorded histories, oldest first. */
export function historiesIn(tables: ReadonlyTables): readonly HistoryRow[] {
  return [...tables.of(HISTORIES).select('by_offset', [])];
}

/**
 * Returns the id of the history that the newest entries belong to.
 * @param base the result for a log that has never resumed from a copy
 */
export function currentHistory(tables: ReadonlyTables, base: string): string {
  // Fast path: every response includes the history, and most logs have only their base history.
  if (tables.of(HISTORIES).size === 0) return base;
  return historiesIn(tables).at(-1)?.history ?? base;
}

/** Returns the history id of a log that has never resumed from a copy. */
export function baseHistory(clusterId: string, group: GroupId): string {
  return deriveGroupHistory(clusterId, group);
}

/**
 * Derives the history id of a group from a history id of `main`. The result is unique because no two groups share an
 * incarnation.
 */
export function deriveGroupHistory(ofMain: string, { incarnation }: GroupId): string {
  return incarnation === 0 ? ofMain : `${ofMain}:${incarnation}`;
}

/**
 * Returns the history that a group must have after `main` resumed from a copy. Returns undefined if `main` never
 * resumed from a copy, or if the group was created afterwards.
 * @param main the tables of `main`
 */
export function requiredGroupHistory(
  main: ReadonlyTables | undefined,
  group: GroupId,
): string | undefined {
  const newest = main === undefined ? undefined : historiesIn(main).at(-1);
  if (newest === undefined || group.incarnation > newest.token_offset + newest.after)
    return undefined;
  return deriveGroupHistory(newest.history, group);
}

/**
 * Returns the last index that this log shares with a former history, or undefined if the history is not a former
 * history of this log.
 */
export function lastSharedIndex(tables: ReadonlyTables, history: string): number | undefined {
  return historiesIn(tables).find(({ former }) => former === history)?.after;
}

/** Returns the difference between token and index that applies from the next entry on. */
export function tokenOffset(tables: ReadonlyTables): number {
  return historiesIn(tables).at(-1)?.token_offset ?? 0;
}

/** Describes how the history of a cursor diverges from this log. */
export interface HistoryDivergence {
  /** The current history of this log. */
  readonly history: string;
  /** Index of the last shared entry, or undefined if the cursor's history is unknown to this log. */
  readonly parted: number | undefined;
}

/**
 * Checks a cursor against this log. Returns undefined if the log contains every entry of the cursor's history up to the
 * cursor's index.
 */
export function findHistoryDivergence(
  tables: ReadonlyTables,
  base: string,
  cursor: { readonly history: string; readonly index: number },
): HistoryDivergence | undefined {
  const history = currentHistory(tables, base);
  if (cursor.history === history) return undefined;
  const parted = lastSharedIndex(tables, cursor.history);
  return cursor.index <= (parted ?? -1) ? undefined : { history, parted };
}

const BEGIN = z.object({
  history: HISTORIES.schema.shape.history,
  base: HISTORY_ID.describe('The id of the history that the log had at first.'),
  after: HISTORIES.schema.shape.after,
});

function begin(ctx: RuleContext, { history, base, after }: z.output<typeof BEGIN>): Decision {
  if (after >= ctx.index)
    return refuse('conflict', 'a new history must begin after an earlier entry', { after });
  if (ctx.tables.of(HISTORIES).get(history) !== undefined)
    return refuse('exists', `the history ${history} already exists`, { history });
  const { index, token, at } = ctx;
  const token_offset = nextTokenOffset({ at, after, former: token - index });
  if (token_offset === undefined)
    return refuse('conflict', 'the clock is too far ahead for a new history', { at });
  const former = currentHistory(ctx.tables, base);
  ctx.emit<HistoryBegun>({
    type: 'history_begun',
    history,
    former,
    after,
    token_offset,
    begun_at: at,
  });
  return undefined;
}

export const histories = projection({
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
      since: HISTORIES_SINCE,
      schema: BEGIN,
      decide: begin,
    }),
  },
  facts: FACTS,
  folds: {
    history_begun: (tables, { type: _type, ...row }) => {
      const kept = tables.of(HISTORIES);
      kept.put(row);
      const [oldest] = kept.select('by_offset', []);
      if (kept.size > HISTORIES_MAX && oldest !== undefined) kept.remove(oldest.history);
    },
  },
});

// A log that resumes from an older copy begins its new history in the first entries of a leader's term.

export interface NewHistory {
  readonly history: string;
  /** The base history, which applies if the log has no other history yet. */
  readonly base: string;
  /**
   * Whether to raise the rules version first. Set if the version in force predates histories and no node still needs
   * that version.
   */
  readonly raisesRules: boolean;
}

/**
 * Returns the frames of the commands that begin a new history, if one is requested.
 * @param after index of the last entry that is shared with the former history
 */
export function historyFrames(
  wanted: NewHistory | undefined,
  after: number,
  actor = 'engine',
): readonly Buffer[] {
  if (wanted === undefined) return [];
  const { history, base, raisesRules } = wanted;
  const begin = encodeCommand({ type: BEGIN_HISTORY, data: { history, base, after }, actor });
  if (!raisesRules) return [begin];
  const data = { version: HISTORIES_SINCE };
  return [encodeCommand({ type: 'raise_rules_version', data, actor }), begin];
}
