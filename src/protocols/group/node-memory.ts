/**
 * Limits the memory of a node: the rows of all its groups, the commands in flight, and waiting clients.
 *
 * ```
 *  rows ≥ limit, or heap high              commands that create state are rejected (`whenFull: 'refuse'`)
 *  rows ≥ 1.25 · limit, or heap critical   all commands are rejected, except those that free memory or renew a lease
 * ```
 *
 * The rows of an unloaded group count as if it were loaded, because a restart or the loss of a leader loads all groups.
 * A group's engine and empty tables count only while it is loaded. `hosting/groups.ts` limits the number of loaded
 * groups.
 *
 * Each node rejects the commands of its own callers based on its own memory. It always applies committed entries,
 * because an outcome must not depend on the memory of a node.
 */
import type { Command } from '../../log/format/command.ts';
import { PAGE_ENTRIES } from '../../log/format/outcome-page.ts';
import { liveCount } from '../../projections/groups/group-table.ts';
import type { StateMachine } from '../../projections/state-machine/state-machine.ts';
import type { CommandRule } from '../../projections/state-machine/projection.ts';
import { memoryOf } from '../../projections/tables/row-bytes.ts';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import { KEYS, SESSION_WINDOW } from '../../projections/state-machine/sessions.ts';
import { type Change, UNDO_LIMITS, undoBytesOf } from '../../projections/tables/undo-ring.ts';
import type { ProposalResponse } from './proposal-response.ts';
import { ByteBudget, formatMib } from '../../base/byte-budget.ts';
import { ENDED_BYTES_SINCE } from '../../projections/work-queue/items/retention.ts';

/**
 * Finished rows up to this size do not count against the limit. The rules of `main` delete finished rows beyond about
 * this size.
 */
const FINISHED_BYTES_FREE = 96 * 1024 * 1024;
/**
 * The memory of a loaded group without rows. Measured: 55 KiB on a single node, 80 KiB in a cluster, and 16 KiB more on
 * a node that takes writes for the group.
 */
const AWAKE_BYTES = 96 * 1024;
/** The memory of every live group, even when it is unloaded. */
const GROUP_BYTES = 4 * 1024;
/** The heap size of the Buffer object for one outcome in an unfinished page. The buffer's content is off-heap. */
const OUTCOME_BYTES = 128;
/** The memory of an idempotency key and its request fingerprint, in addition to their row. */
const KEY_TEXT_BYTES = 200;
/** Locks, failures and results of running jobs are accepted up to this multiple of the limit. */
const CEILING = 1.25;
/**
 * Commands up to this size bypass the in-flight budget, so large commands cannot block a renewal. The log's write queue
 * bounds their number.
 */
const SMALL_COMMAND_BYTES = 4096;
/** 100,000 results of this size fit into the heap reserve. */
const SHORT_RESULT_BYTES = 256;
/** Long enough for the fleet to finish some work. */
const RETRY_AFTER_SECONDS = 5;

const CREATES_GROUP: ReadonlySet<string> = new Set(['create_group', 'create_job_raft']);

/** Returns the estimated memory of a command while it is in flight. */
export function commandBytes({ type, data }: Command): number {
  return CREATES_GROUP.has(type) ? AWAKE_BYTES : memoryOf(data);
}

export function rowBytes(machine: StateMachine): number {
  return machine.allTables().reduce((sum, { bytes }) => sum + bytes, 0);
}

function isMain(machine: StateMachine): boolean {
  return machine.command('create_group') !== undefined;
}

/**
 * Reports whether a command adds a deduplication row. Sessions, and keys spread over many groups, can add millions of
 * rows. The keys and slots of `main` fit into any heap.
 */
function addsRetryRow({ once }: Command, machine: StateMachine): boolean {
  if (once === undefined) return false;
  return 'session' in once ? once.seq <= SESSION_WINDOW : !isMain(machine);
}

/**
 * Reports whether a large result would be retained. Rules version 1 keeps 100,000 finished rows regardless of their
 * size.
 */
function keepsLongResult({ data }: Command, machine: StateMachine): boolean {
  if (rulesInForce(machine.tables) >= ENDED_BYTES_SINCE) return false;
  return memoryOf(data['result']) + memoryOf(data['error']) > SHORT_RESULT_BYTES;
}

function onlyFrees(command: Command, { whenFull }: CommandRule, machine: StateMachine): boolean {
  if (whenFull !== 'accept') return false;
  return !addsRetryRow(command, machine) && !keepsLongResult(command, machine);
}

function bytesWhileAwake(machine: StateMachine): number {
  if (isMain(machine)) return countedBytes(machine);
  const outcomes = OUTCOME_BYTES * (machine.position.index % PAGE_ENTRIES);
  return countedBytes(machine) + AWAKE_BYTES + outcomes;
}

function countedBytes(machine: StateMachine): number {
  if (!isMain(machine)) return rowBytes(machine) + KEY_TEXT_BYTES * machine.tables.of(KEYS).size;
  const finished = machine
    .allTables()
    .reduce((sum, { endedBytes: bytesOfOver }) => sum + bytesOfOver, 0);
  const groups = GROUP_BYTES * liveCount(machine.tables);
  return rowBytes(machine) + groups - Math.min(finished, FINISHED_BYTES_FREE);
}

/** The measured level of heap usage. */
export type HeapLevel = 'normal' | 'high' | 'critical';

