/**
 * `quorate log export` writes entries with their outcomes for other tools, as lines of JSON or as the stored bytes (see
 * `recorded-bytes.ts`). An export to a file can be interrupted and resumed.
 */
import type { AuditEntry, AuditRecord } from '../../log/format/audit-record.ts';
import type { AuditSource } from '../../projections/history/audit-source.ts';
import { CommandError, EXIT, type Exit } from '../terminal/exit.ts';
import type { Invocation, Screen } from '../terminal/screen.ts';
import { formatCount, formatSize } from '../terminal/layout.ts';
import { type Progress, createProgress } from '../terminal/progress.ts';
import { withLog, type LogOptions } from './sources/open-log.ts';
import { formatEntryLine } from './entry-line.ts';
import {
  ExportFile,
  type ExportFormat,
  hashFrame,
  type Manifest,
  readManifest,
} from './export-file.ts';
import { formatDamage } from './findings.ts';
import { encodeRecord } from './sources/recorded-bytes.ts';
import { assertTimeOrder, type SearchFlags } from './search-options.ts';
import { narrowByTime, selectEntries } from './selection.ts';
import type { LogSource } from './sources/source.ts';

export interface ExportOptions extends LogOptions, SearchFlags {
  readonly from: number;
  readonly to: number;
  readonly format: ExportFormat;
  /** The output file. Default: stdout. */
  readonly out?: string;
  readonly resume: boolean;
}

const ENCODINGS: Readonly<Record<ExportFormat, (seen: AuditEntry) => Uint8Array>> = {
  ndjson: (seen) => Buffer.from(`${formatEntryLine(seen)}\n`),
  raw: encodeRecord,
};

/** Number of entries per write. */
const PART_ENTRIES = 1_000;

export async function logExport(invocation: Invocation, given: ExportOptions): Promise<Exit> {
  assertTimeOrder(given);
  const { out } = given;
  return withLog(invocation, given, async (source) => {
    const options = { ...given, ...(await narrowByTime(source.evidence, given)) };
    return out === undefined
      ? toOutput(invocation.screen, source, options)
      : toFile(invocation.screen, source, { ...options, out });
  });
}

/** Returns the options that select by content, as they are written. A time only narrows the range. */
function filterText({ fact, subject, actor }: SearchFlags): string | undefined {
  const given = Object.entries({ fact, subject, actor }).filter(([, value]) => value !== undefined);
  return given.map(([name, value]) => `--${name} ${String(value)}`).join(' ') || undefined;
}

async function toOutput(screen: Screen, source: LogSource, options: ExportOptions): Promise<Exit> {
  if (options.resume)
    throw new CommandError(
      EXIT.usage,
      'only an export to a file can be resumed; name it with --out',
    );
  const encode = ENCODINGS[options.format];
  const run = new ExportReader(screen, source, options);
  for await (const part of run.parts(options.from))
    await screen.write(Buffer.concat(part.map(encode)));
  return run.exit;
}

type ToFile = ExportOptions & { readonly out: string };

async function toFile(screen: Screen, source: LogSource, options: ToFile): Promise<Exit> {
  const file = options.resume
    ? await resumeExport(source, options)
    : await createExport(source, options);
  const encode = ENCODINGS[options.format];
  const run = new ExportReader(screen, source, options);
  try {
    for await (const part of run.parts(file.manifest.last + 1))
      await file.append(Buffer.concat(part.map(encode)), part.at(-1) as AuditEntry);
    await file.finish();
  } finally {
    await file.close();
  }
  const { last, bytes } = file.manifest;
  screen.printStderr(
    `${formatCount(run.entries, 'entry')} written; ${options.out} has all up to ${last}, ${formatSize(bytes)}`,
  );
  return run.exit;
}

function createExport({ evidence }: LogSource, options: ToFile): Promise<ExportFile> {
  const { out, format, from } = options;
  const first = Math.max(from, evidence.first);
  const nothing = { last: first - 1, last_frame: '', bytes: 0, complete: false };
  return ExportFile.create(out, {
    group: evidence.group.id,
    format,
    from: first,
    filter: filterText(options),
    ...nothing,
  });
}

async function resumeExport(source: LogSource, options: ToFile): Promise<ExportFile> {
  const { out, format } = options;
  const manifest = await readManifest(out);
  if (manifest.format !== format)
    throw new CommandError(
      EXIT.usage,
      `${out} is in the format ${manifest.format}; add --format ${manifest.format}`,
    );
  if (manifest.filter !== filterText(options))
    throw new CommandError(
      EXIT.usage,
      `${out} was exported with ${manifest.filter ?? 'no filter'}; resume it in the same way, or name another file`,
    );
  await assertSameLog(source, manifest, out);
  return ExportFile.resume(out, manifest);
}

/** Checks that this log contains the last exported entry. Otherwise the file would mix two histories. */
async function assertSameLog(
  { evidence }: LogSource,
  manifest: Manifest,
  out: string,
): Promise<void> {
  const { bytes, last, last_frame } = manifest;
  if (bytes === 0 || (await frameSumAt(evidence, last)) === last_frame) return;
  throw new CommandError(
    EXIT.finding,
    `${out} ends with an entry ${last} that this log does not have, so it belongs to another log`,
  );
}

async function frameSumAt(evidence: AuditSource, index: number): Promise<string | undefined> {
  const only = { from: index, to: index, type: '*', limit: 1 };
  for await (const seen of selectEntries(evidence, only))
    if (seen.kind === 'entry') return hashFrame(seen.frame);
  return undefined;
}

/** Reads the exported range in batches, counts the entries, and reports damaged ones. */
class ExportReader {
  entries = 0;
  #damaged = 0;
  readonly #screen: Screen;
  readonly #source: LogSource;
  readonly #options: ExportOptions;

  constructor(screen: Screen, source: LogSource, options: ExportOptions) {
    this.#screen = screen;
    this.#source = source;
    this.#options = options;
  }

  get exit(): Exit {
    return this.#damaged === 0 ? EXIT.fine : EXIT.corrupt;
  }

  /** Yields non-empty batches of intact entries, starting at index `from`. */
  async *parts(from: number): AsyncGenerator<readonly AuditEntry[]> {
    const to = Math.min(this.#options.to, this.#source.evidence.last);
    const course = createProgress(this.#screen, { what: 'exporting', from: from - 1, to });
    let part: AuditEntry[] = [];
    for await (const seen of selectEntries(this.#source.evidence, {
      ...this.#options,
      from,
      to,
      type: '*',
      limit: Infinity,
    })) {
      part.push(...this.#intact(seen));
      if (part.length < PART_ENTRIES) continue;
      yield this.#counted(part, course);
      part = [];
    }
    if (part.length > 0) yield this.#counted(part, course);
    course.end();
  }

  #intact(seen: AuditRecord): readonly AuditEntry[] {
    if (seen.kind === 'entry') return [seen];
    this.#damaged += 1;
    this.#screen.printStderr(formatDamage(seen));
    return [];
  }

  #counted(part: readonly AuditEntry[], course: Progress): readonly AuditEntry[] {
    this.entries += part.length;
    course.at((part.at(-1) as AuditEntry).index);
    return part;
  }
}
