/**
 * Limits the memory of a node: the rows of all its groups, the commands in progress, and clients that wait.
 *
 * ```
 *  rows ≥ limit, or heap high              commands that begin something (`grows`) are refused
 *  rows ≥ 1.25 · limit, or heap critical   all commands are refused, except those that free memory or keep a lease
 * ```
 *
 * The rows of a resting group count as if it were awake, because a start or the death of a leader wakes all groups. Its engine
 * and its empty tables count only while it is awake: `groups.ts` limits how many of those there are.
 *
 * Each node refuses commands of its own callers by its own memory. It always applies committed entries: their outcome must
 * not depend on the memory of a node.
 */
import type { Command } from '../../log/format/command.ts';
import { PAGE_ENTRIES } from '../../log/format/outcome-page.ts';
import { liveCount } from '../../projections/groups/group-table.ts';
import type { Machine } from '../../projections/machine/machine.ts';
import type { CommandRule } from '../../projections/machine/projection.ts';
import { memoryOf } from '../../projections/tables/row-bytes.ts';
import { rulesInForce } from '../../projections/machine/rules.ts';
import { KEYS, SESSION_WINDOW } from '../../projections/machine/sessions.ts';
import { type Change, UNDO_LIMITS, weightOf } from '../../projections/tables/undo-ring.ts';
import type { Answer } from './answer.ts';
import { ByteBudget, inMib } from '../../base/byte-budget.ts';

/** The rules of `main` delete finished rows beyond about this size, so they hold up nothing new. */
const FINISHED_BYTES_FREE = 96 * 1024 * 1024;
/** An awake group without rows. Measured: 55 KiB on a single node, 80 in a cluster, and 16 more where callers write to it. */
const AWAKE_BYTES = 96 * 1024;
/** What every living group takes, also at rest. */
const GROUP_BYTES = 4 * 1024;
/** The buffer of an outcome whose page is not finished; its bytes lie outside the heap. */
const OUTCOME_BYTES = 128;
/** An idempotency key and the fingerprint of its request, besides their row. */
const KEY_TEXT_BYTES = 200;
/** Locks, failures and results of running jobs are taken up to this multiple of the limit. */
const CEILING = 1.25;
/** The queue of the log bounds the number of smaller commands, so a renewal is never refused behind large ones. */
const SMALL_COMMAND_BYTES = 4096;
/** A hundred thousand such results fit into the reserve of the heap. */
const SHORT_RESULT_BYTES = 256;
/** Long enough for a fleet to finish something. */
const RETRY_AFTER_SECONDS = 5;

/** These commands add no row and no text to one, or only to finished rows. */
export const ALWAYS_TAKEN: ReadonlySet<string> = new Set([
  'claim_work',
  'start_work',
  'extend_work',
  'complete_work',
  'release_work',
  'cancel_work',
  'purge_work',
  'pause_queue',
  'resume_queue',
  'set_queue',
  'drain_node',
  'undrain_node',
  'start_job',
  'reassign_job',
  'complete_job_assignment',
  'fail_job_assignment',
  'renew_lock',
  'release_lock',
  'close_session',
  'gate_membership_event',
  'release_lease',
  'release_gate_leadership',
  'release_dc_managers',
  'release_job_leadership',
  'mark_workflow_completed',
  'update_job_status',
  'complete_job',
  'initiate_cancellation',
  'complete_cancellation',
  'delete_job',
  'cleanup_old_jobs',
  'remove_callback',
  'seal',
  'destroy_group',
  'destroy_job_raft',
  'delete_sealed_log',
  'delete_training',
  'delete_webhook',
  'skip_webhook_events',
]);

const CREATES_GROUP: ReadonlySet<string> = new Set(['create_group', 'create_job_raft']);

/** The memory of a command from its proposal to its answer. */
export function commandBytes({ type, data }: Command): number {
  return CREATES_GROUP.has(type) ? AWAKE_BYTES : memoryOf(data);
}

export function rowBytes(machine: Machine): number {
  return machine.allTables().reduce((sum, { bytes }) => sum + bytes, 0);
}

function isMain(machine: Machine): boolean {
  return machine.command('create_group') !== undefined;
}

/** Sessions, and keys in many groups, can add millions of rows. The keys and slots of `main` fit into any heap. */
function addsRetryRow({ once }: Command, machine: Machine): boolean {
  if (once === undefined) return false;
  return 'session' in once ? once.seq <= SESSION_WINDOW : !isMain(machine);
}

/** Rules version 1 keeps 100 000 finished rows, whatever they weigh. */
function keepsLongResult({ data }: Command, machine: Machine): boolean {
  if (rulesInForce(machine.tables) > 1) return false;
  return memoryOf(data['result']) + memoryOf(data['error']) > SHORT_RESULT_BYTES;
}

function onlyFrees(command: Command, machine: Machine): boolean {
  if (!ALWAYS_TAKEN.has(command.type)) return false;
  return !addsRetryRow(command, machine) && !keepsLongResult(command, machine);
}

