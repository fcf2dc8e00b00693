/**
 * Formats the changes of a watched list as a table that goes on. Lines cannot be taken back, so a column only grows,
 * and the titles are repeated when one does.
 */
import { escapeControls, printedWidth } from '../../base/terminal-text.ts';
import type { Change, PutChange, RemoveChange, ResetChange } from '../../client/client.ts';
import { formatColumns } from './layout.ts';
import type { Table } from './listing.ts';
import type { Colour, Screen } from './screen.ts';

/** The number of rows that are aligned together, if no `synced` comes first. */
const PENDING_MAX = 1000;
/** Room for the index, the word `changed` and a status such as `completed`, so that most tables never grow. */
const WIDTHS_MIN = [7, 7];
const STATUS_WIDTH = 9;

const COLOURS = {
  listed: 'dim',
  added: 'green',
  changed: 'cyan',
  removed: 'red',
} as const satisfies Record<string, Colour>;

type Verb = keyof typeof COLOURS;

export class ChangeTable<Row> {
  readonly #screen: Screen;
  readonly #table: Table<Row>;
  readonly #titles: readonly string[];
  #widths: readonly number[];
  #pending: (readonly string[])[] = [];
  #hasTitles = false;
  #isListing: boolean;
  /** The keys in the list. Undefined if the watch began without rows. */
  #keys: Set<string> | undefined;

  constructor(screen: Screen, table: Table<Row>, startsWithRows: boolean) {
    this.#screen = screen;
    this.#table = table;
    this.#titles = ['ENTRY', 'CHANGE', ...table.titles].map((title) => screen.paint('dim', title));
    const widths = table.titles.map((title) => (title === 'STATUS' ? STATUS_WIDTH : title.length));
    this.#widths = [...WIDTHS_MIN, ...widths];
    this.#isListing = startsWithRows;
    this.#keys = startsWithRows ? new Set() : undefined;
  }

  /** Returns the lines that are ready after this change. */
  take(change: Change<Row>): readonly string[] {
    if (change.kind === 'reset') return this.#reset(change);
    if (change.kind === 'synced') return this.#synced();
    return this.#add(change);
  }

  #add(change: PutChange<Row> | RemoveChange): readonly string[] {
    this.#pending.push(change.kind === 'put' ? this.#put(change) : this.#remove(change));
    return this.#pending.length < PENDING_MAX ? [] : this.#flush();
  }

  #put({ key, index, row }: PutChange<Row>): readonly string[] {
    const verb = this.#isListing ? 'listed' : this.#verbOf(key);
    this.#keys?.add(key);
    return this.#cells(index, verb, this.#table.row(row));
  }

  #verbOf(key: string): Verb {
    return this.#keys?.has(key) === false ? 'added' : 'changed';
  }

  #remove({ key, index }: RemoveChange): readonly string[] {
    this.#keys?.delete(key);
    const { keyCells = () => [key] } = this.#table;
    return this.#cells(index, 'removed', keyCells(key));
  }

  #cells(index: number, verb: Verb, cells: readonly string[]): readonly string[] {
    return [String(index), this.#screen.paint(COLOURS[verb], verb), ...cells.map(escapeControls)];
  }

  #synced(): readonly string[] {
    const isEmpty = this.#isListing && this.#keys?.size === 0;
    this.#isListing = false;
    return isEmpty ? [this.#table.none] : this.#flush();
  }

  #reset({ detail }: ResetChange): readonly string[] {
    const lines = this.#flush();
    this.#keys = new Set();
    this.#isListing = true;
    this.#hasTitles = false;
    const notice = `Starting over; the rows above no longer count: ${escapeControls(detail)}`;
    return [...lines, this.#screen.paint('yellow', notice)];
  }

  #flush(): readonly string[] {
    const rows = this.#pending.splice(0);
    if (rows.length === 0) return [];
    const titles = this.#widen(rows) ? [this.#titles] : [];
    const { alignments = [] } = this.#table;
    return formatColumns([...titles, ...rows], ['right', 'left', ...alignments], this.#widths);
  }

  /** Makes room for the rows. Returns whether the titles are needed. */
  #widen(rows: readonly (readonly string[])[]): boolean {
    const before = this.#widths;
    this.#widths = before.map((width, at) =>
      Math.max(width, ...rows.map((row) => printedWidth(row[at] ?? ''))),
    );
    // Nothing follows the last column, so it can grow freely.
    const hasGrown = before.slice(0, -1).some((width, at) => width !== this.#widths[at]);
    const needsTitles = hasGrown || !this.#hasTitles;
    this.#hasTitles = true;
    return needsTitles;
  }
}
