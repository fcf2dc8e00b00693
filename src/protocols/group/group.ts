/**
 * A group combines one log, one engine, one state machine and their background loops.
 *
 * ```
 *  propose ─▶ duplicate? in flight? ─▶ engine ─▶ committed ─▶ machine ─▶ outcome to the caller
 *                                                               ├─▶ listeners (streams, long polls)
 *                                                               ├─▶ outcome pages beside the log
 *                                                               └─▶ duties, snapshots
 * ```
 */
import { type Command, decodeEntry } from '../../log/format/command.ts';
import { COMMAND_BYTES_MAX } from '../../log/format/frame.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Members } from '../../log/format/members.ts';
import { Emitter } from '../../base/emitter.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { type AppliedEntry, StateMachine } from '../../projections/state-machine/state-machine.ts';
import type { FinishedPage } from '../../projections/state-machine/outcome-chain.ts';
import type {
  Duty,
  Projection,
  ReadonlyTables,
} from '../../projections/state-machine/projection.ts';
import { rulesInForce, type StateRootRow } from '../../projections/state-machine/rules.ts';
import type { Traffic } from '../../log/format/traffic.ts';
import type {
  Configuration,
  ConfigurationChange,
  StopReason,
  Engine,
  EngineReport,
  EngineSink,
  EngineStatus,
  ReadPoint,
  StartEngine,
} from '../engine.ts';
import { type DivergenceChecks, createDivergenceChecks } from './divergence.ts';
import type { ProposalResponse } from './proposal-response.ts';
import { Proposer } from './proposals.ts';
import type { DigestCheck } from './digest-check.ts';
import { Duties } from './duties.ts';
import { historyFrames, type NewHistory } from '../../projections/state-machine/histories.ts';
import { History } from './history.ts';
import { HistoryEraser } from './history-eraser.ts';
import { Lineage } from './lineage.ts';
import { Loop, type LoopStatus } from '../../base/loop.ts';
import { ReplayedPages } from './replayed-pages.ts';
import { Snapshots, type SnapshotsStatus } from './snapshots.ts';
import { NodeMemory } from './node-memory.ts';
import type { Log } from '../../log/log.ts';
import type { Retention } from '../../log/snapshots/retention.ts';
import type { UndoLimits } from '../../projections/tables/undo-ring.ts';

export type AppliedListener = (applied: AppliedEntry, frame: Buffer) => void;
type SnapshotListener = (index: number) => void;

export class Group implements EngineSink {
  readonly id: GroupId;
  readonly machine: StateMachine;
  readonly history: History;
  readonly lineage: Lineage;
  readonly snapshots: Snapshots;
  readonly memory: NodeMemory;
  /** Emits after each applied batch or installed snapshot. Unlike `onApplied`, it does not keep the group loaded. */
  readonly advanced = new Emitter<void>();
  readonly #options: GroupOptions;
  readonly #duties: Duties;
  readonly #snapshotLoop: Loop;
  readonly #listeners = new Map<AppliedListener, SnapshotListener>();
  readonly #answering: Proposer;
  readonly #replayedPages: ReplayedPages;
  readonly #agreement: DivergenceChecks;
  #engine: Engine | undefined;
  #fault: Error | undefined;

