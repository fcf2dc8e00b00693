/**
 * Holds finished results until the service has decided them, however long that takes.
 *
 * ```
 *  a handler returns ─▶ complete ─▶ accepted, or refused ─▶ the file is removed
 *                          └─▶ no response ─▶ waiting ─▶ read the item ─▶ complete ─▶ …
 *  a file of another process ───────────────────▲  └─▶ the worker stops: the file stays
 * ```
 *
 * After an outage, results go before claims. Otherwise this worker could be granted the item whose result it holds,
 * which would void that result.
 */
import { ConcurrencyLimit } from '../../base/concurrency-limit.ts';
import { sleep, sleepUnlessAborted } from '../../base/sleep.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { Environment } from '../connection/environment.ts';
import type { HandIn, Verdict } from './hand-in.ts';
import type { WorkEvent } from './reporting.ts';
import type { FinishedResult } from './result-files.ts';
import type { ResultStore, StoredCopy } from './result-store.ts';
import { Backoff, isOverloaded } from '../connection/retry-policy.ts';

/** A worker claims nothing that could bring its waiting results above this number. */
export const RESULTS_MAX = 1000;
/** The timeout of one attempt. It grows with each unanswered completion, for large results on slow links. */
const ATTEMPT_MS: Milliseconds = 7_000;
const ATTEMPT_MS_MAX: Milliseconds = 60_000;
const FIRST_ATTEMPT = { retry: false, timeoutMs: ATTEMPT_MS } as const;
/** The limit on concurrent repetitions. It includes their pauses, so it also limits their rate during an outage. */
const REPETITIONS_AT_ONCE = 16;
/** A result stops holding back claims after this many completions failed although the item could be read. */
const PRIORITY_ATTEMPTS = 3;
/** How long a stopping worker goes on with a result that is not on disk. */
const LAST_CHANCE_MS: Milliseconds = 30_000;
const SCAN_MS: Milliseconds = 3_000;

type Undecided = Extract<Verdict, { readonly kind: 'undecided' }>;

interface OutboxParts {
  readonly environment: Pick<Environment, 'clock' | 'random'>;
  readonly handIn: HandIn;
  readonly store: ResultStore | undefined;
  /** Aborted when the drain timeout expires. */
  readonly stopping: AbortSignal;
  /** Fails an item whose result the service rejects. Never rejects. */
  readonly failInvalid: (finished: FinishedResult, error: unknown) => Promise<WorkEvent>;
  readonly emit: (event: WorkEvent) => void;
  /** Called when `waiting` or `holdsBackClaims` may have changed. */
  readonly onChange: () => void;
}

interface Delivery {
  readonly finished: FinishedResult;
  readonly copy: StoredCopy | undefined;
  /** True if this process ran the job. */
  readonly isOwn: boolean;
  readonly backoff: Backoff;
  failures: number;
  /** The number of repetitions that read the item, but could not complete it. */
  unanswered: number;
  isOnDisk: boolean;
  /** The monotonic time at which the worker was first seen to be stopping. */
  stoppedAt: Milliseconds | undefined;
}

export class Outbox {
  readonly #parts: OutboxParts;
  readonly #repetitions = new ConcurrencyLimit(REPETITIONS_AT_ONCE);
  readonly #beforeClaims = new Set<Delivery>();
  #waiting = 0;

  constructor(parts: OutboxParts) {
    this.#parts = parts;
  }

  /** The number of results whose first attempt failed, or that were found on disk. */
  get waiting(): number {
    return this.#waiting;
  }

  get holdsBackClaims(): boolean {
    return this.#beforeClaims.size > 0;
  }

  /** Hands in the result of a job that took `jobMs`, and returns the final event. Never rejects. */
  async deliver(finished: FinishedResult, jobMs: Milliseconds): Promise<WorkEvent> {
    const copy = this.#parts.store?.keep(finished, jobMs);
    const verdict = await this.#parts.handIn.sendFirst(finished, FIRST_ATTEMPT);
    if (verdict.kind !== 'completed')
      return this.#insist(this.#delivery(finished, copy, true), verdict);
    copy?.close(true);
    return { kind: 'completed', work_id: finished.work_id };
  }

