/** Prints a command's result in the requested format: a table, JSON, or lines of JSON. */
import type { Exit } from './exit.ts';
import type { Screen } from './screen.ts';
import { formatJson } from '../../base/terminal-text.ts';

export const FORMATS = ['table', 'json', 'ndjson'] as const;
export type Format = (typeof FORMATS)[number];

export interface Report {
  readonly exit: Exit;
  /** The complete result, for `-o json`. */
  readonly data: unknown;
  /** The rows for `-o ndjson`. If undefined, `data` is printed as one line. */
  readonly rows?: readonly unknown[];
  /** The lines for `-o table`. */
  readonly lines: readonly string[];
}

type Form = (report: Report) => readonly string[];

const FORMS: Readonly<Record<Format, Form>> = {
  table: ({ lines }) => lines,
  json: ({ data }) => [formatJson(data, 2)],
  ndjson: ({ data, rows = [data] }) => rows.map((row) => formatJson(row)),
};

/** Prints a report, and returns its exit code. */
export function printReport(screen: Screen, report: Report, format: Format): Exit {
  for (const line of FORMS[format](report)) screen.print(line);
  return report.exit;
}
