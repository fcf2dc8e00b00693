/** Implements `work retry` and `work cancel` for all items that match a filter. */
import { createInterface } from 'node:readline';
import type { Command } from 'commander';
import { formatCount, formatNames, formatNumber } from '../../base/format.ts';
import { realClock } from '../../base/real-clock.ts';
import type {
  BulkOptions,
  BulkOutcome,
  BulkProgress,
  BulkRefusal,
  BulkSelection,
  MatchedItem,
} from '../../client/calls/work-bulk.ts';
import type { Service } from '../terminal/connection.ts';
import { CommandError, EXIT } from '../terminal/exit.ts';
import type { Report } from '../terminal/report.ts';
import { StatusLine } from '../terminal/status-line.ts';
import { escapeControls } from '../../base/terminal-text.ts';
import type { WriteFlags } from '../terminal/write-options.ts';
import { addFilterOptions, type FilterFlags, selectionOf } from './work-filters.ts';

export interface BulkFlags extends FilterFlags, WriteFlags {
  readonly all?: true;
  readonly dryRun?: true;
  readonly yes?: true;
}

export interface BulkVerb {
  readonly verb: 'retry' | 'cancel';
  readonly done: string;
  readonly run: (selection: BulkSelection, options: BulkOptions) => Promise<BulkOutcome>;
}

/** The number of refusals that are shown in text. */
const SHOWN_MAX = 10;

export function addBulkOptions(command: Command): Command {
  return addFilterOptions(
    command.argument('[work-id]', 'one item; or select items with the options'),
  )
    .option('--all', 'select items without any filter')
    .option('--dry-run', 'show what would be changed, and change nothing')
    .option('-y, --yes', 'change the selected items without asking');
}

/**
 * Reports whether the command names one item, instead of selecting some.
 * @throws CommandError if it does both or neither.
 */
export function namesOne(flags: BulkFlags, work_id: string | undefined): work_id is string {
  const selects = [flags.all, ...Object.values(selectionOf(flags))].some(
    (one) => one !== undefined,
  );
  if (selects === (work_id === undefined)) return !selects;
  throw new CommandError(
    EXIT.usage,
    selects
      ? 'give either the id of an item or filters, not both'
      : 'give the id of an item, a filter such as --status or --prefix, or --all',
  );
}

export async function changeInBulk(
  service: Service,
  flags: BulkFlags,
  bulk: BulkVerb,
): Promise<Report> {
  if (flags.key !== undefined)
    throw new CommandError(EXIT.usage, '--key is for one item; leave it out when you select items');
  const display = new BulkDisplay(service, bulk);
  const selection = { ...selectionOf(flags, bulk.verb === 'retry'), all: flags.all };
  try {
    const data = await bulk.run(selection, {
      ...service.call,
      dryRun: flags.dryRun,
      confirm: (items) => display.confirm(items, flags),
      onProgress: (progress) => display.update(progress),
    });
    const exit = data.refused.length > 0 ? EXIT.finding : EXIT.fine;
    return {
      exit,
      data,
      rows: data.matched,
      lines: linesOf(data, flags, bulk).map(escapeControls),
    };
  } catch (error) {
    display.tellInterruption();
    throw error;
  } finally {
    display.end();
  }
}

function linesOf(
  outcome: BulkOutcome,
  { dryRun }: BulkFlags,
  { verb, done }: BulkVerb,
): readonly string[] {
  const { matched, changed, skipped, refused } = outcome;
  if (matched.length === 0) return [`there is no such work to ${verb}`];
  if (dryRun === true) return [`would ${verb} ${describe(matched)}`];
  return [
    `${done} ${formatNumber(changed)} of ${formatCount(matched.length, 'item')}`,
    ...refusalLines('skipped, because they have changed since they were counted', skipped),
    ...refusalLines('refused', refused),
  ];
}

function refusalLines(title: string, refusals: readonly BulkRefusal[]): readonly string[] {
  if (refusals.length === 0) return [];
  const more = refusals.length > SHOWN_MAX ? ' (-o json lists all)' : '';
  return [
    `${formatNumber(refusals.length)} ${title}${more}:`,
    ...refusals.slice(0, SHOWN_MAX).map(({ work_id, detail }) => `  ${work_id}: ${detail}`),
  ];
}

/** Formats items as `120 items (118 dead, 2 timeout): a, b, c and 117 more`. */
function describe(items: readonly MatchedItem[]): string {
  const counts = [...new Set(items.map(({ status }) => status))].map(
    (status) => `${formatNumber(items.filter((item) => item.status === status).length)} ${status}`,
  );
  const names = formatNames(items.map(({ work_id }) => work_id));
  return `${formatCount(items.length, 'item')} (${counts.join(', ')}): ${names}`;
}

class BulkDisplay {
  readonly #service: Service;
  readonly #bulk: BulkVerb;
  #progress: BulkProgress = { matched: 0, done: undefined };
  #line: StatusLine;

  constructor(service: Service, bulk: BulkVerb) {
    this.#service = service;
    this.#bulk = bulk;
    this.#line = this.#startLine();
  }

  update(progress: BulkProgress): void {
    this.#progress = progress;
  }

  /** @throws CommandError if the user declines, or cannot be asked. */
  async confirm(items: readonly MatchedItem[], { yes }: BulkFlags): Promise<true> {
    this.#line.end();
    this.#service.screen.printStderr(`about to ${this.#bulk.verb} ${describe(items)}`);
    if (yes !== true) await this.#ask();
    this.#progress = { matched: items.length, done: 0 };
    this.#line = this.#startLine();
    return true;
  }

  tellInterruption(): void {
    if (Number(this.#progress.done) > 0)
      this.#line.note(`stopped after ${this.#text()}; repeat the command for the rest`);
  }

  end(): void {
    this.#line.end();
  }

  async #ask(): Promise<void> {
    const { stderr } = this.#service.screen;
    if (stderr.isTTY !== true || !process.stdin.isTTY)
      throw new CommandError(
        EXIT.usage,
        'nothing was changed; without a terminal, confirm with --yes',
      );
    stderr.write('Go on? [y/N] ');
    if (!/^\s*y(?:es)?\s*$/i.test(await readLine()))
      throw new CommandError(EXIT.finding, 'nothing was changed');
  }

  #startLine(): StatusLine {
    return new StatusLine(this.#service.screen, realClock, () => this.#text());
  }

  #text(): string {
    const { matched, done } = this.#progress;
    return done === undefined
      ? `counting: ${formatCount(matched, 'item')} so far`
      : `${formatNumber(done)} of ${formatCount(matched, 'item')}`;
  }
}

/** Returns the next line of stdin, or '' at its end. */
async function readLine(): Promise<string> {
  const lines = createInterface({ input: process.stdin });
  const { value = '' } = await lines[Symbol.asyncIterator]().next();
  lines.close();
  return value;
}
