/** `quorate log dump` prints decoded entries with their outcomes, in log order. */
import { decodeEntry, packr } from '../../log/format/command.ts';
import type { AuditEntry } from '../../log/format/audit-record.ts';
import type { Outcome } from '../../projections/machine/outcome.ts';
import { EXIT, type Exit } from '../terminal/exit.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import { truncateToWidth, escapeControls } from '../terminal/text.ts';
import type { Format } from '../terminal/report.ts';
import { withLog, type LogOptions } from './open-log.ts';
import { formatEntryLine } from './entry-line.ts';
import { formatDamage } from './findings.ts';
import { type Selection, selectEntries } from './selection.ts';

export interface DumpOptions extends LogOptions, Selection {
  /** If true, prints the stored frames in hexadecimal instead of decoding them. */
  readonly raw: boolean;
  readonly output: Format;
}

export function logDump(invocation: Invocation, options: DumpOptions): Promise<Exit> {
  const { screen } = invocation;
  const row = (options.raw ? RAW : DECODED)[options.output];
  return withLog(invocation, options, async ({ evidence }) => {
    const parts = new RowJoiner(options.output);
    let damaged = 0;
    for await (const seen of selectEntries(evidence, options)) {
      if (seen.kind === 'entry') await screen.write(parts.next(row(seen, screen)));
      else screen.printStderr(formatDamage(seen));
      damaged += Number(seen.kind === 'damage');
    }
    await screen.write(parts.end());
    return damaged === 0 ? EXIT.fine : EXIT.corrupt;
  });
}

/** Joins rows into one JSON array for the format `json`, and into lines for other formats. */
class RowJoiner {
  readonly #isArray: boolean;
  #count = 0;

  constructor(format: Format) {
    this.#isArray = format === 'json';
  }

  next(row: string): string {
    this.#count += 1;
    if (!this.#isArray) return `${row}\n`;
    return `${this.#count === 1 ? '[' : ','}\n${row}`;
  }

  end(): string {
    if (!this.#isArray) return '';
    return this.#count === 0 ? '[]\n' : '\n]\n';
  }
}

type Row = (seen: AuditEntry, screen: Screen) => string;

function hexRow({ index, frame }: AuditEntry): string {
  return `${index}  ${frame.toString('hex')}`;
}

function hexJson({ index, frame }: AuditEntry): string {
  return JSON.stringify({ index, frame: frame.toString('hex') });
}

/** Formats a table row. Columns have fixed widths, because rows are printed as they are read. */
function tableRow({ frame, outcome }: AuditEntry, screen: Screen): string {
  const { index, term, at, type, data } = decodeEntry(frame);
  const place = `${String(index).padStart(9)}  ${String(term).padStart(4)}`;
  const time = screen.paint('dim', new Date(at).toISOString());
  const line = `${place}  ${time}  ${type.padEnd(22)}  ${outcomeWord(screen, outcome)}  `;
  const used = 9 + 2 + 4 + 2 + 24 + 2 + 24 + 10 + 2;
  return `${line}${truncateToWidth(escapeControls(JSON.stringify(data)), Math.max(20, screen.width - used))}`;
}

const COLOURS = { applied: 'green', refused: 'yellow', replayed: 'cyan', skipped: 'dim' } as const;

function outcomeWord(screen: Screen, bytes: Uint8Array | undefined): string {
  if (bytes === undefined) return screen.paint('dim', 'not known '.padEnd(10));
  const outcome = packr.unpack(bytes) as Outcome;
  const word = outcome.kind === 'refused' ? outcome.code : outcome.kind;
  return screen.paint(COLOURS[outcome.kind], truncateToWidth(word, 20).padEnd(10));
}

const DECODED: Readonly<Record<Format, Row>> = {
  table: tableRow,
  json: formatEntryLine,
  ndjson: formatEntryLine,
};
const RAW: Readonly<Record<Format, Row>> = { table: hexRow, json: hexJson, ndjson: hexJson };
