/**
 * Tracks the heartbeats of all nodes in the leader's memory. Only the resulting state changes are written to the log.
 *
 * ```
 *  heartbeat ─────▶ alive ── no heartbeat for the timeout ──▶ dead
 *    ▲                │ reports that it is leaving ─────────▶ left
 *    └─ new heartbeat ┴─────────────────────────────────────▶ alive
 * ```
 *
 * A node that died within the last ten minutes gets four times the timeout. As a result, a node with an unstable
 * connection that keeps reporting changes state at most twice in that period. The time of death is stored in the table,
 * so the next leader applies the same timeout.
 *
 * Several processes on one machine may report under the same node name. The node is alive as long as one of them
 * reports. A process on another machine receives a response that names the machine already using the name.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { type NodeLevel, type NodeRow, NODES_MAX } from '../../projections/nodes/node-table.ts';
import type { FailureDetector, Assessment } from './failure-detector.ts';
import { LevelTracker } from './level-tracker.ts';
import { ProcessLiveness } from './process-liveness.ts';
import { type Load, loadScore, type Report } from './report.ts';

const FLAPPING_MS: Milliseconds = 10 * 60_000;
const FLAPPING_FACTOR = 4;
/** The ratio of the default timeout to the default heartbeat interval. */
const BEATS_PER_TIMEOUT = 3;
/** The maximum number of processes tracked per node name. The first ones are enough to keep the node alive. */
const PROCESSES_MAX = 8;

export interface HeartbeatsOptions {
  readonly nodeId: string;
  readonly clock: Pick<Clock, 'monotonic'>;
  readonly peerTimeout: Milliseconds;
  /** The load, in percent, above which a node gets no new jobs. */
  readonly loadMax: number;
}

interface Process {
  readonly machine: string;
  readonly last: Milliseconds;
}

interface NodeHeartbeats {
  /** The time of the last heartbeat, including lease extensions and registrations. */
  at: Milliseconds;
  /** The state that the node last reported. */
  word: 'alive' | 'left';
  load: Load | undefined;
  readonly level: LevelTracker;
  /** The reporting processes, keyed by machine and process id, in the order of their first report. */
  readonly processes: Map<string, Process>;
  readonly signs: ProcessLiveness;
}

const UNHEARD = { at: Number.NEGATIVE_INFINITY, word: 'alive', load: undefined } as const;

export class Heartbeats implements FailureDetector {
  readonly #options: HeartbeatsOptions;
  /** The heartbeat state by node id. Limited to the maximum number of registered nodes. */
  readonly #known = new Map<string, NodeHeartbeats>();
  #leadsSince: Milliseconds;

  constructor(options: HeartbeatsOptions) {
    this.#options = options;
    this.#leadsSince = options.clock.monotonic();
  }

