/**
 * Collects the steps of a story from the newest to the oldest, and folds runs of like steps into one.
 *
 * Routine steps fold even if they alternate, as the renewals of a lock's holder do with the refusals of a rival. Any other
 * step ends all runs.
 */
import type { StoryStep } from './story.ts';

const ROUTINE: ReadonlySet<string> = new Set([
  'refused',
  'work_extended',
  'work_reserved',
  'lock_renewed',
  'lock_wait_confirmed',
  'gate_renewed',
  'job_set',
  'dc_job_context_updated',
  'workflow_progressed',
  'group_summarized',
  'stats_window_flushed',
  'training_reported',
  'webhook_delivered',
  'webhook_failed',
]);

/** Grants that a holder may renew by asking again. They fold only with their own repetitions. */
const GRANTS: ReadonlySet<string> = new Set(['lock_acquired', 'job_claimed']);

function keyOf({ kind, actor, text }: StoryStep): string {
  return `${kind} ${actor} ${text}`;
}

/** Whether like steps become one, or each stays a step. */
export type Repeats = 'fold' | 'list';

export class StepList {
  readonly #repeats: Repeats;
  readonly #steps: StoryStep[] = [];
  /** The position of each run that an older step can still extend. */
  readonly #runs = new Map<string, number>();

  constructor(repeats: Repeats = 'fold') {
    this.#repeats = repeats;
  }

  get length(): number {
    return this.#steps.length;
  }

  /** Reports whether adding the step would only extend a run. */
  folds(step: StoryStep): boolean {
    return this.#runs.has(keyOf(step));
  }

  /** Adds a step that is older than all others. It may itself be a run. */
  add(step: StoryStep): void {
    if (this.#repeats === 'list') return void this.#steps.push(step);
    const position = this.#runs.get(keyOf(step));
    if (position === undefined) return this.#append(step);
    const { count, last_index, last_at } = this.#steps[position] as StoryStep;
    this.#steps[position] = { ...step, count: count + step.count, last_index, last_at };
  }

  #append(step: StoryStep): void {
    const isRoutine = ROUTINE.has(step.kind);
    if (!isRoutine) this.#runs.clear();
    if (isRoutine || GRANTS.has(step.kind)) this.#runs.set(keyOf(step), this.#steps.length);
    this.#steps.push(step);
  }

  /** Returns the steps, newest first. A run stands where it began. */
  toArray(): StoryStep[] {
    return this.#steps.toSorted((one, other) => other.index - one.index);
  }
}
