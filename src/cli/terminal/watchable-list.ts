/** Declares a list command that also has `--watch`, and runs it. */
import { type Command, InvalidArgumentError } from 'commander';
import { formatJson } from '../../base/terminal-text.ts';
import {
  type Change,
  type ListOptions,
  type LogPosition,
  QuorateError,
  type Watch,
  type WatchOptions,
} from '../../client/client.ts';
import { ChangeTable } from './change-table.ts';
import { type CommandContext, type Service, setServiceAction } from './connection.ts';
import type { OutputFlags } from './declare.ts';
import { CommandError, EXIT, type Exit } from './exit.ts';
import { OutageNotes, reportSeal, runUntilStopped } from './following.ts';
import { listCall, type ListFlags, listReport, type Table } from './listing.ts';

export interface WatchableList<Row> extends Table<Row> {
  readonly each: (options: ListOptions) => AsyncIterable<Row>;
  readonly watch: (options: WatchOptions) => Watch<Row>;
}

interface WatchFlags extends ListFlags, OutputFlags {
  readonly watch?: true;
  readonly after?: number | 'head';
  readonly history?: string;
}

/** Like `setServiceAction`. `describe` returns the list that the options and arguments select. */
export function setListAction<Row, Flags, Words extends readonly unknown[] = []>(
  command: Command,
  context: CommandContext,
  describe: (service: Service, flags: Flags, ...words: Words) => WatchableList<Row>,
): void {
  command
    .option('--watch', 'print all rows, and then each change, until you stop it')
    .option(
      '--after <index>',
      'with --watch, print only the changes after this entry; head: only new ones',
      parseAfter,
    )
    .option('--history <id>', 'history id of the entry in --after')
    .hook('preAction', checkWatchFlags);
  setServiceAction<Flags & WatchFlags, Words>(command, context, (service, flags, ...words) => {
    if (flags.watch === true)
      return watchList(service, describe(withRunningClock(service), flags, ...words), flags);
    const list = describe(service, flags, ...words);
    return listReport(service, list.each(listCall(service, flags)), flags, list);
  });
}

function parseAfter(text: string): number | 'head' {
  if (text === 'head') return text;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('write the index of an entry, or head.');
}

/** Why an option cannot be combined with `--watch`, by its attribute name. */
const CONFLICTS: Readonly<Record<string, string>> = {
  at: '--at shows one state of the past; to see the changes since an entry, write --watch --after INDEX',
  dataDir: '--data-dir reads a stopped node, which does not change; leave it out',
  limit: '--limit cuts a list, and a watch has all rows; narrow it with a filter instead',
  local: '--local works without a leader, and a watch does not; leave it out',
  newest: '--newest sorts a list, and a watch is in the order of its changes; leave it out',
};

function checkWatchFlags(command: Command): void {
  const isGiven = (name: string): boolean => command.getOptionValueSource(name) === 'cli';
  const { after } = command.opts<WatchFlags>();
  const conflict = Object.keys(CONFLICTS).find(isGiven) ?? '';
  const faults = [
    [isGiven('watch') && conflict !== '', `--watch cannot be used here: ${CONFLICTS[conflict]}`],
    [after !== undefined && !isGiven('watch'), '--after resumes a watch; add --watch'],
  ] as const;
  const stray = '--history names the history of an entry; add --watch --after INDEX';
  throwFirst([...faults, [hasStrayHistory(command.opts()), stray]]);
}

function hasStrayHistory({ after, history }: WatchFlags): boolean {
  return history !== undefined && typeof after !== 'number';
}

function throwFirst(faults: readonly (readonly [applies: boolean, message: string])[]): void {
  const fault = faults.find(([applies]) => applies);
  if (fault !== undefined) throw new CommandError(EXIT.usage, fault[1]);
}

/** Times such as `3 s ago` count from the moment at which a row is printed. */
function withRunningClock(service: Service): Service {
  return {
    ...service,
    get now() {
      return Date.now();
    },
  };
}

function watchList<Row>(
  service: Service,
  list: WatchableList<Row>,
  flags: WatchFlags,
): Promise<Exit> {
  const { after, history, output } = flags;
  return runUntilStopped(async (signal) => {
    // A watch outlasts outages. A read fails at once if no node runs.
    const probe = list.each({ ...service.call, limit: 1, consistency: 'local' });
    await probe[Symbol.asyncIterator]().next();
    const notes = new OutageNotes(service.screen);
    const watch = list.watch({ after, history, signal, onRetry: notes.onRetry });
    const printer = output === 'table' ? tablePrinter(service, list, flags) : jsonPrinter(service);
    try {
      for await (const change of watch) {
        notes.served();
        await printer.print(change);
      }
    } catch (error) {
      printer.end(resumePosition(watch, error));
      reportSeal(service.screen, error);
    }
  });
}

/** Returns undefined if the watch has ended with its group. */
function resumePosition({ position }: Watch<unknown>, error: unknown): LogPosition | undefined {
  const hasEnded = error instanceof QuorateError && ['sealed', 'not-found'].includes(error.code);
  return hasEnded ? undefined : position;
}

interface Printer<Row> {
  print(change: Change<Row>): Promise<void>;
  end(position: LogPosition | undefined): void;
}

function jsonPrinter<Row>({ screen }: Service): Printer<Row> {
  return { print: (change) => screen.write(`${formatJson(change)}\n`), end: () => undefined };
}

function tablePrinter<Row>(
  { screen }: Service,
  list: Table<Row>,
  { after }: WatchFlags,
): Printer<Row> {
  const table = new ChangeTable(screen, list, after === undefined);
  let isAnnounced = false;
  return {
    async print(change) {
      const lines = table.take(change);
      if (lines.length > 0) await screen.write(`${lines.join('\n')}\n`);
      if (change.kind !== 'synced' || isAnnounced) return;
      isAnnounced = true;
      screen.printStderr(startNotice(change, table.isEmpty));
    },
    end(position) {
      if (isAnnounced && position !== undefined) screen.printStderr(resumeAdvice(position));
    },
  };
}

function startNotice({ index }: LogPosition, isEmpty: boolean): string {
  return `${isEmpty ? 'No rows yet. ' : ''}Watching for changes after entry ${index}. Ctrl-C stops.`;
}

function resumeAdvice({ index, history }: LogPosition): string {
  const flags = `--after ${index}${history === undefined ? '' : ` --history ${history}`}`;
  return `To go on from here, add ${flags}`;
}
