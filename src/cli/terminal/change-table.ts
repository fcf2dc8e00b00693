/**
 * Formats the changes of a watched list as a table that goes on. The titles are printed once, with the first row.
 * Lines cannot be taken back, so columns begin with room to spare, and only grow.
 */
import { escapeControls, printedWidth } from '../../base/terminal-text.ts';
import type { Change, PutChange, RemoveChange, ResetChange } from '../../client/client.ts';
import { formatColumns } from './layout.ts';
import type { Table } from './listing.ts';
import type { Colour, Screen } from './screen.ts';

/** The number of rows that are aligned together, if no `synced` comes first. */
const PENDING_MAX = 1000;
/** The first width of the columns whose cells are often short or empty in a new row. */
const WIDTHS_MIN: Readonly<Record<string, number>> = {
  ENTRY: 7,
  CHANGE: 7,
  STATUS: 10,
  STATE: 7,
  NODE: 14,
  LOCK: 14,
  OWNER: 14,
  LEADER: 14,
  MANAGER: 14,
  SINCE: 14,
  ASSIGNED: 14,
};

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
    this.#table = withoutUnlogged(table);
    const titles = ['ENTRY', 'CHANGE', ...this.#table.titles];
    this.#titles = titles.map((title) => screen.paint('dim', title));
    this.#widths = titles.map((title) => Math.max(WIDTHS_MIN[title] ?? 0, title.length));
    this.#isListing = startsWithRows;
    this.#keys = startsWithRows ? new Set() : undefined;
  }

  /** Whether the list is known to have no rows. */
  get isEmpty(): boolean {
    return this.#keys?.size === 0;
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
    this.#isListing = false;
    return this.#flush();
  }

  #reset({ detail }: ResetChange): readonly string[] {
    const lines = this.#flush();
    this.#keys = new Set();
    this.#isListing = true;
    this.#hasTitles = false;
    const notice = `Starting over with all rows: ${escapeControls(detail)}`;
    return [...lines, this.#screen.paint('yellow', notice)];
  }

  #flush(): readonly string[] {
    const rows = this.#pending.splice(0);
    if (rows.length === 0) return [];
    const titles = this.#hasTitles ? [] : [this.#titles];
    this.#hasTitles = true;
    this.#widths = this.#widths.map((width, at) =>
      Math.max(width, ...rows.map((row) => printedWidth(row[at] ?? ''))),
    );
    const { alignments = [] } = this.#table;
    return formatColumns([...titles, ...rows], ['right', 'left', ...alignments], this.#widths);
  }
}

function withoutUnlogged<Row>(table: Table<Row>): Table<Row> {
  const { titles, row, alignments = [], unlogged = [] } = table;
  const isShown = (_: unknown, at: number): boolean => !unlogged.includes(titles[at] ?? '');
  return {
    ...table,
    titles: titles.filter(isShown),
    alignments: alignments.filter(isShown),
    row: (item) => row(item).filter(isShown),
  };
}
