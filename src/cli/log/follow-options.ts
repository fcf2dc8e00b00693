/** The options of `quorate log follow`, and the line that it prints for an entry. */
import { formatJson } from '../../base/terminal-text.ts';
import type { ConnectionFlags, OutputFlags } from '../terminal/declare.ts';
import type { Screen } from '../terminal/screen.ts';
import type { PrintedEntry } from './entry-line.ts';
import { formatRow } from './entry-table.ts';
import type { SearchFlags } from './search-options.ts';

export interface FollowOptions extends ConnectionFlags, OutputFlags, SearchFlags {
  readonly type?: readonly string[];
  readonly group?: string;
  /** The index to start after. If undefined, only new entries are printed. */
  readonly after?: number;
  /** The history id of the entry at `after`. */
  readonly history?: string;
  /** A file that stores the position after the last printed entry. */
  readonly bookmark?: string;
}

/** @param group is shown in a column of its own */
export function printEntry(
  screen: Screen,
  { output, subject, fact }: FollowOptions,
  entry: PrintedEntry,
  group?: string,
): Promise<void> {
  const table = { screen, subject, fact, group, hasTerm: false };
  return screen.write(`${output === 'table' ? formatRow(entry, table) : formatJson(entry)}\n`);
}