/** Groups are identified by their incarnation, which is 0 for `main`. */
export class NodeMemory {
  readonly limit: number;
  /** The budget for commands in flight. */
  readonly commands: ByteBudget;
  /** The budget for websockets and long-polling claims. */
  readonly clients: ByteBudget;
  /** The budget for reads that wait for an entry. It is separate so that idle workers cannot use it up. */
  readonly reads: ByteBudget;
  /**
   * The budget for large HTTP responses and websocket frames that clients have not read yet. These buffers are
   * off-heap.
   */
  readonly answers: ByteBudget;
  /** The budget for entries that were read for subscribers but not sent yet. These buffers are off-heap. */
  readonly replays: ByteBudget;
  readonly #heap: () => HeapLevel;
  readonly #counted = new Map<number, number>();
  /** Groups whose size is recomputed at the next read of `used`. */
  readonly #changed = new Map<number, StateMachine>();
  #sum = 0;
  readonly #awake = new Set<number>();
  readonly #undoing = new Set<StateMachine>();
  #undoBytes = 0;

  constructor(limit = Number.POSITIVE_INFINITY, heap: () => HeapLevel = () => 'normal') {
    const isTight = (): boolean => heap() === 'critical';
    this.#heap = heap;
    this.limit = limit;
    this.commands = new ByteBudget(limit / 4, isTight);
    this.clients = new ByteBudget(limit / 2, isTight);
    this.reads = new ByteBudget(limit / 4, isTight);
    this.answers = new ByteBudget(4 * limit, () => false);
    this.replays = new ByteBudget(2 * limit, () => false);
  }

  /** The estimated bytes of the rows that count against the limit. */
  get used(): number {
    if (this.#changed.size > 0)
      for (const [group, machine] of this.#changed) this.#count(group, bytesWhileAwake(machine));
    return this.#sum;
  }

  get isHeapFull(): boolean {
    return this.#heap() !== 'normal';
  }

  /** Reports whether memory is low and unloading groups would free much of it. */
  get isCrowdedByGroups(): boolean {
    return this.#awakeShare >= 1 / 4 && (this.used >= (3 / 4) * this.limit || this.isHeapFull);
  }

  /**
   * Reports whether loaded groups fill the memory. Rows alone never prevent loading a group, because its duties may be
   * what frees them.
   */
  get isFullOfGroups(): boolean {
    return this.#awakeShare >= 1 / 2 && this.#isAtLimit();
  }

  get #awakeShare(): number {
    return (AWAKE_BYTES * this.#awake.size) / this.limit;
  }

  markChanged(group: number, machine: StateMachine): void {
    this.#changed.set(group, machine);
    this.#awake.add(group);
  }

  /**
   * Accounts for the undo data of applied changes. All groups except `main` share the budget of one undo ring, and
   * their rings are cleared when it is exceeded.
   */
  trackUndo(group: number, machine: StateMachine, changes: readonly Change[]): void {
    if (group === 0) return;
    this.#undoing.add(machine);
    this.#undoBytes += undoBytesOf(changes);
    if (this.#undoBytes <= UNDO_LIMITS.bytes) return;
    for (const { undo } of this.#undoing) undo.clear();
    this.#undoing.clear();
    this.#undoBytes = 0;
  }

  /** Records that a group was unloaded. Its rows still count until the group has ended. */
  markUnloaded(group: number, machine: StateMachine): void {
    this.#undoing.delete(machine);
    this.#awake.delete(group);
    this.#count(group, countedBytes(machine));
  }

  markEnded(group: number): void {
    this.#count(group, 0);
    this.#counted.delete(group);
    this.#awake.delete(group);
  }

  /** Returns a backpressure rejection, or undefined if the command may be proposed. */
  refusal(command: Command, machine: StateMachine, bytes: number): ProposalResponse | undefined {
    const { type } = command;
    const rule = machine.command(type);
    if (rule?.origin !== 'client') return undefined;
    return this.#isFullFor(command, rule, machine) ? this.#full(type) : this.#busy(type, bytes);
  }

  #isFullFor(command: Command, rule: CommandRule, machine: StateMachine): boolean {
    if (rule.whenFull === 'refuse') return this.#isAtLimit();
    return this.#isAtCeiling() && !onlyFrees(command, rule, machine);
  }

  #isAtLimit(): boolean {
    return this.used + this.commands.used >= this.limit || this.isHeapFull;
  }

  #isAtCeiling(): boolean {
    return this.used >= CEILING * this.limit || this.#heap() === 'critical';
  }

  #count(group: number, bytes: number): void {
    this.#sum += bytes - (this.#counted.get(group) ?? 0);
    this.#counted.set(group, bytes);
    this.#changed.delete(group);
  }

  #full(type: string): ProposalResponse {
    const used = this.used + this.commands.used;
    const heap = used < this.limit ? ', but its heap is almost full' : '';
    return {
      kind: 'refused',
      code: 'backpressure',
      detail:
        `${type} is refused: the state on this node takes ${formatMib(used)} of memory, and the limit is ${formatMib(this.limit)}${heap}; ` +
        'complete or purge work, delete jobs or groups, close sessions, or start the node with a larger --max-old-space-size',
      limit_bytes: this.limit,
      retry_after_seconds: RETRY_AFTER_SECONDS,
    };
  }

  #busy(type: string, bytes: number): ProposalResponse | undefined {
    if (bytes <= SMALL_COMMAND_BYTES || !this.commands.isFull) return undefined;
    return {
      kind: 'refused',
      code: 'backpressure',
      detail: `${type} is refused: the commands in progress on this node have reached their limit of ${formatMib(this.commands.limit)} of memory; send fewer at once`,
      limit_bytes: this.commands.limit,
    };
  }
}
