/**
 * Serves the groups of one subscriber in turn, one at a time. A group is due when it has applied entries or ended. A
 * resting group is loaded only if its cursor is behind, and nothing here keeps it loaded.
 */
import { yieldTurn } from '../../../base/real-clock.ts';
import { sleepUnlessAborted } from '../../../base/sleep.ts';
import type { Milliseconds } from '../../../base/time.ts';
import { liveGroup } from '../../../projections/groups/group-table.ts';
import { sealedLog } from '../../../projections/groups/sealed-logs.ts';
import type { Group } from '../../../protocols/group/group.ts';
import { Compacted } from '../../../log/format/log-error.ts';
import type { Hosting, ServedNode } from '../../state/served-node.ts';
import { problem, type Problem } from '../../wire/problem.ts';
import type { FrameSender } from '../wire/frame-sender.ts';
import { endInMain, type EndReason, goneProblem } from '../wire/group-end.ts';
import { REPLAY_BYTES } from '../entries/subscription.ts';
import type { GroupCursor } from './cursors.ts';
import type { GroupReader } from './group-reader.ts';

/** The pause when an applied entry is not on disk yet, or the node has no memory for a read. */
const PAUSE_MS: Milliseconds = 10;
/** If a log cannot be opened for this long, the client must try another node. */
const UNAVAILABLE_MS_MAX: Milliseconds = 30_000;

interface GroupQueueOptions {
  readonly node: ServedNode;
  readonly hosting: Hosting;
  readonly outlet: FrameSender;
  readonly reader: GroupReader;
  readonly stopped: AbortSignal;
  /** Called when the client has been sent all that a group has. */
  readonly onRead: (cursor: GroupCursor, end: EndReason | undefined) => void;
  readonly onRefused: (found: Problem) => void;
  readonly onError: (error: unknown) => void;
}

export class GroupQueue {
  readonly #options: GroupQueueOptions;
  readonly #due = new Set<GroupCursor>();
  #isRunning = false;
  #reading: Promise<unknown> = Promise.resolve();

  constructor(options: GroupQueueOptions) {
    this.#options = options;
  }

  add(cursor: GroupCursor): void {
    this.#due.add(cursor);
    this.pump();
  }

  /** Serves the due groups while the send buffer has room. */
  pump(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#run().catch(this.#options.onError);
  }

  /** Resolves when no log is being read. It does not wait for a group that is being loaded. */
  async idle(): Promise<void> {
    await this.#reading.catch(() => undefined);
  }

  get #mayRun(): boolean {
    const { outlet, stopped } = this.#options;
    return !stopped.aborted && outlet.isOpen && outlet.hasRoom;
  }

  async #run(): Promise<void> {
    await yieldTurn();
    // The iterator also visits the cursors that are added meanwhile.
    for (const cursor of this.#due) {
      if (!this.#mayRun) break;
      await this.#serve(cursor);
    }
    this.#isRunning = false;
    if (this.#due.size > 0) this.#pumpIfPossible();
  }

  #pumpIfPossible(): void {
    if (this.#mayRun) this.pump();
  }

  async #serve(cursor: GroupCursor): Promise<void> {
    const { node, onRead } = this.#options;
    this.#due.delete(cursor);
    const end = endInMain(node.main, cursor);
    const isRead = this.#isAtHead(cursor) || (await this.#load(cursor));
    if (isRead || isGone(end)) {
      // An ended group may have been added again during the read.
      this.#forgetIfEnded(cursor, end);
      onRead(cursor, end);
    }
    await yieldTurn();
  }

  #forgetIfEnded(cursor: GroupCursor, end: EndReason | undefined): void {
    if (end !== undefined) this.#due.delete(cursor);
  }

  /** Reports, without loading the group, whether it is known to have no further entry. */
  #isAtHead(cursor: GroupCursor): boolean {
    const { node, hosting } = this.#options;
    const { tables } = node.main.machine;
    const sealed = sealedLog(tables, cursor);
    if (sealed !== undefined) return cursor.index >= sealed.sealed_index;
    if (liveGroup(tables, cursor.id)?.state === 'created') return true;
    return isAtOrAfter(cursor.index, hosting.appliedIn(cursor));
  }

  /** Loads and reads a group. Returns whether the cursor has reached its head. */
  async #load(cursor: GroupCursor): Promise<boolean> {
    const group = await this.#options.hosting.load(cursor);
    if (group === undefined) return this.#noteUnavailable(cursor);
    cursor.unavailableSince = undefined;
    const before = cursor.index;
    if (await this.#readIfPossible(group, cursor)) return true;
    this.#due.add(cursor);
    const { node, stopped } = this.#options;
    if (cursor.index === before) await sleepUnlessAborted(node.clock, PAUSE_MS, stopped);
    return false;
  }

  async #readIfPossible(group: Group, cursor: GroupCursor): Promise<boolean> {
    const { replays, answers } = this.#options.node.main.memory;
    if (!this.#mayRun || replays.isFull || answers.isFull) return false;
    replays.take(REPLAY_BYTES);
    const reading = this.#options.reader.read(group, cursor);
    this.#reading = reading;
    return reading
      .catch((error: unknown) => this.#onFailure(error, cursor))
      .finally(() => replays.release(REPLAY_BYTES));
  }

  /** A read may fail because the log was removed under it. The next turn then reports the group's end. */
  #onFailure(error: unknown, cursor: GroupCursor): false {
    if (goneProblem(this.#options.node.main, cursor) !== undefined) return false;
    if (!(error instanceof Compacted)) throw error;
    this.#options.onRefused(trimmedProblem(cursor, error.oldest));
    return false;
  }

  /** The subscription adds the cursor again at its next look at the groups. */
  #noteUnavailable(cursor: GroupCursor): false {
    const { node, onRefused } = this.#options;
    const now = node.clock.monotonic();
    cursor.unavailableSince ??= now;
    if (now - cursor.unavailableSince >= UNAVAILABLE_MS_MAX) onRefused(unavailableProblem(cursor));
    return false;
  }
}

function isGone(end: EndReason | undefined): boolean {
  return end !== undefined && end !== 'sealed';
}

function isAtOrAfter(index: number, applied: number | undefined): boolean {
  return applied !== undefined && index >= applied;
}

function trimmedProblem({ id, incarnation, index }: GroupCursor, oldest: number): Problem {
  return problem(
    'compacted',
    `the entries of ${id} after ${index} are no longer kept; subscribe anew, with a since that its log covers`,
    { group: id, incarnation, requested: index, oldest },
  );
}

function unavailableProblem({ id, incarnation }: GroupCursor): Problem {
  return problem(
    'unknown-group',
    `this node cannot open the log of ${id}@${incarnation}; connect to another node`,
    { group: id, incarnation },
  );
}