  private constructor(options: GroupOptions) {
    const { id, log, clock } = options;
    this.id = id;
    this.#options = options;
    this.machine = new StateMachine(options);
    this.memory = options.memory ?? new NodeMemory();
    this.#replayedPages = new ReplayedPages(log.outcomePages(id), (page) => this.#storePage(page));
    this.history = new History(log, id, this.machine);
    this.lineage = new Lineage({ ...options, machine: this.machine });
    const time = { clock, now: () => this.now() };
    this.#answering = new Proposer({
      ...time,
      machine: this.machine,
      history: this.history,
      engine: () => this.#running(),
      memory: this.memory,
    });
    this.snapshots = new Snapshots({
      ...options,
      group: id,
      machine: this.machine,
      now: () => this.now(),
      isHeapFull: () => this.memory.isHeapFull,
      configuration: (at) => this.#running().members(at),
      agree: (root) => this.#proposeStateRoot(root),
      onError: (error) => options.onLoopError('snapshots', error),
    });
    this.#duties = new Duties({
      ...time,
      isLeader: () => this.isLeader,
      due: (now) => this.machine.due(now),
      propose: (duty) => this.#proposeDuty(duty),
      onError: (error) => options.onLoopError('duties', error),
    });
    this.#agreement = this.#createDivergenceChecks();
    this.#snapshotLoop = new Loop({
      name: `snapshots ${id.id}`,
      clock,
      interval: options.snapshotInterval,
      run: () => this.snapshots.takeIfDue(),
      onError: (error) => options.onLoopError('snapshots', error),
    });
  }

  /**
   * Opens a group. Restores the newest snapshot, replays the log after it, and starts the engine.
   * @throws OutcomeDivergenceError, or another error such as a required upgrade. Nothing is left running.
   */
  static async open(options: GroupOptions): Promise<Group> {
    const group = new Group(options);
    group.#serve(await group.#start());
    return group;
  }

  get eraser(): HistoryEraser {
    return new HistoryEraser(this.#options, this);
  }

  get digestCheck(): DigestCheck {
    return this.#agreement.comparing;
  }

  /** The id of the last known leader. */
  get leader(): string | undefined {
    return this.#engine?.leader;
  }

  get isLeader(): boolean {
    return this.#engine?.isLeader ?? false;
  }

  /** Reports whether a majority of the voters has an applied entry on disk. */
  isStored(index: number): boolean {
    return index <= (this.#running().storedIndex ?? index);
  }

  get isReadOnly(): boolean {
    return this.#options.isReadOnly === true;
  }

  /** Reports whether the group has no listeners and no work in progress, so that it may be unloaded. */
  get isQuiet(): boolean {
    return this.#listeners.size === 0 && this.#answering.isIdle && this.#running().isQuiet();
  }

  /** The error that stopped this group from applying entries, if any. */
  get fault(): Error | undefined {
    return this.#fault;
  }

  /**
   * Proposes a command and resolves when it has been applied. The command's data must already be validated by its
   * schema. See `proposals.ts`.
   */
  propose(
    command: Command,
    traffic: Traffic,
    timeout: Milliseconds = 0,
  ): Promise<ProposalResponse> {
    return this.#answering.propose(command, traffic, timeout);
  }

  /** Returns the index from which a local read is linearizable. */
  read(timeout: Milliseconds = 0): Promise<ReadPoint> {
    return this.#answering.read(timeout);
  }

  status(): EngineStatus {
    return this.#running().status();
  }

  report(): EngineReport {
    return this.#running().report();
  }

  /** Returns the members, with their store ids and addresses. */
  members(): Members {
    return this.#running().members();
  }

  /** Changes the voters and learners. */
  change(configuration: Configuration): Promise<ConfigurationChange> {
    return this.#running().change(configuration);
  }

  /** Transfers leadership to the given voter, or by default to the most up-to-date voter. */
  transfer(to: string | undefined, why?: string): Promise<ConfigurationChange> {
    return this.#running().transfer(to, why);
  }

  /**
   * Returns the current log time. Queries use it instead of the wall clock, which may have jumped since the last entry.
   */
  now(): Milliseconds {
    return this.#running().now();
  }

  wallClock(): Milliseconds {
    return this.#running().wallClock();
  }

  loops(): readonly LoopStatus[] {
    return [this.#snapshotLoop.status(), this.digestCheck.status()];
  }

  get snapshotStatus(): SnapshotsStatus {
    return this.snapshots.status;
  }

  get dutiesStatus(): { readonly rounds: number; readonly proposed: number } {
    return this.#duties.status;
  }

  /**
   * Registers a listener that is called after each applied entry, in order.
   * @param leapt called with the index of a snapshot installed from another node. `listener` is not called for the
   * entries that the snapshot replaces. Omit this if the listener detects gaps itself.
   * @returns a function that removes the listener.
   */
  onApplied(listener: AppliedListener, leapt: SnapshotListener = () => undefined): () => void {
    this.#listeners.set(listener, leapt);
    return () => this.#listeners.delete(listener);
  }

  committed(frames: readonly Buffer[]): void {
    if (this.#fault !== undefined) return;
    try {
      for (const frame of frames) this.#apply(frame);
    } catch (fault) {
      // The state machine catches errors from rules (I11), so this is a required upgrade or a broken invariant.
      this.#endApplying(fault as Error);
    }
    this.memory.markChanged(this.id.incarnation, this.machine);
    this.#wakeLoops();
    this.advanced.emit();
  }

  async install(index: number): Promise<Milliseconds> {
    await this.#agreement.rootChecking.abandon();
    await this.snapshots.install(index, () => new StateMachine(this.#options));
    this.memory.markChanged(this.id.incarnation, this.machine);
    for (const leapt of this.#listeners.values()) leapt(index);
    this.advanced.emit();
    return this.machine.position.at;
  }

  leaderChanged(): void {
    if (this.#engine !== undefined) this.#duties.poke();
  }

  /**
   * Stops proposing, stops the engine, and writes the unfinished outcome page. Proposals in flight are awaited together
   * with the engine, because without a quorum they only settle when the engine stops. Idempotent.
   */
  async stop(why?: StopReason): Promise<void> {
    this.#answering.stop();
    this.snapshots.stop();
    const proposing = [this.#duties.stop(), this.#snapshotLoop.stop()];
    await this.digestCheck.stop();
    await this.#agreement.rootChecking.stop();
    await Promise.all([this.#engine?.stop(why), ...proposing]);
    this.#listeners.clear();
    this.memory.markUnloaded(this.id.incarnation, this.machine);
    const page = this.machine.unfinishedPage();
    if (page !== undefined && !this.isReadOnly) this.#storePage(page);
  }

  async #start(): Promise<Engine> {
    const applied = await this.snapshots.restore(() => new StateMachine(this.#options));
    this.machine.undo.replayTo(this.#options.log.bounds(this.id).last);
    try {
      return await this.#startEngine(applied);
    } finally {
      await this.#replayedPages.close();
    }
  }

  async #startEngine(applied: number): Promise<Engine> {
    const engine = await this.#options.startEngine({
      group: this.id,
      sink: this,
      applied,
      appliedAt: this.machine.position.at,
      yieldTurn: () => this.#restBetweenChunks(),
      takeSnapshot: () => this.snapshots.take(),
      digestAt: (index) => this.history.digestAt(index),
      digestBefore: (page) => this.history.digestBefore(page),
      keepsHistory: this.#options.retention.kind === 'all',
      opening: (after) => historyFrames(this.#options.newHistory?.(this.machine.tables), after),
      rules: () => this.machine.momentAt(0).rules,
    });
    try {
      // The log has been replayed. Verify that the outcomes match the recorded ones.
      await this.#replayedPages.settle();
      if (this.#fault !== undefined) throw this.#fault;
    } catch (fault) {
      await engine.stop();
      throw fault;
    }
    return engine;
  }

  #createDivergenceChecks(): DivergenceChecks {
    return createDivergenceChecks({
      ...this.#options,
      machine: this.machine,
      fresh: () => new StateMachine(this.#options),
      history: this.history,
      snapshots: this.snapshots,
      engine: () => this.#running(),
      storePage: (page) => this.#storePage(page),
      onDivergence: (fault) => this.#endApplying(fault),
    });
  }

  #serve(engine: Engine): void {
    this.#engine = engine;
    this.memory.markChanged(this.id.incarnation, this.machine);
    if (this.isReadOnly) return;
    this.#snapshotLoop.start();
    this.digestCheck.start();
    this.#duties.poke();
  }

  #running(): Engine {
    if (this.#engine === undefined) throw new Error('the group is still opening');
    return this.#engine;
  }

  #endApplying(fault: Error): void {
    this.#fault = fault;
    // While the group is opening, `open` throws the error instead.
    if (this.#engine !== undefined) this.#options.onFault(fault);
  }

  #apply(frame: Buffer): void {
    const applied = this.machine.apply(decodeEntry(frame));
    this.#answering.cacheOutcome(applied.entry.index, applied.outcome, frame.length);
    if (applied.page !== undefined) this.#recordPage(applied.page);
    if (this.#engine !== undefined) this.#agreement.rootChecking.note(applied);
    this.snapshots.noteApplied(frame.length, applied.entry.type);
    this.memory.trackUndo(this.id.incarnation, this.machine, applied.changes);
    // There are no listeners yet during the replay at startup.
    for (const listener of this.#listeners.keys()) listener(applied, frame);
  }

  /** Wakes the loops once per committed batch. Does nothing during the replay at startup. */
  #wakeLoops(): void {
    if (this.#engine === undefined) return;
    if (this.snapshots.isUrgent) this.#snapshotLoop.poke();
    this.#duties.poke();
  }

  #recordPage(page: FinishedPage): void {
    if (this.#engine === undefined) this.#replayedPages.push(page);
    else this.#storePage(page);
  }

  #storePage({ page, encoded }: FinishedPage): void {
    this.#options.log.putOutcomePage(this.id, page, encoded);
  }

  async #restBetweenChunks(): Promise<void> {
    const { log, yieldTurn } = this.#options;
    await this.#replayedPages.settle();
    // A page of large outcomes can fill the log's write queue, which would then reject the first entry of the term.
    if (!log.admits(this.id, 'control', COMMAND_BYTES_MAX)) await log.flushOutcomes();
    await yieldTurn();
  }

  async #proposeDuty({ type, data }: Duty): Promise<boolean> {
    const answer = await this.propose({ type, data, actor: 'duty' }, 'control');
    return answer.kind === 'answered';
  }

  async #proposeStateRoot(root: Omit<StateRootRow, 'rules'>): Promise<void> {
    if (!this.isLeader) return;
    const data = { ...root, rules: rulesInForce(this.machine.tables) };
    await this.propose({ type: 'state_root', data, actor: 'engine' }, 'control');
  }
}

export interface GroupOptions {
  readonly id: GroupId;
  readonly log: Log;
  readonly clock: Clock;
  readonly projections: readonly Projection[];
  readonly startEngine: StartEngine;
  /**
   * Returns the history that the log must begin before further entries, or undefined to continue the current history.
   */
  readonly newHistory?: (tables: ReadonlyTables) => NewHistory | undefined;
  /** True for a sealed log. No loops run, and nothing is written when the group stops. */
  readonly isReadOnly?: boolean;
  readonly undo?: UndoLimits;
  /** The memory accounting shared by all groups of a node. Default: no limit. */
  readonly memory?: NodeMemory;
  readonly snapshotInterval: Milliseconds;
  /** If true, any new entry makes a snapshot due at the next interval. */
  readonly snapshotsEveryInterval?: boolean;
  readonly retention: Retention;
  readonly historyBytes: number;
  /** Yields to the event loop between slices of a long task. */
  readonly yieldTurn: () => Promise<void>;
  /** Called when the group can no longer apply entries. The node stops serving. */
  readonly onFault: (fault: Error) => void;
  readonly onLoopError: (loop: string, error: unknown) => void;
}
