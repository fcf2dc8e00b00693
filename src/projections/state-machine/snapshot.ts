/**
 * Encodes and decodes the content of a snapshot file, which holds the state of a state machine.
 *
 * ```
 *  [4 length][MessagePack manifest] ([4 length][MessagePack rows])… [4 length][MessagePack roots]
 *
 *  manifest  { version, group, incarnation, position, chain, configuration, tables: [{name, columns, rows}] }
 *  rows      [position of the table in the manifest, [row, …]], each row being its columns in declared order
 *  roots     { digest, roots: {projection: hex} }
 * ```
 *
 * Rows are sorted by key (UTF-16 code units), so equal states encode to equal bytes. The root of a projection is the
 * RFC 6962 Merkle root over its rows. Each leaf is MessagePack [table, …columns], and tables appear in declaration
 * order.
 *
 * Only the tables and columns of the rules version in force are written and hashed, because nodes of the previous
 * release read these snapshots and compare these roots until an upgrade is finished. Missing columns are filled in when
 * a row is read.
 *
 * A cut captures references to the immutable rows at one index. Sorting and encoding then proceed in slices while the
 * state machine applies later entries.
 */
import { packr } from '../../log/format/command.ts';
import type { Members } from '../../log/format/members.ts';
import { MerkleRoot } from '../../log/proofs/merkle.ts';
import { assert } from '../../base/assert.ts';
import { type StoredRow, unpackRow } from '../tables/row-store.ts';
import { type StateMachine, type Position, UpgradeRequiredError } from './state-machine.ts';
import type { ChainState } from './outcome-chain.ts';
import type { Projection } from './projection.ts';
import { RULES, type RulesRow } from './rules.ts';
import { type Keyed, sortInSlices } from '../tables/slice-sort.ts';
import type { Table, TableDefinition } from '../tables/table.ts';

export const SNAPSHOT_VERSION = 1;
/** Maximum number of rows encoded between two yields. A slice takes well under 2 ms on a slow core. */
const ROWS_PER_SLICE = 256;
/** A slice also ends at this many bytes, because rows may be large. */
const BYTES_PER_SLICE = 256 * 1024;

export interface SnapshotIdentity {
  readonly group: string;
  readonly incarnation: number;
  readonly configuration: Members;
}

interface ManifestTable {
  readonly name: string;
  readonly columns: readonly string[];
  readonly rows: number;
}

export interface SnapshotManifest extends SnapshotIdentity {
  readonly version: number;
  readonly position: Position;
  readonly chain: ChainState;
  readonly tables: readonly ManifestTable[];
}

export interface SnapshotRoots {
  readonly digest: string;
  readonly roots: Readonly<Record<string, string>>;
}

interface CutTable {
  readonly definition: TableDefinition<unknown>;
  readonly keys: readonly string[];
  readonly kept: readonly StoredRow<unknown>[];
}

/** The state at one index, as references to its immutable rows. */
export interface SnapshotCut {
  readonly position: Position;
  readonly chain: ChainState;
  readonly digest: string;
  readonly projections: readonly Projection[];
  readonly tables: readonly CutTable[];
}

export function cutSnapshot(machine: StateMachine): SnapshotCut {
  const tables = machine
    .allTables()
    .map((table) => ({ definition: table.definition, ...table.all() }));
  const { position, projections } = machine;
  const [chain, digest] = [machine.chainState(), machine.digest()];
  return { position, chain, digest, projections, tables };
}

function encodeMessage(value: unknown): Buffer {
  return prefixLength([packr.pack(value)]);
}

function prefixLength(parts: readonly Uint8Array[]): Buffer {
  const length = Buffer.allocUnsafe(4);
  length.writeUInt32BE(
    parts.reduce((sum, part) => sum + part.length, 0),
    0,
  );
  return Buffer.concat([length, ...parts]);
}

function rowValues(
  { definition, columns }: TableInForce,
  { key, item }: Keyed<StoredRow<unknown>>,
): unknown[] {
  const row = unpackRow(definition.packing, key, item) as Readonly<Record<string, unknown>>;
  return columns.map((column) => row[column]);
}

/**
 * Yields the bytes of a snapshot in small slices, so that the caller can run other work between them. Returns the
 * roots.
 */
export function* encodeSnapshot(
  cut: SnapshotCut,
  identity: SnapshotIdentity,
): Generator<Buffer, SnapshotRoots> {
  const { position, chain } = cut;
  const inForce = tablesInForce(cut);
  const tables = inForce.map(({ definition: { name }, columns, keys }) => ({
    name,
    columns,
    rows: keys.length,
  }));
  const manifest: SnapshotManifest = {
    version: SNAPSHOT_VERSION,
    ...identity,
    position,
    chain,
    tables,
  };
  yield encodeMessage(manifest);
  const known = cut.projections.filter((projection) => hasRoot(projection, inForce));
  const roots = new Map(known.map(({ name }) => [name, new MerkleRoot()]));
  for (const [place, table] of inForce.entries())
    yield* encodeTable(place, table, roots.get(ownerOf(cut.projections, table)) as MerkleRoot);
  const sealed = {
    digest: cut.digest,
    roots: Object.fromEntries(
      [...roots].map(([name, root]) => [name, root.root().toString('hex')]),
    ),
  };
  yield encodeMessage(sealed);
  return sealed;
}