  /** Starts to hand in the results that other processes left on disk. Never rejects. */
  async recover(): Promise<void> {
    const { store, emit } = this.#parts;
    const found = (await store?.scan(RESULTS_MAX - this.#waiting)) ?? [];
    for (const { finished, copy } of found)
      void this.#insist(this.#delivery(finished, copy, false), undefined).then(emit);
  }

  /** Repeats `recover` until the signal is aborted, for the results of a worker that shares the directory and dies. */
  async keepRecovering(signal: AbortSignal): Promise<void> {
    const { store, environment } = this.#parts;
    if (store === undefined) return;
    while (await sleepUnlessAborted(environment.clock, SCAN_MS, signal)) await this.recover();
  }

  #delivery(finished: FinishedResult, copy: StoredCopy | undefined, isOwn: boolean): Delivery {
    const backoff = new Backoff(this.#parts.environment, 1);
    const counts = { failures: 0, unanswered: 0 };
    return { finished, copy, isOwn, backoff, ...counts, isOnDisk: !isOwn, stoppedAt: undefined };
  }

  async #insist(delivery: Delivery, first: Verdict | undefined): Promise<WorkEvent> {
    this.#waiting += 1;
    let verdict = first ?? (await this.#repeat(delivery, undefined));
    while (verdict.kind === 'undecided' && !this.#isGivenUp(delivery))
      verdict = await this.#repeat(delivery, verdict);
    const event = await this.#conclude(delivery, verdict);
    this.#waiting -= 1;
    this.#setPriority(delivery, false);
    return event;
  }

  #repeat(delivery: Delivery, last: Undecided | undefined): Promise<Verdict> {
    this.#setPriority(delivery, goesBeforeClaims(delivery, last));
    if (last !== undefined) void this.#save(delivery, last);
    return this.#repetitions.run(delivery, 'urgent', async () => {
      if (last === undefined) return this.#attempt(delivery);
      await this.#pause(delivery, last);
      return this.#isGivenUp(delivery) ? last : this.#attempt(delivery);
    });
  }

  async #attempt(delivery: Delivery): Promise<Verdict> {
    const { finished, isOwn, unanswered } = delivery;
    const timeoutMs = Math.min(ATTEMPT_MS * (1 + unanswered), ATTEMPT_MS_MAX);
    const signal = delivery.isOnDisk ? this.#parts.stopping : undefined;
    const options = { retry: false, timeoutMs, signal };
    const verdict = await this.#parts.handIn.checkAndSend(finished, isOwn, options);
    if (verdict.kind === 'undecided' && verdict.isSent) delivery.unanswered += 1;
    return verdict;
  }

  /** Waits before a repetition. The stop of the worker ends the pause, and later pauses are at most a second long. */
  async #pause(delivery: Delivery, { error }: Undecided): Promise<void> {
    if (this.#isGivenUp(delivery)) return;
    const { environment, stopping } = this.#parts;
    const delay = delivery.backoff.next(error);
    if (stopping.aborted) await sleep(environment.clock, Math.min(delay, 1000));
    else await sleepUnlessAborted(environment.clock, delay, stopping);
  }

  /** Writes the result, also if the disk was full before. Reports the wait once it has outlasted one repetition. */
  async #save(delivery: Delivery, { error }: Undecided): Promise<void> {
    const failures = (delivery.failures += 1);
    const path = await delivery.copy?.save();
    delivery.isOnDisk = path !== undefined;
    if (failures !== 2) return;
    const detail = `the result waits in ${placeOf(path)} until the service takes it (${error.message})`;
    this.#parts.emit({ kind: 'kept', work_id: delivery.finished.work_id, detail });
  }

  #isGivenUp(delivery: Delivery): boolean {
    if (!this.#parts.stopping.aborted) return false;
    const now = this.#parts.environment.clock.monotonic();
    delivery.stoppedAt ??= now;
    return delivery.isOnDisk || now - delivery.stoppedAt >= LAST_CHANCE_MS;
  }

  #setPriority(delivery: Delivery, isBeforeClaims: boolean): void {
    if (isBeforeClaims) this.#beforeClaims.add(delivery);
    else this.#beforeClaims.delete(delivery);
    this.#parts.onChange();
  }

  async #conclude(delivery: Delivery, verdict: Verdict): Promise<WorkEvent> {
    if (verdict.kind === 'undecided')
      return leave(delivery, `the worker stops (${verdict.error.message})`);
    if (verdict.kind === 'foreign') return leave(delivery, verdict.cause);
    const event = await this.#eventOf(delivery.finished, verdict);
    delivery.copy?.close(true);
    return event;
  }

  async #eventOf(finished: FinishedResult, verdict: Verdict): Promise<WorkEvent> {
    const { work_id } = finished;
    if (verdict.kind === 'invalid') return this.#parts.failInvalid(finished, verdict.error);
    if (verdict.kind === 'refused')
      return { kind: 'lost', work_id, detail: `the result was refused: ${verdict.cause}` };
    return { kind: 'completed', work_id };
  }
}

/** Under backpressure the service is reachable, and the lease is still being extended. */
function goesBeforeClaims({ unanswered }: Delivery, last: Undecided | undefined): boolean {
  if (last === undefined) return true;
  return !last.isSent || (unanswered < PRIORITY_ATTEMPTS && !isOverloaded(last.error));
}

function placeOf(path: string | undefined): string {
  return path ?? 'memory';
}

/** Ends a delivery that the service has not decided. The file stays for another worker. */
async function leave({ finished: { work_id }, copy }: Delivery, cause: string): Promise<WorkEvent> {
  const path = await copy?.save();
  copy?.close(false);
  return path === undefined
    ? { kind: 'lost', work_id, detail: `the result was not handed in: ${cause}` }
    : {
        kind: 'kept',
        work_id,
        detail: `the result was not handed in, and stays in ${path}: ${cause}`,
      };
}
