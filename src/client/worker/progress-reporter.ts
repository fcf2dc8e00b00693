/**
 * Sends the progress of a worker's items to its node: at most one request a second, with the newest report of each item.
 * Nodes keep progress only in memory, so unchanged reports are repeated. Errors never reach the handler.
 */
import type { ProgressHeard, ProgressReport } from '../../api/responses/output.ts';
import { sleepUnlessAborted } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { PROGRESS_ITEMS_MAX, PROGRESS_MESSAGE_MAX } from '../../base/work-progress.ts';
import { path } from '../calls/calls.ts';
import type { HeldWork } from '../calls/work-calls.ts';
import type { Post } from './worker-channel.ts';

const INTERVAL_MS: Milliseconds = 1_000;
const REPEAT_MS: Milliseconds = 10_000;
const CALL_MS: Milliseconds = 5_000;

export interface ProgressReporterParts {
  readonly post: Post;
  readonly clock: Clock;
  readonly node_id: string;
}

interface Tracked {
  report: ProgressReport;
  dueAt: Milliseconds;
}

export class ProgressReporter {
  readonly #parts: ProgressReporterParts;
  readonly #signal: AbortSignal;
  /** One entry for each running item that has reported. Entries move to the end when they are sent. */
  readonly #items = new Map<HeldWork, Tracked>();
  #isRunning = false;

  constructor(parts: ProgressReporterParts, signal: AbortSignal) {
    this.#parts = parts;
    this.#signal = signal;
  }

  report(item: HeldWork, fraction: number | null, message = ''): void {
    const { work_id, token } = item;
    const report = { work_id, token, fraction: clamp(fraction), message: shorten(message) };
    this.#items.set(item, { report, dueAt: -Infinity });
    if (!this.#isRunning) void this.#run();
  }

  forget(item: HeldWork): void {
    this.#items.delete(item);
  }

  async #run(): Promise<void> {
    const { clock } = this.#parts;
    this.#isRunning = true;
    do await this.#sendDue();
    while ((await sleepUnlessAborted(clock, INTERVAL_MS, this.#signal)) && this.#items.size > 0);
    this.#isRunning = false;
  }

  async #sendDue(): Promise<void> {
    const now = this.#parts.clock.monotonic();
    const due = [...this.#items]
      .filter(([, { dueAt }]) => dueAt <= now)
      .slice(0, PROGRESS_ITEMS_MAX);
    if (due.length === 0) return;
    for (const [item, tracked] of due) {
      this.#items.delete(item);
      this.#items.set(item, tracked);
    }
    const missed = new Set(await this.#send(due.map(([, { report }]) => report)));
    for (const [{ work_id }, tracked] of due)
      tracked.dueAt = now + REPEAT_MS * Number(!missed.has(work_id));
  }

  /** Returns the ids to send again soon. A node that lags may not know of a claim yet. */
  async #send(items: readonly ProgressReport[]): Promise<readonly string[]> {
    const { post, node_id } = this.#parts;
    const limits = { within: CALL_MS, signal: this.#signal };
    try {
      const heard = await post(path`/v1/nodes/${node_id}/progress`, { items }, limits);
      return (heard as ProgressHeard).ignored;
    } catch {
      return items.map(({ work_id }) => work_id);
    }
  }
}

function clamp(fraction: number | null): number | null {
  return Number.isFinite(fraction) ? Math.min(1, Math.max(0, Number(fraction))) : null;
}

/** Truncation can leave a lone surrogate, which the service rejects. */
function shorten(message: unknown): string {
  return Buffer.from(String(message).slice(0, PROGRESS_MESSAGE_MAX)).toString();
}