/** A table restricted to the columns of the rules version in force. */
interface TableInForce extends CutTable {
  readonly columns: readonly string[];
}

function tablesInForce({ tables }: SnapshotCut): readonly TableInForce[] {
  const rules = rulesIn(tables);
  return tables
    .filter(({ definition }) => (definition.since ?? 1) <= rules)
    .map((table) => ({ ...table, columns: columnsInForce(table.definition, rules) }));
}

/** Returns the rules version stored in the cut, which may predate a later version change. */
function rulesIn(tables: readonly CutTable[]): number {
  const rows = tables
    .filter(({ definition }) => definition.name === RULES.name)
    .flatMap(({ kept }) => kept);
  // The table has one row, or none until a version is raised.
  return Math.max(1, ...rows.map((row) => (row as RulesRow).version));
}

function columnsInForce(
  { columns, later = {} }: TableDefinition<unknown>,
  rules: number,
): readonly string[] {
  return (columns as readonly string[]).filter((column) => (later[column]?.since ?? 1) <= rules);
}

/**
 * Reports whether a projection has a root. It has a root once any of its tables is in force, and always if it has no
 * tables.
 */
function hasRoot({ tables }: Projection, inForce: readonly TableInForce[]): boolean {
  return tables.length === 0 || inForce.some(({ definition }) => tables.includes(definition));
}

function ownerOf(projections: readonly Projection[], { definition }: CutTable): string {
  const owner = projections.find(({ tables }) => tables.includes(definition));
  assert(owner !== undefined, 'every table belongs to a projection');
  return owner.name;
}

const EMPTY = Buffer.alloc(0);

function* encodeTable(
  place: number,
  table: TableInForce,
  root: MerkleRoot,
): Generator<Buffer, void> {
  const { definition, columns, keys, kept } = table;
  const { name } = definition;
  const rowHead = arrayHeader(columns.length);
  const leafHead = Buffer.concat([arrayHeader(columns.length + 1), packr.pack(name)]);
  const sorting = sortInSlices(keys, kept);
  let step = sorting.next();
  for (; step.done !== true; step = sorting.next()) yield EMPTY;
  for (const rows of slices(table, step.value)) {
    // A leaf is the table name followed by the columns, so it reuses the bytes of the row with a different array
    // header.
    for (const row of rows) root.add(leafHead, row.subarray(rowHead.length));
    yield prefixLength([
      packr.pack([place, null]).subarray(0, -1),
      arrayHeader(rows.length),
      ...rows,
    ]);
  }
}

/** Returns the MessagePack header of an array with `items` elements. */
function arrayHeader(items: number): Buffer {
  const bytes = packr.pack(Array.from({ length: items }, () => null));
  return bytes.subarray(0, bytes.length - items);
}

/** Yields the encoded rows in batches, one batch per message. */
function* slices(
  table: TableInForce,
  sorted: Iterator<Keyed<StoredRow<unknown>>, void>,
): Generator<readonly Buffer[], void> {
  let slice = new Slice();
  for (let next = sorted.next(); next.done !== true; next = sorted.next()) {
    if (slice.isFull) {
      yield slice.rows;
      slice = new Slice();
    }
    slice.add(packr.pack(rowValues(table, next.value)));
  }
  if (slice.rows.length > 0) yield slice.rows;
}

class Slice {
  readonly rows: Buffer[] = [];
  #bytes = 0;

  get isFull(): boolean {
    return this.rows.length === ROWS_PER_SLICE || this.#bytes >= BYTES_PER_SLICE;
  }

  add(row: Buffer): void {
    this.rows.push(row);
    this.#bytes += row.length;
  }
}

/** Splits a byte stream into length-prefixed messages, regardless of chunk boundaries. */
class MessageSplitter {
  #held: Buffer = EMPTY;

  /** Appends a chunk and yields the messages that it completes. */
  *push(piece: Uint8Array): Generator<unknown> {
    this.#held = Buffer.concat([this.#held, piece]);
    for (let end = this.#end(); end <= this.#held.length; end = this.#end()) {
      const message = this.#held.subarray(4, end);
      this.#held = this.#held.subarray(end);
      yield packr.unpack(message);
    }
  }

  /** Returns the end offset of the first message, or infinity if its length prefix is incomplete. */
  #end(): number {
    const { length } = this.#held;
    return length < 4 ? Number.POSITIVE_INFINITY : 4 + this.#held.readUInt32BE(0);
  }
}

/**
 * Reads the manifest at the start of a snapshot's content.
 * @param readAt reads a byte range of the content
 */
