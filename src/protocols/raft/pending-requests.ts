/**
 * Maps the core's request ids for proposals, reads, changes and transfers to promises. The promise of a committed entry
 * resolves after the entry is applied, so that its outcome is available.
 *
 * This class has no limit of its own, because requests are limited where they are accepted. `end` settles all remaining
 * requests.
 */
import { CHANGE_IN_DOUBT, refuseChange } from '../replica/change-refusals.ts';
import type { ConfigurationChange, EngineRefusal, ProposalResult, ReadPoint } from '../engine.ts';
import type { Refusal, RequestResult } from './core/input.ts';
import { Waiters } from '../../base/waiters.ts';

export type Settlement =
  | { readonly kind: 'applied'; readonly index: number; readonly term: number }
  | {
      readonly kind: 'refused';
      readonly code: EngineRefusal;
      readonly reason: Refusal;
      readonly leader_id?: string;
    }
  | { readonly kind: 'unknown' };

type SettlementCallback = (settlement: Settlement) => void;

interface Parked {
  readonly index: number;
  readonly term: number;
  readonly answer: SettlementCallback;
}

/** Maps the core's refusal reasons to the engine's refusal codes. */
const CODES: Readonly<Record<Refusal, EngineRefusal>> = {
  not_leader: 'not-leader',
  no_leader: 'no-leader',
  transferring: 'no-leader',
  uncommitted_full: 'backpressure',
  disk_failed: 'no-leader',
  change_pending: 'backpressure',
  invalid_members: 'not-leader',
  unknown_member: 'not-leader',
  not_caught_up: 'backpressure',
};

export class PendingRequests {
  readonly #waiting = new Waiters<SettlementCallback>();
  /** Requests that are committed and wait to be applied, in index order. */
  #parked: Parked[] = [];
  #applied: number;
  #isOver = false;

  /** @param applied the index that is already applied */
  constructor(applied: number) {
    this.#applied = applied;
  }

  /** Whether no request is pending. */
  get isEmpty(): boolean {
    return this.#waiting.size === 0 && this.#parked.length === 0;
  }

  /**
   * Registers a request.
   *
   * @param as converts the settlement to the caller's result
   * @returns the id to pass to the core, and the promise of the result
   */
  register<Told>(as: (settlement: Settlement) => Told): {
    readonly id: number;
    readonly settled: Promise<Told>;
  } {
    let id = 0;
    const settled = new Promise<Told>((resolve) => {
      id = this.#waiting.add((settlement) => resolve(as(settlement)));
    });
    // A caller that awaited something else first can get here after `end`.
    if (this.#isOver) this.#answerAll();
    return { id, settled };
  }

  settle(settled: RequestResult): void {
    const answer = this.#waiting.take(settled.id);
    if (answer !== undefined) this.#resolve(answer, settled);
  }

  /** Resolves the requests that waited for an index up to `index` to be applied. */
  applied(index: number): void {
    this.#applied = index;
    if (this.#parked.length === 0) return;
    const parked = this.#parked;
    this.#parked = [];
    for (const one of parked) this.#park(one);
  }

  /** Resolves when `index` is applied. Used for proposals that were forwarded to the leader. */
  whenApplied(index: number, term: number): Promise<Settlement> {
    return new Promise((answer) => this.#park({ index, term, answer }));
  }

  /** Settles all pending and future requests as `unknown`, because their entries may or may not commit. */
  end(): void {
    this.#isOver = true;
    this.#answerAll();
  }

  #answerAll(): void {
    for (const answer of this.#waiting.takeAll()) answer({ kind: 'unknown' });
    for (const { answer } of this.#parked) answer({ kind: 'unknown' });
    this.#parked = [];
  }

  #park(parked: Parked): void {
    if (parked.index <= this.#applied) answerApplied(parked);
    else if (this.#isOver) parked.answer({ kind: 'unknown' });
    else this.#parked.push(parked);
  }

  #resolve(answer: SettlementCallback, settled: RequestResult): void {
    if (isEnded(settled)) return answer(outcomeOf(settled));
    const { index, term } = placeOf(settled);
    this.#park({ index, term, answer });
  }
}

type Ended = Extract<RequestResult, { kind: 'superseded' | 'unknown' | 'refused' }>;
type Granted = Exclude<RequestResult, Ended>;

function answerApplied({ index, term, answer }: Parked): void {
  answer({ kind: 'applied', index, term });
}

const ENDED: readonly RequestResult['kind'][] = ['superseded', 'unknown', 'refused'];

function isEnded(settled: RequestResult): settled is Ended {
  return ENDED.includes(settled.kind);
}

/** Returns the index that must be applied before the request resolves, with its term. The index is 0 for a transfer. */
function placeOf(settled: Granted): Pick<Parked, 'index' | 'term'> {
  if (settled.kind === 'committed') return settled.place;
  return { index: settled.kind === 'readable' ? settled.index : 0, term: 0 };
}

function outcomeOf(settled: Ended): Settlement {
  if (settled.kind === 'unknown') return { kind: 'unknown' };
  // A superseded proposal was definitely not applied, so the caller may retry it with the next leader.
  if (settled.kind === 'superseded') return refusal('no_leader', undefined);
  return refusal(settled.reason, settled.leader);
}

function refusal(reason: Refusal, leader: string | undefined): Settlement {
  const refused = { kind: 'refused', code: CODES[reason], reason } as const;
  return leader === undefined ? refused : { ...refused, leader_id: leader };
}

export function toProposalResult(settlement: Settlement): ProposalResult {
  if (settlement.kind === 'unknown') return { kind: 'unknown' };
  if (settlement.kind === 'applied')
    return { kind: 'committed', index: settlement.index, term: settlement.term };
  const { code, leader_id } = settlement;
  return leader_id === undefined ? { kind: 'refused', code } : { kind: 'refused', code, leader_id };
}

/** Converts the settlement of a membership change or leadership transfer to the engine's result type. */
export function toChangeResult(settlement: Settlement): ConfigurationChange {
  if (settlement.kind === 'applied') return { kind: 'changed', index: settlement.index };
  return settlement.kind === 'refused' ? refuseChange(settlement.reason) : CHANGE_IN_DOUBT;
}

export function toReadPoint(settlement: Settlement): ReadPoint {
  if (settlement.kind === 'applied') return { kind: 'at', index: settlement.index };
  return settlement.kind === 'refused' ? settlement : { kind: 'refused', code: 'no-leader' };
}

/** Returns a promise that is already resolved with a refusal. */
export function refuseNow(
  code: EngineRefusal,
): Promise<{ readonly kind: 'refused'; readonly code: EngineRefusal }> {
  return Promise.resolve({ kind: 'refused', code });
}
