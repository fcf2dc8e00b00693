/**
 * Holds the view of the past, and runs the ordinary endpoints on it. It lives in a child process of a node, and in the
 * command line when that reads a stopped node's directory.
 */
import { assert } from '../../base/assert.ts';
import { realClock } from '../../base/real-clock.ts';
import { decodeEntry } from '../../log/format/command.ts';
import {
  type CapturedState,
  captureState,
  compareStates,
  describeChange,
  type DifferingRow,
  kindOf,
} from '../../projections/history/difference.ts';
import { PastView } from '../../projections/history/past-view.ts';
import type { StateMachine } from '../../projections/state-machine/state-machine.ts';
import { SnapshotRestorer } from '../../projections/state-machine/snapshot.ts';
import { projectionsOf } from '../../projections/registry.ts';
import type { UndoLimits } from '../../projections/tables/undo-ring.ts';
import type { Endpoint, RequestContext } from '../endpoint/endpoint.ts';
import { ITEMS_BYTES_MAX } from '../endpoint/list.ts';
import type { StoredEntry } from '../past/past-log.ts';
import {
  type DifferencePage,
  type DifferenceRequest,
  type PackedEntries,
  unpackEntries,
  type ViewCalls,
  type ViewPort,
  type ViewPosition,
  type ViewRequest,
  type ViewResult,
  type ViewStep,
} from '../past/view-port.ts';
import { foldChanges } from '../watch/fold-changes.ts';
import { ListPaths } from '../watch/list-paths.ts';

/** How far the view can step back without a snapshot. */
export const REWIND_LIMITS: UndoLimits = { entries: 50_000, bytes: 64 * 1024 * 1024 };

/** The space in a page of differences that is left for the counts. */
const COUNTS_BYTES = 4096;

export class ViewHost implements ViewCalls {
  readonly #endpoints: ReadonlyMap<string, Endpoint>;
  readonly #lists: ListPaths;
  readonly #limits: UndoLimits;
  #view: PastView;
  #restorer: SnapshotRestorer | undefined;
  #marked: CapturedState = [];
  #differing: readonly DifferingRow[] = [];
  /** Ends the call that waits for the running endpoint. */
  #settle: (step: ViewStep | Promise<ViewStep>) => void = () => undefined;
  #resume: (entries: readonly StoredEntry[]) => void = () => undefined;

  constructor(endpoints: readonly Endpoint[], limits = REWIND_LIMITS) {
    const reads = endpoints.filter(({ method }) => method === 'GET');
    this.#endpoints = new Map(reads.map((endpoint) => [endpoint.path, endpoint]));
    this.#lists = new ListPaths(endpoints);
    this.#limits = limits;
    this.#view = new PastView([], limits);
  }

  /** Runs a call by its name. */
  async call<Name extends keyof ViewCalls>(
    name: Name,
    argument: Parameters<ViewCalls[Name]>[0],
  ): Promise<ViewResult<Name>> {
    // The casts are safe because the name selects both the argument and the result.
    return (await this[name](argument as never)) as ViewResult<Name>;
  }

  open(group: string): ViewPosition {
    this.#differing = [];
    this.#view = new PastView(projectionsOf(group), this.#limits);
    this.#restorer = new SnapshotRestorer(this.#view.machine);
    return this.#position;
  }

  restore(slice: Uint8Array): void {
    this.#restorer?.feed(slice);
  }

  finishRestore(): ViewPosition {
    this.#restorer?.finish();
    this.#restorer = undefined;
    return this.#position;
  }

  fold({ entries, target }: Parameters<ViewCalls['fold']>[0]): ViewPosition {
    for (const { frame, outcome } of unpackEntries(entries))
      this.#view.fold(decodeEntry(frame), outcome, target);
    return this.#position;
  }

