/** Formats audit findings with their location, byte offset and problem, and provides the repair advice. */
import type { AuditDamage } from '../../log/format/audit-record.ts';
import type { Finding } from '../../projections/history/audit-source.ts';
import { formatColumns } from '../terminal/layout.ts';
import type { Screen } from '../terminal/screen.ts';

/** Maximum number of findings in the table. `-o ndjson` prints all of them. */
const SHOWN_MAX = 50;

export function formatFindings(screen: Screen, findings: readonly Finding[]): readonly string[] {
  const head = ['GROUP', 'ENTRY', 'WHERE', 'BYTE', 'PROBLEM'].map((title) =>
    screen.paint('dim', title),
  );
  const rows = findings
    .slice(0, SHOWN_MAX)
    .map(({ group, index, where, offset, problem }) => [
      group,
      index === 0 ? '-' : String(index),
      where,
      String(offset),
      problem,
    ]);
  const hidden = findings.length - rows.length;
  const more = hidden > 0 ? [`… and ${hidden} more; -o ndjson lists them all`] : [];
  return [...formatColumns([head, ...rows], ['left', 'right', 'left', 'right']), ...more];
}

/** Formats a damaged entry as one line. */
export function formatDamage({ index, where, offset, reason }: AuditDamage): string {
  return `entry ${index}, ${where}, byte ${offset}: ${reason}`;
}

/** The advice printed for a damaged log. */
export const REPAIR_ADVICE =
  '`quorate log repair --data-dir D --to NEW` copies everything intact to a new directory, and only reads this one';