  onBecameLeader(): void {
    this.#leadsSince = this.#now;
    for (const { signs } of this.#known.values()) signs.resetContact();
  }

  /**
   * Records a report from a registered node.
   * @returns the name of another machine that has used this node name for longer, if any
   */
  recordReport(node: Pick<NodeRow, 'node_id' | 'cpu_milli'>, report: Report): string | undefined {
    const known = this.#getOrCreate(node.node_id);
    if (known === undefined) return undefined;
    const { load, leaves, process } = report;
    if (leaves) return this.#leave(known, report);
    this.#touchProcess(known, process);
    known.at = this.#now;
    known.word = 'alive';
    known.load = load;
    const measured = { score: loadScore(load, node), disk_percent: load.disk_percent };
    known.level.note(measured, this.#options.loadMax, this.#now);
    return this.#findNameConflict(known, report);
  }

  /**
   * Records activity other than a report, such as a lease extension.
   * @param process the id of the active process, if known
   */
  recordActivity(node_id: string, process?: number): void {
    const known = this.#getOrCreate(node_id);
    if (known === undefined) return;
    Object.assign(known, { at: this.#now, word: 'alive' });
    if (process !== undefined) this.#touchProcess(known, process);
  }

  /** Returns the last reported load, or undefined if the node has timed out and the value is stale. */
  loadOf(node_id: string): Load | undefined {
    const { at, load } = this.#known.get(node_id) ?? UNHEARD;
    return this.#isSilent(at) ? undefined : load;
  }

  assess(row: NodeRow, now: number): Assessment | undefined {
    const event = this.#eventFor(row, now);
    if (event === undefined) return undefined;
    return {
      event,
      source: 'http',
      incarnation: row.incarnation,
      observers: [this.#options.nodeId],
    };
  }

  /** A new leader has no heartbeat history, so it waits one full node timeout before reporting a process as gone. */
  isProcessGone(row: NodeRow, process: number, now: number): boolean {
    const since = this.#now - this.timeoutFor(row, now);
    const signs = this.#known.get(row.node_id)?.signs;
    return signs !== undefined && this.#leadsSince <= since && signs.isGone(process, since);
  }

  /** One heartbeat is added to the timeout, because an outage adds that much contact time. */
  isProcessKnownGone(row: NodeRow, process: number, now: number): boolean {
    const missed = this.#known.get(row.node_id)?.signs.missedBy(process) ?? 0;
    return missed > this.timeoutFor(row, now) + this.#beat && this.isProcessGone(row, process, now);
  }

  levelOf({ node_id }: NodeRow): NodeLevel | undefined {
    return this.#known.get(node_id)?.level.levelAt(this.#now);
  }

  /** Returns the time since the node's last heartbeat, or infinity if none was received. */
  silenceOf(node_id: string): Milliseconds {
    return this.#now - (this.#known.get(node_id) ?? UNHEARD).at;
  }

  /**
   * Returns how long the node may go without a heartbeat before it is declared dead.
   * @param now log time
   */
  timeoutFor(row: NodeRow, now: number): Milliseconds {
    return this.#options.peerTimeout * (isFlapping(row, now) ? FLAPPING_FACTOR : 1);
  }

  /** The longest gap between two heartbeats that counts as unbroken contact. */
  get #beat(): Milliseconds {
    return this.#options.peerTimeout / BEATS_PER_TIMEOUT;
  }

  get #now(): Milliseconds {
    return this.#options.clock.monotonic();
  }

  #eventFor(row: NodeRow, now: number): Assessment['event'] | undefined {
    const { at, word } = this.#known.get(row.node_id) ?? UNHEARD;
    if (!this.#isSilent(at)) return word;
    const silence = this.#now - Math.max(at, this.#leadsSince);
    return silence >= this.timeoutFor(row, now) ? 'dead' : undefined;
  }

  #getOrCreate(node_id: string): NodeHeartbeats | undefined {
    const known = this.#known.get(node_id);
    if (known !== undefined) return known;
    if (this.#known.size >= NODES_MAX) this.#forgetSilent();
    if (this.#known.size >= NODES_MAX) return undefined;
    const fresh: NodeHeartbeats = {
      ...UNHEARD,
      level: new LevelTracker(),
      processes: new Map(),
      signs: new ProcessLiveness(this.#beat),
    };
    this.#known.set(node_id, fresh);
    return fresh;
  }

  #touchProcess({ signs }: NodeHeartbeats, process: number): void {
    signs.note(process, this.#now, this.#now - FLAPPING_FACTOR * this.#options.peerTimeout);
  }

  /** Evicts nodes that have been silent for longer than the longest timeout. */
  #forgetSilent(): void {
    const oldest = this.#now - FLAPPING_FACTOR * this.#options.peerTimeout;
    for (const [node_id, { at }] of this.#known) if (at < oldest) this.#known.delete(node_id);
  }

  /** Removes the reporting process, and marks the node as left if no other process is still reporting. */
  #leave(known: NodeHeartbeats, report: Report): undefined {
    known.processes.delete(nameOf(report));
    known.signs.forget(report.process);
    const others = [...known.processes.values()];
    if (others.every(({ last }) => this.#isSilent(last)))
      Object.assign(known, { word: 'left', load: undefined });
  }

  #findNameConflict({ processes }: NodeHeartbeats, report: Report): string | undefined {
    this.#note(processes, report);
    const [first = report] = processes.values();
    return first.machine === report.machine ? undefined : first.machine;
  }

  #note(processes: Map<string, Process>, report: Report): void {
    // Drop processes that timed out, so a returning process loses its precedence for the node name.
    const silent = [...processes].filter(([, { last }]) => this.#isSilent(last));
    for (const [name] of silent) processes.delete(name);
    const own = nameOf(report);
    if (processes.size < PROCESSES_MAX || processes.has(own))
      processes.set(own, { machine: report.machine, last: this.#now });
  }

  #isSilent(last: Milliseconds): boolean {
    return this.#now - last >= this.#options.peerTimeout;
  }
}

/**
 * Reports whether the node died within the last `FLAPPING_MS`.
 * @param now log time
 */
export function isFlapping({ died_at }: NodeRow, now: number): boolean {
  return died_at !== null && now - died_at < FLAPPING_MS;
}

function nameOf({ machine, process }: Report): string {
  return `${machine} ${process}`;
}