  foldChanges({
    entries,
    lists,
  }: Parameters<ViewCalls['foldChanges']>[0]): ViewResult<'foldChanges'> {
    const opened = lists.map((request) => this.#lists.open(request));
    const folded = foldChanges(this.#view, unpackEntries(entries), opened);
    return { ...folded, position: this.#position };
  }

  rewind(index: number): ViewPosition {
    this.#view.rewind(index);
    return this.#position;
  }

  request(request: ViewRequest): Promise<ViewStep> {
    const step = this.#nextStep();
    const replied = this.#reply(request);
    const settle = (): void => this.#settle(replied);
    replied.then(settle, settle);
    return step;
  }

  supply(entries: PackedEntries): Promise<ViewStep> {
    const step = this.#nextStep();
    this.#resume([...unpackEntries(entries)]);
    return step;
  }

  mark(): void {
    this.#differing = [];
    this.#marked = captureState(this.#view.machine);
  }

  compare(): void {
    this.#differing = compareStates(this.#marked, captureState(this.#view.machine));
    this.#marked = [];
  }

  differences({ table, offset, limit }: DifferenceRequest): DifferencePage {
    const rows = this.#differing.filter(
      ({ definition }) => table === undefined || definition.name === table,
    );
    const items = describeWithinLimit(rows.slice(offset, offset + limit));
    return { counts: countsOf(rows), items, hasMore: offset + items.length < rows.length };
  }

  get #position(): ViewPosition {
    const { index, floor, machine } = this.#view;
    return { index, floor, at: machine.position.at };
  }

  #nextStep(): Promise<ViewStep> {
    return new Promise((resolve) => (this.#settle = resolve));
  }

  async #reply(request: ViewRequest): Promise<ViewStep> {
    const { route, path, params, query, headers } = request;
    const endpoint = this.#endpoints.get(route);
    assert(endpoint !== undefined, 'the node and its view have the same routes', route);
    const serving = contextOf(request, this.#view.machine, (index) => this.#readEntry(index));
    const gone = (): AbortSignal => new AbortController().signal;
    const incoming = { method: 'GET', path, params, query, headers, body: undefined, gone };
    return { kind: 'reply', reply: await endpoint.reply(serving, incoming) };
  }

  /** Suspends the endpoint until the node has supplied an entry. */
  async *#readEntry(index: number): AsyncGenerator<readonly StoredEntry[]> {
    yield await new Promise<readonly StoredEntry[]>((resolve) => {
      this.#resume = resolve;
      this.#settle({ kind: 'needs', index });
    });
  }
}

/** Returns a port to a view in this process. */
export function localView(host: ViewHost): ViewPort {
  return {
    isOpen: true,
    call: (name, argument) => host.call(name, argument),
    close: () => Promise.resolve(),
  };
}

/**
 * Builds the part of a node that endpoints which read tables use. The node has checked the caller's role and waited
 * for the index. What only a live node knows, such as the load of machines, is absent.
 */
function contextOf(
  { now, node: { nodeId, leader, members }, machine: ofToken }: ViewRequest,
  machine: StateMachine,
  read: (index: number) => AsyncIterable<readonly StoredEntry[]>,
): RequestContext {
  const group = {
    machine,
    leader,
    isLeader: leader === nodeId,
    members: () => members,
    now: () => now,
    wallClock: () => now,
    read: () => Promise.resolve({ kind: 'at', index: 0 }),
    status: () => ({ age_ms: 0 }),
    lineage: {},
    history: { read },
  };
  const node = {
    nodeId,
    clock: { ...realClock, now: () => now },
    main: group,
    wake: () => Promise.resolve(group),
    fleet: { loadOf: () => undefined },
  };
  const caller = { actor: null, role: ofToken === undefined ? 'reader' : null, node: ofToken };
  // test/api/past runs every such endpoint on this context.
  return { node, caller, claims: { claims: () => [] } } as unknown as RequestContext;
}

/** Describes the leading rows that fit into a response, and at least one. */
function describeWithinLimit(rows: readonly DifferingRow[]): readonly string[] {
  const items: string[] = [];
  let room = ITEMS_BYTES_MAX - COUNTS_BYTES;
  for (const row of rows) {
    const item = JSON.stringify(describeChange(row));
    room -= Buffer.byteLength(item) + 1;
    if (room < 0 && items.length > 0) break;
    items.push(item);
  }
  return items;
}

function countsOf(rows: readonly DifferingRow[]): DifferencePage['counts'] {
  const counts: Record<string, Record<ReturnType<typeof kindOf>, number>> = {};
  for (const row of rows)
    (counts[row.definition.name] ??= { added: 0, changed: 0, removed: 0 })[kindOf(row)] += 1;
  return counts;
}
