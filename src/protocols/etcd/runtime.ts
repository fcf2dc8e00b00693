/**
 * Holds the lease, the watch, the timer and the space monitor, which all groups of one node share.
 *
 * ```
 *  watch on the prefix ─┬─ log/…, head/… ─▶ the group, if it is loaded
 *                       └─ alive/… ───────▶ session ─▶ all loaded groups
 *  every 400 ms ──────────────────────────▶ all loaded groups
 * ```
 *
 * The watch is only a short cut. It starts at the present, and a group that has missed something reads it by its index,
 * so neither compaction nor a broken watch can cause a gap.
 */
import { Loop } from '../../base/loop.ts';
import { LruMap } from '../../base/lru-map.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import { requiredGroupHistory } from '../../projections/state-machine/histories.ts';
import type { BackendHealth, Engine } from '../engine.ts';
import type { NodeRpc } from '../transport/router.ts';
import {
  EtcdError,
  type EtcdStatus,
  type EtcdStore,
  type KeyChange,
  withPrefix,
} from './etcd-store.ts';
import { Eviction } from './eviction.ts';
import { Keys, nameOf } from './layout.ts';
import { Session } from './session.ts';
import { Space } from './space.ts';
import { type MainMachine, Sweeper } from './sweeper.ts';

/** `main` reads its head at this interval, which is below the 500 ms after which the API doubts its contact. */
const TICK_MS: Milliseconds = 400;
const HOUSEKEEPING_MS: Milliseconds = 2_000;
/** The watch is replaced after this many reads in a row have found changes that it did not report. */
const MISSES_MAX = 3;
/** The same error is reported at most once in this time. */
const REPEAT_MS: Milliseconds = 30_000;
/** Links and leases take a moment after a start. An obstacle is reported only once it has lasted this long. */
const LASTING_MS: Milliseconds = 3_000;
const ERRORS_MAX = 64;

export type MainGroup = Pick<Engine, 'isLeader' | 'status'> & { readonly machine: MainMachine };

export interface EtcdRuntimeOptions {
  readonly store: EtcdStore;
  readonly prefix: string;
  readonly leaseMs: Milliseconds;
  readonly quotaBytes: number;
  /** Whether the operator has said that etcd may be older than the nodes (`restoration.ts`). */
  readonly isRestored: boolean;
  readonly log: Log;
  readonly clock: Clock;
  readonly exchange: NodeRpc;
  /** Returns `main`, or undefined while it is opening. */
  readonly main: () => MainGroup | undefined;
  readonly onSpace: (lack: string | undefined) => void;
  readonly onEvicted: (leader: string) => void;
  /** Called on an error in an operation that will be retried. */
  readonly onError: (error: unknown) => void;
}

/** A loaded group. None of these methods may throw. */
export interface Listener {
  tick(): void;
  /** A lease has begun or ended. */
  leasesChanged(): void;
  /** The watch has started anew, and may have missed changes. */
  watchStarted(): void;
  blockWritten(last: number, value: Uint8Array): void;
  headWritten(value: Uint8Array): void;
}

