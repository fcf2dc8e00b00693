/**
 * Derives the activity of a fleet from recorded facts: counts over time, attempts, deaths and changes of leader.
 *
 * ```
 *  work_added ─▶ waiting ── work_claimed ─▶ running ── completed ─▶ forgotten
 *                 ▲   ▲──── failed, expired, released ──┴─ for good ─▶ ended
 *                 └──────────────────── work_retried ───────────────────┘
 * ```
 *
 * Most facts name only an item, so the queue and the GPUs of each item are kept until it can no longer run. The result
 * depends only on the entries.
 */
import type { Milliseconds } from '../../base/time.ts';
import { decodeEntry } from '../../log/format/command.ts';
import { indexOf, termOf, timestampOf } from '../../log/format/frame.ts';
import { unpack } from '../../log/format/message-pack.ts';
import type { Outcome } from '../state-machine/outcome.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import type { NodeFacts } from '../nodes/nodes.ts';
import type { BenchFacts } from '../work-queue/holders/bench.ts';
import type { Facts as WorkFacts } from '../work-queue/facts.ts';
import { type AddedData, itemAt } from '../work-queue/items/new-row.ts';
import { ENDED_MAX } from '../work-queue/items/retention.ts';
import { gpuMilliOf } from '../work-queue/items/shape.ts';
import { isEnd, isGranted, STATUSES, WORK, type WorkRow } from '../work-queue/items/work-table.ts';
import { type Measure, StepCounts } from './step-counts.ts';

/** The ended attempts that are kept one by one. Older ones remain in the counts of their machines. */
export const ATTEMPTS_MAX = 30_000;
const MARKS_MAX = 10_000;
/** Lists may exceed their limits by this much, so that they are cut rarely. */
const SLACK = 1024;

/** The name under which the sum of all queues is counted. */
export const ALL = '';

export const ATTEMPT_ENDS = ['completed', 'failed', 'expired', 'released', 'cancelled'] as const;
type AttemptEnd = (typeof ATTEMPT_ENDS)[number];

export interface ItemKind {
  readonly queue: string;
  readonly gpu_milli: number;
}

export interface RunningAttempt {
  readonly kind: ItemKind;
  readonly node_id: string;
  readonly start: Milliseconds;
}

export interface EndedAttempt {
  readonly work_id: string;
  readonly node_id: string;
  readonly start: Milliseconds;
  readonly end: Milliseconds;
  readonly outcome: AttemptEnd;
}

export const MARK_KINDS = ['dead', 'benched', 'leader'] as const;

export interface Mark {
  readonly kind: (typeof MARK_KINDS)[number];
  readonly node_id: string;
  readonly at: Milliseconds;
  readonly index: number;
}

export interface ActivityPosition {
  index: number;
  term: number;
  at: Milliseconds;
  /** The time from which the activity is known. */
  since: Milliseconds;
  /** The attempts that ended after this time are kept one by one. */
  attemptsSince: Milliseconds;
  /** True if entries were skipped because the log did not have them. */
  hasGap: boolean;
}

type KnownFact = WorkFacts | NodeFacts | BenchFacts;
type Handlers = {
  readonly [Type in KnownFact['type']]?: (fact: Extract<KnownFact, { type: Type }>) => void;
};

const UNKNOWN_KIND: ItemKind = { queue: 'default', gpu_milli: 0 };

export class Activity {
  readonly position: ActivityPosition = {
    index: 0,
    term: 0,
    at: 0,
    since: 0,
    attemptsSince: 0,
    hasGap: false,
  };
  readonly waiting = new Map<string, ItemKind>();
  readonly running = new Map<string, RunningAttempt>();
  /** The items that an operator may retry, oldest first. */
  readonly ended = new Map<string, ItemKind>();
  /** The number of waiting items by queue, and under `ALL`. */
  readonly depths = new Map<string, number>();
  /** In the order of their ends. */
  readonly attempts: EndedAttempt[] = [];
  readonly marks: Mark[] = [];
  readonly totals = new StepCounts();
  readonly queues = new StepCounts();
  readonly machines = new StepCounts();
  #lastKind = UNKNOWN_KIND;
  #frame: Buffer = Buffer.alloc(0);
  /** The data of the current entry. It is decoded only if a fact needs it. */
  #data: unknown;

