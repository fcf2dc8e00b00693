/** Prints lists from the service as tables, up to `--limit` items, with a notice if there are more. */
import type { Command } from 'commander';
import type { ListOptions } from '../../client/client.ts';
import { integerParser } from './arguments.ts';
import { EXIT } from './exit.ts';
import { type Alignment, formatColumns } from './layout.ts';
import type { Report } from './report.ts';
import type { Screen } from './screen.ts';
import { escapeControls } from '../../base/terminal-text.ts';
import type { Service } from './connection.ts';

export interface ListFlags {
  readonly limit: number;
  readonly local?: true;
}

const LIMIT_DEFAULT = 50;
/** Maximum number of items per response. */
const PAGE_MAX = 1000;

export function addListOptions(command: Command, limit = LIMIT_DEFAULT): Command {
  return command
    .option('--limit <count>', 'at most this many items', integerParser(1), limit)
    .option('--local', 'answer from what this node knows, even if there is no leader');
}

/** Returns the call options for a list request. */
export function listCall({ call }: Service, { limit, local }: ListFlags): ListOptions {
  const page = Math.min(limit, PAGE_MAX);
  return { ...call, limit: page, consistency: local === true ? 'local' : 'linearizable' };
}

export interface Table<Item> {
  readonly titles: readonly string[];
  /** Returns the cells of an item as plain text. `listReport` escapes their control characters. */
  readonly row: (item: Item) => readonly string[];
  /** Returns the first cells of a removed item. Default: its key. */
  readonly keyCells?: (key: string) => readonly string[];
  readonly alignments?: readonly Alignment[];
  /** The titles of the columns whose values are not in the log. A watch leaves them out. */
  readonly unlogged?: readonly string[];
  /** The message to print for an empty list. */
  readonly none: string;
}

export async function listReport<Item>(
  { screen }: Service,
  items: AsyncIterable<Item>,
  { limit }: ListFlags,
  table: Table<Item>,
): Promise<Report> {
  const kept: Item[] = [];
  let hasMore = false;
  for await (const item of items) {
    hasMore = kept.length === limit;
    if (hasMore) break;
    kept.push(item);
  }
  if (hasMore) screen.printStderr(`There are more; --limit ${limit * 10} shows them.`);
  return { exit: EXIT.fine, data: kept, rows: kept, lines: linesOf(screen, kept, table) };
}

function linesOf<Item>(
  screen: Screen,
  items: readonly Item[],
  { titles, row, alignments, none }: Table<Item>,
): readonly string[] {
  if (items.length === 0) return [none];
  const head = titles.map((title) => screen.paint('dim', title));
  return formatColumns([head, ...items.map((item) => row(item).map(escapeControls))], alignments);
}

/** Formats `label  value` lines, omitting those without a value. */
export function formatFields(
  screen: Screen,
  facts: readonly (readonly [label: string, value: string | undefined])[],
): readonly string[] {
  const known = facts.filter(([, value]) => value !== undefined && value !== '');
  return formatColumns(
    known.map(([label, value]) => [screen.paint('dim', label), escapeControls(String(value))]),
  );
}
