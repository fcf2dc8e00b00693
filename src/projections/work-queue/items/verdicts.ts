/**
 * Tells those who wait for items whether an item can still complete by itself. An item cannot if it has ended, if it
 * does not exist, or if it waits for the retry of a direct or indirect dependency.
 */
import { z } from 'zod';
import type { ReadonlyTables } from '../../state-machine/projection.ts';
import { isCompleted } from './dependency-failures.ts';
import { ENDED, isEnd, isEnded, STATUSES, WORK, type WorkRow } from './work-table.ts';
import { WORK_COLUMNS } from './work-row.ts';

export const WorkVerdict = z
  .object({
    work_id: WORK_COLUMNS.work_id,
    verdict: z
      .enum([...ENDED, 'blocked', 'unknown'])
      .nullable()
      .describe(
        'The status with which the item ended; `blocked` if it cannot start until somebody retries `blocked_by`; `unknown` if there is no such item; null while it is under way.',
      ),
    status: z.enum(STATUSES).nullable().describe('The status; null if the item is not kept.'),
    attempts: WORK_COLUMNS.attempts,
    claimed_by: WORK_COLUMNS.claimed_by,
    blocked_by: z
      .string()
      .nullable()
      .describe('The direct or indirect dependency that ended or vanished without completing.'),
    result: z
      .record(z.string(), z.unknown())
      .nullable()
      .describe('The result of a completed item that is still kept.'),
    error: z.string().nullable().describe('Why the item ended without completing.'),
    changed_index: WORK_COLUMNS.changed_index,
  })
  .meta({ id: 'WorkVerdict', description: 'How an item has ended, or how it stands.' });
export type WorkVerdict = z.output<typeof WorkVerdict>;

export const NOT_KEPT = {
  status: null,
  attempts: 0,
  claimed_by: null,
  blocked_by: null,
  result: null,
  error: null,
  changed_index: 0,
} as const;

/** Judges items on one state of the tables. Each dependency is examined once, however many items share it. */
export class Verdicts {
  readonly #tables: ReadonlyTables;
  /** The dependency that blocks each examined item, or null. */
  readonly #blockers = new Map<string, string | null>();
  readonly #broken = new Map<string, boolean>();

  constructor(tables: ReadonlyTables) {
    this.#tables = tables;
  }

  of(work_id: string): WorkVerdict {
    const row = this.#tables.of(WORK).get(work_id);
    if (row !== undefined) return this.#ofRow(row);
    const verdict = isCompleted(this.#tables, work_id) ? 'completed' : 'unknown';
    return { work_id, verdict, ...NOT_KEPT };
  }

  #ofRow(row: WorkRow): WorkVerdict {
    const { work_id, status, attempts, claimed_by, result, error, changed_index } = row;
    const known = { status, attempts, claimed_by, blocked_by: null, result, error, changed_index };
    if (isEnd(status)) return { work_id, verdict: status, ...known };
    const blocked_by = this.#blockerOf(row);
    const verdict = blocked_by === null ? null : 'blocked';
    return { work_id, verdict, ...known, blocked_by, error: null };
  }

  /** Searches depth first with its own stack, because a chain of dependencies can be as long as a queue. */
  #blockerOf(start: WorkRow): string | null {
    const stack = [start];
    for (let row = stack.at(-1); row !== undefined; row = stack.at(-1)) {
      if (this.#blockers.has(row.work_id))
        this.#blockers.set((stack.pop() as WorkRow).work_id, this.#blockerAmong(row));
      else stack.push(...this.#enter(row));
    }
    return this.#blockers.get(start.work_id) ?? null;
  }

  /** Marks an item as examined, and returns the dependencies to examine before it is judged. */
  #enter({ work_id, waiting_on }: WorkRow): readonly WorkRow[] {
    this.#blockers.set(work_id, null);
    return waiting_on
      .filter((id) => !this.#blockers.has(id) && !this.#isBroken(id))
      .map((id) => this.#tables.of(WORK).get(id) as WorkRow);
  }

  /** With another policy than `wait`, a duty is about to run or fail the item. */
  #blockerAmong({ waiting_on, on_dependency_failure }: WorkRow): string | null {
    const direct =
      on_dependency_failure === 'wait' ? waiting_on.filter((id) => this.#isBroken(id)) : [];
    return [...direct, ...waiting_on.flatMap((id) => this.#blockers.get(id) ?? [])][0] ?? null;
  }

  /** Reports whether a dependency that is still awaited has ended or was removed. */
  #isBroken(work_id: string): boolean {
    if (!this.#broken.has(work_id)) {
      const row = this.#tables.of(WORK).get(work_id);
      this.#broken.set(work_id, row === undefined || isEnded(row));
    }
    return this.#broken.get(work_id) === true;
  }
}