export async function readManifest(
  readAt: (offset: number, length: number) => Promise<Buffer>,
): Promise<SnapshotManifest> {
  const length = (await readAt(0, 4)).readUInt32BE(0);
  return checkManifest(packr.unpack(await readAt(4, length)));
}

/** Thrown if a snapshot has a newer version, or if its content is invalid or does not match its name. */
export class SnapshotUnusable extends Error {
  override readonly name = 'SnapshotUnusable';
}

/**
 * Loads the rows and the position of a snapshot into an empty state machine.
 * @throws SnapshotUnusable, UpgradeRequiredError, or any error of the source. The state machine must then be discarded.
 */
export async function restoreSnapshot(
  machine: StateMachine,
  source: AsyncIterable<Uint8Array>,
): Promise<{ readonly manifest: SnapshotManifest; readonly sealed: SnapshotRoots }> {
  const restoring = new SnapshotRestorer(machine);
  for await (const piece of source) restoring.feed(piece);
  return restoring.finish();
}

type RowsMessage = readonly [place: number, rows: readonly (readonly unknown[])[]];

/** Consumes the messages of a snapshot in order: manifest, rows, roots. */
export class SnapshotRestorer {
  readonly #machine: StateMachine;
  readonly #messages = new MessageSplitter();
  #manifest: SnapshotManifest | undefined;
  #sealed: SnapshotRoots | undefined;
  #failure: Error | undefined;

  constructor(machine: StateMachine) {
    this.#machine = machine;
  }

  /**
   * Consumes a chunk. A failure is deferred to `finish`, so that the source is read to its end and can report its own
   * damage first.
   */
  feed(piece: Uint8Array): void {
    if (this.#failure !== undefined) return;
    try {
      for (const message of this.#messages.push(piece)) this.#take(message);
    } catch (error) {
      this.#failure = error as Error;
    }
  }

  finish(): { readonly manifest: SnapshotManifest; readonly sealed: SnapshotRoots } {
    if (this.#failure !== undefined) throw toUnusableError(this.#failure);
    const [manifest, sealed] = [this.#manifest, this.#sealed];
    if (manifest === undefined || sealed === undefined)
      throw new SnapshotUnusable('the snapshot ends before its roots');
    this.#machine.resume(manifest.position, manifest.chain);
    return { manifest, sealed };
  }

  #take(message: unknown): void {
    if (this.#manifest === undefined) this.#manifest = checkManifest(message);
    else if (Array.isArray(message))
      this.#takeRows(this.#manifest, message as unknown as RowsMessage);
    else this.#sealed = this.#complete(this.#manifest, message as SnapshotRoots);
  }

  #takeRows(manifest: SnapshotManifest, [place, rows]: RowsMessage): void {
    const { name, columns } = manifest.tables[place] as ManifestTable;
    const table = this.#tableNamed(name);
    const blank: Record<string, unknown> = {
      ...Object.fromEntries(columns.map((column) => [column, null])),
      ...missingColumnDefaults(table.definition, columns),
    };
    const { key, compact = (row: unknown) => row } = table.definition;
    for (const values of rows) {
      const row = { ...blank };
      columns.forEach((column, at) => (row[column] = values[at]));
      table.restore(key(row), compact(row));
    }
    // The rules table comes first, so data from a newer build is detected here and is not mistaken for damage.
    if (table.definition.name === RULES.name) this.#machine.assertSupportsRules();
  }

  /** Checks that every table has all its rows. Called for the roots, which are the last message. */
  #complete({ tables }: SnapshotManifest, sealed: SnapshotRoots): SnapshotRoots {
    const short = tables.find(({ name, rows }) => this.#tableNamed(name).size !== rows);
    if (short === undefined) return sealed;
    throw new SnapshotUnusable(`the snapshot does not hold all rows of the table ${short.name}`);
  }

  #tableNamed(name: string): Table<unknown> {
    const table = this.#machine.allTables().find(({ definition }) => definition.name === name);
    if (table === undefined)
      throw new SnapshotUnusable(`the snapshot holds a table this build does not know: ${name}`);
    return table;
  }
}

/** Returns the default values of the columns that were added after the snapshot was taken. */
function missingColumnDefaults(
  { later = {} }: TableDefinition<unknown>,
  columns: readonly string[],
): Readonly<Record<string, unknown>> {
  const lacking = Object.entries(later).filter(([name]) => !columns.includes(name));
  return Object.fromEntries(lacking.map(([name, { before }]) => [name, before]));
}

function checkManifest(message: unknown): SnapshotManifest {
  const manifest = message as SnapshotManifest;
  if (manifest.version <= SNAPSHOT_VERSION) return manifest;
  throw new SnapshotUnusable(
    `snapshot version ${manifest.version} is newer than this build reads; start a newer build`,
  );
}

function toUnusableError(failure: Error): Error {
  if (failure instanceof SnapshotUnusable || failure instanceof UpgradeRequiredError)
    return failure;
  return new SnapshotUnusable('the content of the snapshot does not match its name', {
    cause: failure,
  });
}
