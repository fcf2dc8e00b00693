/** Formats entries as table rows. Columns have fixed widths, because rows are printed as they are read. */
import type { Subject } from '../../base/subject.ts';
import type { Outcome } from '../../projections/state-machine/outcome.ts';
import { subjectsOf, targetsOf } from '../../projections/subjects.ts';
import type { Screen } from '../terminal/screen.ts';
import { escapeControls, printedWidth, truncateToWidth } from '../../base/terminal-text.ts';
import type { PrintedEntry } from './entry-line.ts';

export interface TableOptions {
  readonly screen: Screen;
  /** The subjects that were searched for. */
  readonly subject?: readonly Subject[] | undefined;
  /** The facts that were searched for. With them, a row names the facts of its entry. */
  readonly fact?: readonly string[] | undefined;
  /** The group of the entry, if the rows are of several. */
  readonly group?: string | undefined;
  readonly hasTerm: boolean;
}

const COLOURS = { applied: 'green', refused: 'yellow', replayed: 'cyan', skipped: 'dim' } as const;
/** The width of the command's data, even on a narrow terminal. */
const DATA_WIDTH_MIN = 20;

export function formatRow(
  entry: PrintedEntry,
  { screen, subject = [], ...columns }: TableOptions,
): string {
  const { at, type, actor = '-', data } = entry;
  const start = [
    ...positionCells(entry, columns),
    screen.paint('dim', new Date(at).toISOString()),
    cell(type, 20),
    outcomeCell(entry, screen),
    cell(actor, 10),
    cell(describeSubjects(entry, subject), 22),
    ...factCells(entry, columns),
  ].join('  ');
  const room = Math.max(DATA_WIDTH_MIN, screen.width - printedWidth(start) - 2);
  // Cut first, because escaping and measuring a megabyte is slow.
  return `${start}  ${truncateToWidth(escapeControls(JSON.stringify(data).slice(0, 8 * room)), room)}`;
}

function positionCells(
  { index, term }: PrintedEntry,
  { group, hasTerm }: Omit<TableOptions, 'screen'>,
): readonly string[] {
  return [
    ...(group === undefined ? [] : [cell(group, 16)]),
    String(index).padStart(9),
    ...(hasTerm ? [String(term).padStart(4)] : []),
  ];
}

function factCells(
  { facts = [] }: PrintedEntry,
  { fact }: Pick<TableOptions, 'fact'>,
): readonly string[] {
  const names = new Set(facts.map((found) => (found as { readonly type: string }).type));
  return fact === undefined ? [] : [cell([...names].join(','), 16)];
}

function cell(text: string, width: number): string {
  return escapeControls(text).padEnd(width);
}

function outcomeCell({ outcome, refusal }: PrintedEntry, screen: Screen): string {
  if (outcome === null) return screen.paint('dim', cell('not known', 9));
  return screen.paint(COLOURS[outcome], cell(refusal === undefined ? outcome : refusal.code, 9));
}

/** Names the entry's target. Of several targets, it names one that was searched for. */
function describeSubjects(entry: PrintedEntry, wanted: readonly Subject[]): string {
  const targets = targetsOf(entry, outcomeOf(entry));
  const [first = '-'] = [...targets.filter((target) => wanted.includes(target)), ...targets];
  return targets.length > 1 ? `${first} and ${targets.length - 1} more` : first;
}

export function hasSubject(entry: PrintedEntry, wanted: readonly Subject[]): boolean {
  return subjectsOf(entry, outcomeOf(entry)).some((subject) => wanted.includes(subject));
}

/** Rebuilds the parts of an outcome that can name subjects. */
function outcomeOf({ facts = [], results, refusal }: PrintedEntry): Outcome {
  return (
    refusal === undefined ? { kind: 'applied', facts, results } : { kind: 'refused', ...refusal }
  ) as Outcome;
}
