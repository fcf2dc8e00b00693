/**
 * Turns the text of a file into valid items.
 *
 * A row without an id gets one that is derived from its content, from `--key`, and from the number of identical rows
 * before it. A repeated command therefore finds its items again, without a record on this machine, and also after rows
 * were added, removed or sorted.
 */
import { createHash } from 'node:crypto';
import { setImmediate as turn } from 'node:timers/promises';
import { findLossyInput } from '../../../api/validation/lossy-input.ts';
import { parse } from '../../../api/validation/parse.ts';
import { formatNumber } from '../../../base/format.ts';
import { isContainer } from '../../../base/json.ts';
import type { NewWork } from '../../../client/client.ts';
import { WORK_ITEM, type WorkItem } from '../../../projections/work-queue/items/work-item.ts';
import type { JsonObject } from '../../terminal/arguments.ts';
import { CommandError, EXIT } from '../../terminal/exit.ts';
import { escapeControls } from '../../../base/terminal-text.ts';
import { DEPTH_MAX } from './columns.ts';
import { readCsvRows } from './csv-rows.ts';
import { type Faults, quote } from './faults.ts';
import { isJson, readJsonRows } from './json-rows.ts';
import type { DecimalMark } from './numbers.ts';
import { isObject, merge, type Row } from './rows.ts';

/** As many as may wait in all queues. */
const ROWS_MAX = 1_000_000;
/** A command holds 1 MiB, which includes the defaults of the item. */
const ITEM_KIB_MAX = 1020;
const ROWS_PER_TURN = 1000;

export interface FileItem {
  readonly line: number;
  readonly work_id: string;
  /** Whether the file gave the id. */
  readonly isNamed: boolean;
  /** What is sent. Omitted fields get the defaults of the node. */
  readonly item: NewWork;
  readonly bytes: number;
}

export interface Reading {
  /** The fields that the options give to every row. */
  readonly defaults: JsonObject;
  readonly key?: string | undefined;
  readonly decimal?: DecimalMark | undefined;
  readonly onProgress: (rows: number) => void;
}

export interface FileItems {
  readonly items: readonly FileItem[];
  /** The ids that the file gives, with their lines. Rows with faults count, too. */
  readonly lines: ReadonlyMap<string, number>;
}

export async function readItems(
  text: string,
  reading: Reading,
  faults: Faults,
): Promise<FileItems> {
  checkDefaults(reading.defaults);
  const collector = new ItemCollector(reading, faults);
  let count = 0;
  for (const row of rowsOf(text, reading, faults)) {
    collector.add(row);
    if (++count % ROWS_PER_TURN === 0) await turn(reading.onProgress(count));
    if (count > ROWS_MAX)
      faults.fail(row.line, `a file holds ${formatNumber(ROWS_MAX)} items; split it here`);
  }
  requireRows(count, faults);
  return collector;
}

function rowsOf(text: string, { decimal }: Reading, faults: Faults): Iterable<Row> {
  if (text.trim() === '') return [];
  return isJson(text) ? readJsonRows(text, faults) : readCsvRows(text, decimal, faults);
}

/** An empty input usually comes from a command that failed, so it must not pass for success. */
function requireRows(count: number, faults: Faults): void {
  if (count + faults.count === 0) faults.fail(1, 'there are no items; write one in each row');
}

/** A wrong option is one fault, not one in each row. */
function checkDefaults(defaults: JsonObject): void {
  const [error] = errorsOf({ work_id: 'any', ...defaults });
  if (error !== undefined)
    throw new CommandError(EXIT.usage, `in the options, ${escapeControls(error)}`);
}

/** Validates an item as a node would. */
function errorsOf(item: JsonObject): readonly string[] {
  const locate = (path: readonly PropertyKey[]): string => path.map(String).join('.');
  const read = parse(WORK_ITEM, item, locate);
  const errors = read.kind === 'faults' ? read.faults : findLossyInput(WORK_ITEM, item, { locate });
  return errors.map(
    ({ pointer, value, detail }) =>
      `${pointer}${value === undefined ? '' : ` is ${quote(value)}`}: ${detail}`,
  );
}

/** Returns the item with the defaults that a node gives it. */
export function withDefaults({ item }: FileItem): WorkItem {
  return WORK_ITEM.parse(item);
}

class ItemCollector implements FileItems {
  readonly items: FileItem[] = [];
  readonly lines = new Map<string, number>();
  readonly #keyLines = new Map<string, number>();
  /** The number of rows with each digest. */
  readonly #repeats = new Map<string, number>();
  readonly #reading: Reading;
  readonly #faults: Faults;

  constructor(reading: Reading, faults: Faults) {
    this.#reading = reading;
    this.#faults = faults;
  }

  add({ line, fields: own, isFaulty }: Row): void {
    const fields = merge(this.#reading.defaults, own);
    const isNamed = 'work_id' in fields;
    const item = isNamed ? fields : { work_id: this.#deriveId(fields), ...fields };
    const bytes = Buffer.byteLength(JSON.stringify(item));
    const errors = [
      ...errorsOf(item),
      ...sizeErrorsOf(item, bytes),
      ...claim(this.lines, 'the id', own['work_id'], line),
      ...claim(this.#keyLines, 'the unique key', fields['unique_key'], line),
    ];
    for (const error of errors) this.#faults.add(line, error);
    if (errors.length + Number(isFaulty) > 0) return;
    this.items.push({ line, work_id: String(item['work_id']), isNamed, item, bytes });
  }

  /** Stored items have these ids, so a change of the derivation would add the items of old files again. */
  #deriveId(fields: JsonObject): string {
    const content = canonical([this.#reading.key ?? '', fields]);
    const digest = createHash('sha256').update(content).digest('hex').slice(0, 20);
    const repeats = (this.#repeats.get(digest) ?? 0) + 1;
    this.#repeats.set(digest, repeats);
    return repeats === 1 ? digest : `${digest}-${repeats}`;
  }
}

/** Records the line of a value that only one row may have, or returns the error. */
function claim(lines: Map<string, number>, what: string, value: unknown, line: number): string[] {
  if (typeof value !== 'string') return [];
  const first = lines.get(value);
  if (first !== undefined)
    return [`line ${first} also has ${what} ${quote(value)}; change or remove one of the rows`];
  lines.set(value, line);
  return [];
}

function sizeErrorsOf(item: JsonObject, bytes: number): readonly string[] {
  if (bytes > ITEM_KIB_MAX * 1024)
    return [`the item has more than ${ITEM_KIB_MAX} KiB; put the path of the data into its config`];
  return isDeeperThan(item, DEPTH_MAX + 1)
    ? [`config has more than ${DEPTH_MAX} levels; flatten it`]
    : [];
}

function isDeeperThan(value: unknown, levels: number): boolean {
  if (!isContainer(value)) return false;
  return levels === 0 || Object.values(value).some((inner) => isDeeperThan(inner, levels - 1));
}

/** Returns JSON that does not depend on the order of members. */
export function canonical(value: unknown): string {
  return JSON.stringify(value, (_, inner: unknown) =>
    isObject(inner)
      ? Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1)))
      : inner,
  );
}