function bytesWhileAwake(machine: Machine): number {
  if (isMain(machine)) return countedBytes(machine);
  const outcomes = OUTCOME_BYTES * (machine.position.index % PAGE_ENTRIES);
  return countedBytes(machine) + AWAKE_BYTES + outcomes;
}

function countedBytes(machine: Machine): number {
  if (!isMain(machine)) return rowBytes(machine) + KEY_TEXT_BYTES * machine.tables.of(KEYS).size;
  const finished = machine.allTables().reduce((sum, { bytesOfOver }) => sum + bytesOfOver, 0);
  const groups = GROUP_BYTES * liveCount(machine.tables);
  return rowBytes(machine) + groups - Math.min(finished, FINISHED_BYTES_FREE);
}

/** How full the heap is by measurement. */
export type HeapLevel = 'normal' | 'high' | 'critical';

/** Groups are named by their incarnation; that of `main` is 0. */
export class NodeMemory {
  readonly limit: number;
  /** Commands that were proposed and are not answered yet. */
  readonly commands: ByteBudget;
  /** Websockets, and claims that wait. */
  readonly clients: ByteBudget;
  /** Reads that wait for an entry. Idle workers must not crowd them out. */
  readonly reads: ByteBudget;
  /** Long answers over HTTP, and frames of websockets, that their clients have not taken. They lie outside the heap. */
  readonly answers: ByteBudget;
  /** What subscribers have read of the log and not sent yet; outside the heap, too. */
  readonly replays: ByteBudget;
  readonly #heap: () => HeapLevel;
  readonly #counted = new Map<number, number>();
  /** Counted again when the sum is needed. */
  readonly #changed = new Map<number, Machine>();
  #sum = 0;
  readonly #awake = new Set<number>();
  readonly #undoing = new Set<Machine>();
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

  /** An estimate of the rows that count against the limit. */
  get used(): number {
    if (this.#changed.size > 0)
      for (const [group, machine] of this.#changed) this.#count(group, bytesWhileAwake(machine));
    return this.#sum;
  }

  get isHeapFull(): boolean {
    return this.#heap() !== 'normal';
  }

  /** Memory is getting short, and groups that go to rest would give much of it back. */
  get isCrowdedByGroups(): boolean {
    return this.#awakeShare >= 1 / 4 && (this.used >= (3 / 4) * this.limit || this.isHeapFull);
  }

  /** Rows alone never keep a group from waking: its duties may be what frees them. */
  get isFullOfGroups(): boolean {
    return this.#awakeShare >= 1 / 2 && this.#isAtLimit();
  }

  get #awakeShare(): number {
    return (AWAKE_BYTES * this.#awake.size) / this.limit;
  }

  changed(group: number, machine: Machine): void {
    this.#changed.set(group, machine);
    this.#awake.add(group);
  }

  /** The groups besides `main` share the size of one undo ring. When it is used up, their rings begin again. */
  replaced(group: number, machine: Machine, changes: readonly Change[]): void {
    if (group === 0) return;
    this.#undoing.add(machine);
    this.#undoBytes += weightOf(changes);
    if (this.#undoBytes <= UNDO_LIMITS.bytes) return;
    for (const { undo } of this.#undoing) undo.clear();
    this.#undoing.clear();
    this.#undoBytes = 0;
  }

  /** The group leaves memory. Its rows count until it has ended. */
  stopped(group: number, machine: Machine): void {
    this.#undoing.delete(machine);
    this.#awake.delete(group);
    this.#count(group, countedBytes(machine));
  }

  ended(group: number): void {
    this.#count(group, 0);
    this.#counted.delete(group);
    this.#awake.delete(group);
  }

  /** @returns undefined if the command may be proposed */
  refusal(command: Command, machine: Machine, bytes: number): Answer | undefined {
    const { type } = command;
    const rule = machine.command(type);
    if (rule?.origin !== 'client') return undefined;
    return this.#isFullFor(command, rule, machine) ? this.#full(type) : this.#busy(type, bytes);
  }

  #isFullFor(command: Command, { grows }: CommandRule, machine: Machine): boolean {
    if (grows) return this.#isAtLimit();
    return this.#isAtCeiling() && !onlyFrees(command, machine);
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

  #full(type: string): Answer {
    const used = this.used + this.commands.used;
    const heap = used < this.limit ? ', but its heap is almost full' : '';
    return {
      kind: 'refused',
      code: 'backpressure',
      detail:
        `${type} is refused: the state on this node takes ${inMib(used)} of memory, and the limit is ${inMib(this.limit)}${heap}; ` +
        'complete or purge work, delete jobs or groups, close sessions, or start the node with a larger --max-old-space-size',
      limit_bytes: this.limit,
      retry_after_seconds: RETRY_AFTER_SECONDS,
    };
  }

  #busy(type: string, bytes: number): Answer | undefined {
    if (bytes <= SMALL_COMMAND_BYTES || !this.commands.isFull) return undefined;
    return {
      kind: 'refused',
      code: 'backpressure',
      detail: `${type} is refused: the commands in progress on this node have reached their limit of ${inMib(this.commands.limit)} of memory; send fewer at once`,
      limit_bytes: this.commands.limit,
    };
  }
}
