/**
 * The calls that move and read the view of the past. They cross a process boundary, so arguments and results are plain
 * data. The view never opens the store: the node sends it snapshots and entries.
 */
import type { Members } from '../../log/format/members.ts';
import type { Problem } from '../wire/problem.ts';
import type { StoredEntry } from './past-log.ts';

export interface ViewPosition {
  readonly index: number;
  /** The timestamp of the entry at `index`. */
  readonly at: number;
  /** The lowest index that the view can rewind to. */
  readonly floor: number;
}

/** Entries in one buffer, because each buffer of a message is slow to serialize. */
export interface PackedEntries {
  readonly bytes: Buffer;
  /** The lengths of each frame and its outcome, in turn. An outcome that was not recorded has length 0. */
  readonly lengths: readonly number[];
}

/** What the legacy routes report about the answering node. It is not in the tables, so it is always of the present. */
export interface AnsweringNode {
  readonly nodeId: string;
  readonly leader: string | undefined;
  readonly members: Members;
}

/** A GET request for the view. */
export interface ViewRequest {
  /** The path template of the endpoint. */
  readonly route: string;
  readonly path: string;
  readonly params: unknown;
  readonly query: Readonly<Record<string, unknown>>;
  readonly headers: Readonly<Record<string, unknown>>;
  /** The machine that the caller's token is confined to. */
  readonly machine: string | undefined;
  /** The time that the endpoint takes for the present. */
  readonly now: number;
  readonly node: AnsweringNode;
}

/** An endpoint has replied, or waits for an entry of the log. */
export type ViewStep =
  | { readonly kind: 'reply'; readonly reply: unknown }
  | { readonly kind: 'needs'; readonly index: number };

export interface DifferenceRequest {
  readonly table: string | undefined;
  readonly offset: number;
  readonly limit: number;
}

export interface DifferencePage {
  /** The numbers of added, changed and removed rows, by table. */
  readonly counts: Readonly<Record<string, Readonly<Record<string, number>>>>;
  /** The changes as JSON. */
  readonly items: readonly string[];
  readonly hasMore: boolean;
}

/** A list and its filter, as a watch names them. */
export interface ListRequest {
  readonly route: string;
  readonly query: Readonly<Record<string, unknown>>;
}

/** The items of a watch for the entries up to `index`. */
export interface FoldedChanges {
  readonly index: number;
  readonly items: readonly string[];
  /** Whether the next entry has no items, because it affects too many rows. */
  readonly isBlocked: boolean;
}

/** The length of the items after which a fold for a watch stops. */
export const FOLDED_LENGTH_MAX = 1024 * 1024;

export function lengthOf(items: readonly string[]): number {
  return items.reduce((sum, { length }) => sum + length, 0);
}

export interface ViewCalls {
  /** Replaces the view by the empty state of a group. */
  open(group: string): ViewPosition;
  /** Restores the next slice of a snapshot into the empty state. */
  restore(slice: Uint8Array): void;
  finishRestore(nothing: null): ViewPosition;
  fold(chunk: { readonly entries: PackedEntries; readonly target: number }): ViewPosition;
  rewind(index: number): ViewPosition;
  /** Folds the leading entries of a chunk, and returns how they change the lists. */
  foldChanges(chunk: {
    readonly entries: PackedEntries;
    readonly lists: readonly ListRequest[];
  }): FoldedChanges & { readonly position: ViewPosition };
  request(request: ViewRequest): Promise<ViewStep>;
  /** Resumes the request that needs an entry. There is no entry if it was trimmed. */
  supply(entries: PackedEntries): Promise<ViewStep>;
  /** Remembers the current state for `compare`. */
  mark(nothing: null): void;
  /** Compares the marked state with the current one. The result lasts until the next `mark` or `open`. */
  compare(nothing: null): void;
  differences(request: DifferenceRequest): DifferencePage;
}

export type ViewResult<Name extends keyof ViewCalls> = Awaited<ReturnType<ViewCalls[Name]>>;

export interface ViewPort {
  /** False once the view has ended. All calls then fail. */
  readonly isOpen: boolean;
  /** Calls run in the order in which they were made. */
  call<Name extends keyof ViewCalls>(
    name: Name,
    argument: Parameters<ViewCalls[Name]>[0],
  ): Promise<ViewResult<Name>>;
  close(): Promise<void>;
}

/** A failure that the caller of a read gets as a problem, instead of as an internal error. */
export class PastError extends Error {
  override readonly name = 'PastError';
  readonly problem: Problem;

  constructor(found: Problem) {
    super(found.detail);
    this.problem = found;
  }
}

const NO_OUTCOME = new Uint8Array();

export function packEntries(entries: readonly StoredEntry[]): PackedEntries {
  const parts: Uint8Array[] = [];
  for (const { frame, outcome = NO_OUTCOME } of entries) parts.push(frame, outcome);
  return { bytes: Buffer.concat(parts), lengths: parts.map(({ length }) => length) };
}

export function* unpackEntries({ bytes, lengths }: PackedEntries): Generator<StoredEntry> {
  let start = 0;
  for (let at = 0; at < lengths.length; at += 2) {
    const middle = start + (lengths[at] as number);
    const end = middle + (lengths[at + 1] as number);
    const outcome = end === middle ? undefined : bytes.subarray(middle, end);
    yield { frame: bytes.subarray(start, middle), outcome };
    start = end;
  }
}
