/**
 * The heartbeats of all nodes, in the memory of the leader. Nothing of them is in the log but what follows.
 *
 * ```
 *  heard ─────────▶ alive ── silent for the timeout ──▶ dead
 *    ▲                │ says that it leaves ─────────▶ left
 *    └── heard again ─┴────────────────────────────────▶ alive
 * ```
 *
 * A node that died within the last ten minutes is given four times as long. So a node with a bad connection, which is
 * heard again and again, changes its state at most twice in that time. The time of death is in the table, so the next
 * leader judges alike.
 *
 * Several processes of a machine may report under its name. The node lives while one of them is heard. A process of another
 * machine is told whose name it uses.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import { type NodeLevel, type NodeRow, NODES_MAX } from '../../projections/nodes/node-table.ts';
import type { Detector, Opinion } from './detector.ts';
import { LevelWatch } from './level-watch.ts';
import { ProcessSigns } from './process-signs.ts';
import { type Load, loadScore, type Report } from './report.ts';

const FLAPPING_MS: Milliseconds = 10 * 60_000;
const FLAPPING_FACTOR = 4;
/** Processes of one name that are told apart; of more, the first ones are enough to keep the node alive. */
const PROCESSES_MAX = 8;

export interface HeartbeatsOptions {
  readonly nodeId: string;
  readonly clock: Pick<Clock, 'monotonic'>;
  readonly peerTimeout: Milliseconds;
  /** In percent: a node with a higher load gets no new jobs. */
  readonly loadMax: number;
}

interface Process {
  readonly machine: string;
  readonly last: Milliseconds;
}

interface Known {
  /** The last sign of life, also of one that sent no report. */
  at: Milliseconds;
  /** What it said of itself last. */
  word: 'alive' | 'left';
  load: Load | undefined;
  readonly level: LevelWatch;
  /** By machine and number; those that began to report first come first. */
  readonly processes: Map<string, Process>;
  readonly signs: ProcessSigns;
}

const UNHEARD = { at: Number.NEGATIVE_INFINITY, word: 'alive', load: undefined } as const;

export class Heartbeats implements Detector {
  readonly #options: HeartbeatsOptions;
  /** By node: at most as many as can be registered. */
  readonly #known = new Map<string, Known>();
  #leadsSince: Milliseconds;

  constructor(options: HeartbeatsOptions) {
    this.#options = options;
    this.#leadsSince = options.clock.monotonic();
  }

  led(): void {
    this.#leadsSince = this.#now;
  }

  /** Takes a report of a registered node. @returns another machine that has used the name for longer, if there is one */
  heard(node: Pick<NodeRow, 'node_id' | 'cpu_milli'>, report: Report): string | undefined {
    const known = this.#of(node.node_id);
    if (known === undefined) return undefined;
    const { load, leaves, process } = report;
    if (leaves) return this.#leave(known, report);
    this.#sign(known, process);
    known.at = this.#now;
    known.word = 'alive';
    known.load = load;
    const measured = { score: loadScore(load, node), disk_percent: load.disk_percent };
    known.level.note(measured, this.#options.loadMax, this.#now);
    return this.#olderThan(known, report);
  }

  /** Takes another sign of life than a report. @param process undefined: it is not known which one gave it */
  seen(node_id: string, process?: number): void {
    const known = this.#of(node_id);
    if (known === undefined) return;
    Object.assign(known, { at: this.#now, word: 'alive' });
    if (process !== undefined) this.#sign(known, process);
  }

  /** Undefined once the node is silent: its load was another one since. */
  loadOf(node_id: string): Load | undefined {
    const { at, load } = this.#known.get(node_id) ?? UNHEARD;
    return this.#isSilent(at) ? undefined : load;
  }

  opinionOf(row: NodeRow, now: number): Opinion | undefined {
    const event = this.#eventFor(row, now);
    if (event === undefined) return undefined;
    return {
      event,
      source: 'http',
      incarnation: row.incarnation,
      observers: [this.#options.nodeId],
    };
  }

  /** A new leader has not heard those that died before: it waits as long as for a node. */
  isProcessGone(row: NodeRow, process: number, now: number): boolean {
    const since = this.#now - this.timeoutFor(row, now);
    const signs = this.#known.get(row.node_id)?.signs;
    return signs !== undefined && this.#leadsSince <= since && signs.isGone(process, since);
  }

  levelOf({ node_id }: NodeRow): NodeLevel | undefined {
    return this.#known.get(node_id)?.level.levelAt(this.#now);
  }

  /** The time since the last sign of life; infinite if there was none. */
  silenceOf(node_id: string): Milliseconds {
    return this.#now - (this.#known.get(node_id) ?? UNHEARD).at;
  }

  /** The silence after which the node is dead. @param now log time */
  timeoutFor(row: NodeRow, now: number): Milliseconds {
    return this.#options.peerTimeout * (isFlapping(row, now) ? FLAPPING_FACTOR : 1);
  }

  get #now(): Milliseconds {
    return this.#options.clock.monotonic();
  }

  #eventFor(row: NodeRow, now: number): Opinion['event'] | undefined {
    const { at, word } = this.#known.get(row.node_id) ?? UNHEARD;
    if (!this.#isSilent(at)) return word;
    const silence = this.#now - Math.max(at, this.#leadsSince);
    return silence >= this.timeoutFor(row, now) ? 'dead' : undefined;
  }

  #of(node_id: string): Known | undefined {
    const known = this.#known.get(node_id);
    if (known !== undefined) return known;
    if (this.#known.size >= NODES_MAX) this.#forgetSilent();
    if (this.#known.size >= NODES_MAX) return undefined;
    const fresh: Known = {
      ...UNHEARD,
      level: new LevelWatch(),
      processes: new Map(),
      signs: new ProcessSigns(),
    };
    this.#known.set(node_id, fresh);
    return fresh;
  }

  #sign({ signs }: Known, process: number): void {
    signs.note(process, this.#now, this.#now - FLAPPING_FACTOR * this.#options.peerTimeout);
  }

  /** Names of before that nobody uses any more. */
  #forgetSilent(): void {
    const oldest = this.#now - FLAPPING_FACTOR * this.#options.peerTimeout;
    for (const [node_id, { at }] of this.#known) if (at < oldest) this.#known.delete(node_id);
  }

  /** The node has left when its last process has. */
  #leave(known: Known, report: Report): undefined {
    known.processes.delete(nameOf(report));
    known.signs.forget(report.process);
    const others = [...known.processes.values()];
    if (others.every(({ last }) => this.#isSilent(last)))
      Object.assign(known, { word: 'left', load: undefined });
  }

  #olderThan({ processes }: Known, report: Report): string | undefined {
    this.#note(processes, report);
    const [first = report] = processes.values();
    return first.machine === report.machine ? undefined : first.machine;
  }

  #note(processes: Map<string, Process>, report: Report): void {
    // One that comes back after a silence has lost its turn.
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

/** @param now log time */
export function isFlapping({ died_at }: NodeRow, now: number): boolean {
  return died_at !== null && now - died_at < FLAPPING_MS;
}

function nameOf({ machine, process }: Report): string {
  return `${machine} ${process}`;
}