  readonly #handlers: Handlers = {
    work_added: ({ work_id, position }) => {
      const { queue, requires } = itemAt(this.#commandData() as AddedData, position);
      const kind = this.kindOf(queue, gpuMilliOf(requires));
      this.#take(work_id, 'cancelled');
      this.#count(kind, 'added', 1);
      this.#put(work_id, kind, 'pending');
    },
    work_claimed: ({ work_id, node_id }) =>
      this.#run(work_id, {
        kind: this.#take(work_id, 'expired'),
        node_id,
        start: this.position.at,
      }),
    work_completed: ({ work_id }) => this.#count(this.#take(work_id, 'completed'), 'completed', 1),
    work_failed: ({ work_id, status }) => this.#move(work_id, 'failed', status),
    work_expired: ({ work_id, status }) => this.#move(work_id, 'expired', status),
    work_released: ({ work_id }) => this.#move(work_id, 'released', 'pending'),
    work_cancelled: ({ work_id }) => this.#move(work_id, 'cancelled', 'cancelled'),
    work_retried: ({ work_id, status }) => this.#move(work_id, 'released', status),
    work_dependency_failed: ({ work_id, status }) => this.#move(work_id, 'cancelled', status),
    work_purged: ({ work_ids }) => work_ids.forEach((id) => this.#take(id, 'cancelled')),
    node_state_changed: ({ node_id, state }) => state === 'dead' && this.#mark('dead', node_id),
    node_benched: ({ node_id }) => this.#mark('benched', node_id),
  };

  /** Adds the entry that follows `position`. */
  add(frame: Buffer, outcomeBytes: Uint8Array): void {
    this.#frame = frame;
    this.#data = undefined;
    this.#advance(indexOf(frame), timestampOf(frame));
    if (termOf(frame) !== this.position.term) this.#beginTerm(termOf(frame));
    const outcome = unpack(outcomeBytes) as Outcome;
    if (outcome.kind === 'applied') for (const fact of outcome.facts) this.#note(fact as KnownFact);
  }

  /** Skips to the state of the tables, for a log that lacks the entries in between. The earlier activity stays. */
  skipTo(tables: ReadonlyTables, to: Pick<ActivityPosition, 'index' | 'term' | 'at'>): void {
    this.#advance(to.index, to.at);
    Object.assign(this.position, { term: to.term, hasGap: true });
    for (const work_id of [...this.waiting.keys(), ...this.running.keys()]) this.#take(work_id);
    this.ended.clear();
    for (const status of STATUSES.filter((one) => one !== 'completed'))
      for (const row of tables.of(WORK).select('by_status', [status])) this.#adopt(row);
  }

  /** Returns a kind. The items of a batch share one object. */
  kindOf(queue: string, gpu_milli: number): ItemKind {
    const last = this.#lastKind;
    if (last.queue !== queue || last.gpu_milli !== gpu_milli) this.#lastKind = { queue, gpu_milli };
    return this.#lastKind;
  }

  #advance(index: number, at: Milliseconds): void {
    const { position } = this;
    if (position.index === 0) position.since = at;
    position.index = index;
    position.at = Math.max(position.at, at);
  }

  #note(fact: KnownFact): void {
    this.#handlers[fact.type]?.(fact as never);
  }

  #commandData(): unknown {
    this.#data ??= decodeEntry(this.#frame).data;
    return this.#data;
  }

  /** The entry that names the leader may follow others that open the term. */
  #beginTerm(term: number): void {
    const { type, data } = decodeEntry(this.#frame);
    if (type !== 'no_op') return;
    this.position.term = term;
    if (typeof data['leader_id'] === 'string') this.#mark('leader', data['leader_id']);
  }

  #mark(kind: Mark['kind'], node_id: string): void {
    const { at, index } = this.position;
    if (this.marks.push({ kind, node_id, at, index }) > MARKS_MAX + SLACK)
      this.marks.splice(0, SLACK);
  }

  #adopt(row: WorkRow): void {
    const kind = this.kindOf(row.queue, gpuMilliOf(row.requires));
    if (isGranted(row))
      this.#run(row.work_id, { kind, node_id: row.claimed_by, start: row.claimed_at });
    else this.#put(row.work_id, kind, row.status);
  }

  #move(work_id: string, outcome: AttemptEnd, status: WorkRow['status']): void {
    this.#put(work_id, this.#take(work_id, outcome), status);
  }

  #put(work_id: string, kind: ItemKind, status: WorkRow['status']): void {
    if (isEnd(status)) return this.#keepEnded(work_id, kind);
    this.waiting.set(work_id, kind);
    this.#countWaiting(kind, 1);
  }

  #keepEnded(work_id: string, kind: ItemKind): void {
    if (this.ended.set(work_id, kind).size <= ENDED_MAX + SLACK) return;
    for (const oldest of this.ended.keys()) {
      if (this.ended.size === ENDED_MAX) return;
      this.ended.delete(oldest);
    }
  }

  #run(work_id: string, attempt: RunningAttempt): void {
    this.running.set(work_id, attempt);
    this.#countRunning(attempt, 1);
  }

  /** Removes an item from wherever it is. If it runs, its attempt ends with `outcome`, or without a record. */
  #take(work_id: string, outcome?: AttemptEnd): ItemKind {
    const attempt = this.running.get(work_id);
    if (attempt === undefined) return this.#takeUnheld(work_id);
    this.running.delete(work_id);
    this.#countRunning(attempt, -1);
    if (outcome !== undefined) this.#record(work_id, attempt, outcome);
    return attempt.kind;
  }

  #takeUnheld(work_id: string): ItemKind {
    const kind = this.waiting.get(work_id) ?? this.ended.get(work_id) ?? UNKNOWN_KIND;
    if (this.waiting.delete(work_id)) this.#countWaiting(kind, -1);
    else this.ended.delete(work_id);
    return kind;
  }

  #record(work_id: string, attempt: RunningAttempt, outcome: AttemptEnd): void {
    const { kind, node_id, start } = attempt;
    const end = this.position.at;
    const failures = Number(outcome === 'failed' || outcome === 'expired');
    this.#count(kind, 'failed', failures);
    this.machines.add(end, node_id, 'failed', failures);
    this.machines.add(end, node_id, 'completed', Number(outcome === 'completed'));
    if (this.attempts.push({ work_id, node_id, start, end, outcome }) > ATTEMPTS_MAX + SLACK)
      this.position.attemptsSince = (this.attempts.splice(0, SLACK).at(-1) as EndedAttempt).end;
  }

  #countWaiting(kind: ItemKind, amount: number): void {
    for (const name of [kind.queue, ALL])
      this.depths.set(name, (this.depths.get(name) ?? 0) + amount);
    this.#count(kind, 'waiting', amount);
  }

  #countRunning({ kind, node_id }: RunningAttempt, amount: number): void {
    this.#count(kind, 'running', amount);
    this.#count(kind, 'gpu_milli', amount * kind.gpu_milli);
    this.machines.add(this.position.at, node_id, 'running', amount);
  }

  #count({ queue }: ItemKind, measure: Measure, amount: number): void {
    this.totals.add(this.position.at, ALL, measure, amount);
    this.queues.add(this.position.at, queue, measure, amount);
  }
}
