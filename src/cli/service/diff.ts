/** `quorate diff` lists the rows that differ between two states of a group. */
import type { Command } from 'commander';
import type { Diff, DiffRange, RowChange } from '../../client/client.ts';
import { addListOptions, listCall, type ListFlags } from '../terminal/listing.ts';
import { type Service, withServiceOrDirectory } from '../terminal/connection.ts';
import {
  addConnectionOptions,
  awaitAndPrint,
  type ConnectionFlags,
  type ExitCallback,
  formatExamples,
  type OutputFlags,
} from '../terminal/declare.ts';
import { EXIT } from '../terminal/exit.ts';
import { formatColumns, formatNumber, formatTime } from '../terminal/layout.ts';
import {
  dataDirOption,
  type Instant,
  INSTANT_FORMS,
  parseInstant,
  type PastFlags,
} from '../terminal/past-options.ts';
import { withPastProgress } from '../terminal/past-progress.ts';
import type { Report } from '../terminal/report.ts';
import type { Colour, Invocation, Screen } from '../terminal/screen.ts';
import { escapeControls, truncateToWidth } from '../../base/terminal-text.ts';

interface DiffFlags extends ConnectionFlags, OutputFlags, ListFlags, PastFlags {
  readonly from: Instant;
  readonly to?: Instant;
  readonly table?: string;
}

export function addDiffCommand(program: Command, invocation: Invocation, ends: ExitCallback): void {
  const command = addListOptions(program.command('diff'))
    .requiredOption('--from <when>', `the first state: ${INSTANT_FORMS}`, parseInstant)
    .option('--to <when>', 'the second state (default: the newest)', parseInstant)
    .option('--table <name>', 'only rows of this table, such as work, locks or nodes')
    .option('--group <name>', 'the group, such as job/7; by default main')
    .addOption(dataDirOption())
    .addHelpText(
      'after',
      formatExamples(
        'quorate diff --from 2h',
        'quorate diff --from 0 --to 1 --table locks -o json',
      ),
    );
  addConnectionOptions(command, invocation).action((flags: DiffFlags) => {
    const report = withServiceOrDirectory(invocation, flags, (service) => showDiff(service, flags));
    return ends(awaitAndPrint(invocation, flags, report));
  });
}

async function showDiff(service: Service, flags: DiffFlags): Promise<Report> {
  const { screen } = service;
  const { cursor, ...data } = await readDiff(service, flags);
  if (cursor !== null)
    screen.printStderr(`There are more; --limit ${flags.limit * 10} or --table shows them.`);
  return { exit: EXIT.fine, data, rows: data.items, lines: linesOf(screen, data, flags) };
}

function rangeOf({ from, to, group, table }: DiffFlags): DiffRange {
  return { from: from.index, fromTime: from.time, to: to?.index, toTime: to?.time, group, table };
}

/** Joins pages until they hold `limit` rows. */
function readDiff(service: Service, flags: DiffFlags): Promise<Diff> {
  return withPastProgress(service.screen, async (onProgress) => {
    const options = { ...listCall(service, flags), onProgress };
    const diff = await service.client.past.diff(rangeOf(flags), options);
    while (diff.cursor !== null && diff.items.length < flags.limit) {
      const limit = Math.min(Number(options.limit), flags.limit - diff.items.length);
      const next = { ...options, limit, cursor: diff.cursor };
      const page = await service.client.past.diff(rangeOf(flags), next);
      diff.items.push(...page.items);
      diff.cursor = page.cursor;
    }
    return diff;
  });
}

function linesOf(
  screen: Screen,
  { from, to, counts, items }: Omit<Diff, 'cursor'>,
  { group = 'main' }: DiffFlags,
): readonly string[] {
  const title = `From ${formatSide(from)} to ${formatSide(to)} of ${escapeControls(group)}`;
  if (items.length === 0) return [`${title}, nothing differs.`];
  const titles = ['TABLE', 'ADDED', 'CHANGED', 'REMOVED'].map((text) => screen.paint('dim', text));
  const rows = Object.entries(counts).map(([table, { added, changed, removed }]) => [
    table,
    ...[added, changed, removed].map(formatNumber),
  ]);
  return [
    `${title}:`,
    '',
    ...formatColumns([titles, ...rows], ['left', 'right', 'right', 'right']),
    '',
    ...items.flatMap((item) => changeLines(screen, item)),
  ];
}

function formatSide({ index, at }: Diff['from']): string {
  return index === 0 ? 'the beginning' : `entry ${index} (${formatTime(at)})`;
}

const MARKS: Readonly<Record<RowChange['change'], readonly [mark: string, Colour]>> = {
  added: ['+', 'green'],
  changed: ['~', 'yellow'],
  removed: ['-', 'red'],
};

/** The columns that describe an added or removed row in one line. `-o json` has all of them. */
const TELLING = ['status', 'state', 'queue', 'owner', 'claimed_by', 'node_id', 'error'];
/** Columns that change with every entry and say nothing else. */
const BOOKKEEPING = /^(?:changed_index|entry_index|shape)$/;
const TIME_COLUMN = /_(?:at|until|since)$|^not_before$/;
const VALUE_WIDTH_MAX = 50;

function changeLines(screen: Screen, item: RowChange): readonly string[] {
  const { table, key, change, before, after } = item;
  const [mark, colour] = MARKS[change];
  const head = screen.paint(colour, escapeControls(`${mark} ${table} ${key}`));
  if (before === null || after === null)
    return [[head, ...summaryOf({ ...before, ...after }, key)].join('  ')];
  const columns = Object.keys(after).filter((name) => !BOOKKEEPING.test(name));
  const rows = columns.map((name) => [
    `    ${name}`,
    `${formatValue(name, before[name])} -> ${formatValue(name, after[name])}`,
  ]);
  return [head, ...formatColumns(rows)];
}

function summaryOf(row: Readonly<Record<string, unknown>>, key: string): readonly string[] {
  const known = TELLING.filter(
    (name) => typeof row[name] === 'string' && ![key, ''].includes(row[name]),
  );
  return known.map((name) => `${name}=${formatValue(name, row[name])}`);
}

function formatValue(column: string, value: unknown): string {
  if (typeof value === 'number' && TIME_COLUMN.test(column)) return formatTime(value);
  return truncateToWidth(escapeControls(textOf(value)), VALUE_WIDTH_MAX);
}

function textOf(value: unknown): string {
  if (value === null) return '-';
  return typeof value === 'string' && value !== '' ? value : JSON.stringify(value);
}