export class EtcdRuntime {
  readonly store: EtcdStore;
  readonly keys: Keys;
  readonly session: Session;
  readonly space: Space;
  readonly eviction: Eviction;
  readonly sweeper: Sweeper;
  readonly loops: readonly Loop[];
  readonly #options: EtcdRuntimeOptions;
  readonly #listeners = new Map<string, Listener>();
  /** The groups on disk that have not been compared with a restored etcd yet. */
  readonly #unsettled: Set<string>;
  readonly #reported = new LruMap<Milliseconds>(ERRORS_MAX);
  /** When each obstacle was first and last met. */
  readonly #obstacles = new LruMap<{ readonly since: Milliseconds; readonly at: Milliseconds }>(
    ERRORS_MAX,
  );
  #lastError: { readonly message: string; readonly at: Milliseconds } | null = null;
  #cancelWatch: (() => void) | undefined;
  #misses = 0;
  #hasMainBeenCurrent = false;

  constructor(options: EtcdRuntimeOptions) {
    const { store, log, clock, main } = options;
    const { nodeId, storeId } = log.identity;
    this.#options = options;
    this.store = store;
    this.keys = new Keys(options.prefix);
    this.#unsettled = new Set(options.isRestored ? log.groups().map(nameOf) : []);
    const shared = { ...options, keys: this.keys, onError: this.report };
    this.session = new Session({
      ...shared,
      self: { node: nodeId, store: storeId },
      onChanged: () => this.#listeners.forEach((listener) => listener.leasesChanged()),
    });
    this.space = new Space(shared);
    this.sweeper = new Sweeper(shared);
    this.eviction = new Eviction({
      ...shared,
      nodeId,
      voters: () => main()?.status().voters ?? [],
    });
    const loop = (name: string, interval: Milliseconds, run: () => Promise<void>): Loop =>
      new Loop({ name, clock, interval, run, onError: this.report });
    this.loops = [
      this.session.loop,
      this.space.loop,
      loop('etcd groups', TICK_MS, () => Promise.resolve(this.#tick())),
      loop('etcd housekeeping', HOUSEKEEPING_MS, () => this.#keepHouse()),
    ];
  }

  start(): void {
    for (const loop of this.loops) loop.start().poke();
  }

  async stop(): Promise<void> {
    this.#unwatch();
    await Promise.all([...this.loops.map((loop) => loop.stop()), this.session.stop()]);
  }

  /** Returns `main` once it has been up to date with a leader. Other groups leave etcd alone before that. */
  get main(): MainMachine | undefined {
    const main = this.#options.main();
    if (main === undefined) return undefined;
    this.#hasMainBeenCurrent ||= Number.isFinite(main.status().age_ms);
    return this.#hasMainBeenCurrent ? main.machine : undefined;
  }

  /** Registers a loaded group. Returns a function that unregisters it. */
  listen(name: string, listener: Listener): () => void {
    this.#listeners.set(name, listener);
    return () => {
      if (this.#listeners.get(name) === listener) this.#listeners.delete(name);
    };
  }

  /** Reports whether a group is older than the restore of etcd, and has not been compared with it yet. */
  isUnsettled(group: GroupId): boolean {
    const { isRestored, log } = this.#options;
    if (!isRestored || log.bounds(group).last > 0) return this.#unsettled.has(nameOf(group));
    // This node was absent when the group was founded, but other nodes may have its entries.
    return requiredGroupHistory(this.main?.tables, group) !== undefined;
  }

  markSettled(group: GroupId): void {
    this.#unsettled.delete(nameOf(group));
  }

  /** Records that a read found a change before the watch reported it. A frozen member keeps its watches silent. */
  noteMiss(): void {
    this.#misses += 1;
    if (this.#misses >= MISSES_MAX) this.#unwatch();
  }

  /** Records an error that will be retried, and passes it on unless it was reported recently. */
  readonly report = (error: unknown): void => {
    const { clock, onError } = this.#options;
    const message = String(error);
    this.#noteError(error);
    const last = this.#reported.get(message) ?? Number.NEGATIVE_INFINITY;
    if (clock.monotonic() - last < REPEAT_MS) return;
    this.#reported.set(message, clock.monotonic());
    onError(error);
  };

  /** Records that a group cannot go on, and reports that if it lasts. */
  noteObstacle(message: string): void {
    const at = this.#options.clock.monotonic();
    const known = this.#obstacles.get(message);
    const since = known !== undefined && at - known.at < REPEAT_MS ? known.since : at;
    this.#obstacles.set(message, { since, at });
    if (at - since >= LASTING_MS) this.report(new Error(message));
  }

  get health(): BackendHealth {
    const { lack } = this.space;
    // After NOSPACE etcd grants no lease, but it does answer.
    const isOut = this.session.lease === undefined && this.space.level !== 'alarm';
    return { outage: isOut ? this.#describeOutage() : undefined, lackOfSpace: lack };
  }

  /** Returns the section `etcd` of `/status`. */
  status(): object {
    const { prefix, quotaBytes } = this.#options;
    const { status, level } = this.space;
    return {
      prefix,
      lease: this.session.lease ?? null,
      is_watching: this.#cancelWatch !== undefined,
      alive: this.session.alive.map(({ node }) => node).sort(),
      quota_bytes: quotaBytes,
      space: level,
      problem: problemOf(this.health),
      member: status === undefined ? null : formatMember(status),
      last_error: this.#lastError,
    };
  }

  #describeOutage(): string {
    const cause = this.#lastError?.message ?? 'it has just asked for one';
    return `this node has no lease in etcd: ${cause}`;
  }

  #noteError(error: unknown): void {
    if (!(error instanceof EtcdError)) return;
    this.#lastError = { message: error.message, at: this.#options.clock.now() };
    if (error.kind === 'no_space') this.space.noteAlarm();
  }

  #tick(): void {
    this.#cancelWatch ??= this.#watch();
    for (const listener of this.#listeners.values()) listener.tick();
  }

  async #keepHouse(): Promise<void> {
    await this.session.refresh();
    const main = this.#options.main();
    if (main?.isLeader === true) await this.sweeper.sweep(main.machine);
  }

  #watch(): () => void {
    this.#misses = 0;
    return this.store.watch(withPrefix(this.keys.prefix), {
      started: () => {
        void this.session.refresh().catch(this.report);
        for (const listener of this.#listeners.values()) listener.watchStarted();
      },
      changed: (changes) => {
        this.#misses = 0;
        for (const change of changes) this.#dispatch(change);
      },
      ended: (error) => {
        this.#cancelWatch = undefined;
        this.report(error);
      },
    });
  }

  #unwatch(): void {
    this.#cancelWatch?.();
    this.#cancelWatch = undefined;
  }

  #dispatch({ key, value }: KeyChange): void {
    const { alive } = this.keys;
    if (key.startsWith(alive)) this.session.note(key.slice(alive.length), value);
    else if (value !== undefined) this.#dispatchPut(key, value);
  }

  #dispatchPut(key: string, value: Uint8Array): void {
    const { heads } = this.keys;
    if (key.startsWith(heads))
      return this.#listeners.get(key.slice(heads.length))?.headWritten(value);
    const [name, last] = this.keys.parseBlock(key);
    this.#listeners.get(name)?.blockWritten(last, value);
  }
}

function formatMember({ endpoint, version, sizeBytes, inUseBytes, errors }: EtcdStatus): object {
  return { endpoint, version, size_bytes: sizeBytes, in_use_bytes: inUseBytes, errors };
}

function problemOf({ outage, lackOfSpace }: BackendHealth): string | null {
  return outage ?? lackOfSpace ?? null;
}
