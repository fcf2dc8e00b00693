/** `quorate log dump` prints decoded entries with their outcomes, in log order. */
import { parseList } from '../../base/quantities.ts';
import type { AuditEntry } from '../../log/format/audit-record.ts';
import type { Service } from '../terminal/connection.ts';
import { EXIT, type Exit } from '../terminal/exit.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import type { Format } from '../terminal/report.ts';
import { formatJson } from '../../base/terminal-text.ts';
import { withRecords, type LogOptions } from './sources/open-log.ts';
import { type PrintedEntry, toPrintedEntry } from './entry-line.ts';
import { formatRow } from './entry-table.ts';
import { formatDamage } from './findings.ts';
import { assertTimeOrder, entryFilterOf, isSearch, type SearchFlags } from './search-options.ts';
import { SearchProgress, trimmedNotice } from './search-progress.ts';
import { narrowByTime, type Selection, selectEntries, timeFrom } from './selection.ts';
import type { LogSource, Records } from './sources/source.ts';

export interface DumpOptions extends LogOptions, Selection, SearchFlags {
  /** If true, prints the stored frames in hexadecimal instead of decoding them. */
  readonly raw: boolean;
  readonly output: Format;
}

export async function logDump(invocation: Invocation, options: DumpOptions): Promise<Exit> {
  assertTimeOrder(options);
  return withRecords(invocation, options, (source) =>
    new Dump(invocation.screen, options, source).run(),
  );
}

/** The maximum number of entries that a node returns at once. */
const PAGE_ENTRIES = 1000;

class Dump {
  readonly #screen: Screen;
  readonly #options: DumpOptions;
  readonly #source: LogSource<Records>;
  readonly #rows: RowJoiner;
  readonly #progress: SearchProgress;
  #damaged = 0;

  constructor(screen: Screen, options: DumpOptions, source: LogSource<Records>) {
    this.#screen = screen;
    this.#options = options;
    this.#source = source;
    this.#rows = new RowJoiner(options.output);
    this.#progress = new SearchProgress(screen, Math.min(options.to, source.evidence.last));
  }

  async run(): Promise<Exit> {
    try {
      await this.#print();
    } finally {
      this.#progress.clear();
    }
    await this.#screen.write(this.#rows.end());
    if (isSearch(this.#options)) await this.#explain();
    return this.#damaged === 0 ? EXIT.fine : EXIT.corrupt;
  }

  #print(): Promise<void> {
    const { service } = this.#source;
    const asksNode = isSearch(this.#options) && !this.#options.raw;
    return asksNode && service !== undefined ? this.#searchNode(service) : this.#scan();
  }

  async #scan(): Promise<void> {
    const { evidence } = this.#source;
    const selection = { ...this.#options, ...(await narrowByTime(evidence, this.#options)) };
    for await (const seen of selectEntries(evidence, selection, (index) =>
      this.#progress.at(index),
    )) {
      this.#progress.clear();
      if (seen.kind === 'entry') await this.#write(this.#formatStored(seen));
      else this.#screen.printStderr(formatDamage(seen));
      this.#damaged += Number(seen.kind === 'damage');
    }
  }

  async #searchNode({ client, call }: Service): Promise<void> {
    const { to, type, limit, group, until } = this.#options;
    const search = {
      ...entryFilterOf(this.#options),
      until,
      group,
      types: parseList(type),
      after: this.#cursor,
      limit: Math.max(1, Math.min(limit, PAGE_ENTRIES)),
    };
    for await (const { items, covered } of client.log.searchPages(search, call)) {
      await this.#writeAll(items.filter(({ index }) => index <= to));
      if (covered >= to || this.#rows.count >= limit) return;
      this.#progress.at(covered);
    }
  }

  /** The cursor for `--from`. With 0, a node starts at its oldest entry. */
  get #cursor(): number {
    const { from } = this.#options;
    return from > this.#source.evidence.first ? from - 1 : 0;
  }

  async #writeAll(entries: readonly PrintedEntry[]): Promise<void> {
    for (const entry of entries.slice(0, this.#options.limit - this.#rows.count)) {
      this.#progress.clear();
      await this.#write(this.#format(entry));
    }
  }

  #write(row: string): Promise<void> {
    return this.#screen.write(this.#rows.next(row));
  }

  #formatStored(seen: AuditEntry): string {
    if (!this.#options.raw) return this.#format(toPrintedEntry(seen));
    const [index, frame] = [seen.index, seen.frame.toString('hex')];
    return this.#options.output === 'table'
      ? `${index}  ${frame}`
      : JSON.stringify({ index, frame });
  }

  #format(entry: PrintedEntry): string {
    const { output, subject, fact } = this.#options;
    return output === 'table'
      ? formatRow(entry, { screen: this.#screen, subject, fact, hasTerm: true })
      : formatJson(entry);
  }

  /** Tells a person that a search found nothing, and what it could not read. */
  async #explain(): Promise<void> {
    if (this.#options.output !== 'table') return;
    if (this.#rows.count === 0) this.#screen.printStderr('No entry matches.');
    const { first } = this.#source.evidence;
    if (await this.#reachesTrimmed()) this.#screen.printStderr(trimmedNotice(first));
  }

  async #reachesTrimmed(): Promise<boolean> {
    const { evidence } = this.#source;
    const { from, since = 0 } = this.#options;
    return (
      evidence.first > Math.max(1, from) && since <= (await timeFrom(evidence, evidence.first))
    );
  }
}

/** Joins rows into one JSON array for the format `json`, and into lines for other formats. */
class RowJoiner {
  readonly #isArray: boolean;
  count = 0;

  constructor(format: Format) {
    this.#isArray = format === 'json';
  }

  next(row: string): string {
    this.count += 1;
    if (!this.#isArray) return `${row}\n`;
    return `${this.count === 1 ? '[' : ','}\n${row}`;
  }

  end(): string {
    if (!this.#isArray) return '';
    return this.count === 0 ? '[]\n' : '\n]\n';
  }
}
