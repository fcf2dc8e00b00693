/** Finds the steps that a count stands for, such as the moves of an assignment. */
import type { SubjectKind } from '../base/subject.ts';
import type { StoryStep } from '../projections/why/story.ts';

export interface Subject {
  readonly kind: SubjectKind;
  readonly id: string;
}

export type StoryQuery = Readonly<Partial<{ since: number; until: number; repeats: 'list' }>>;

/** Yields the steps of a subject, newest first. It reads no further than the caller takes. */
export type StepReader = (subject: Subject, query?: StoryQuery) => AsyncIterable<StoryStep>;

/** Yields some steps about a subject, newest first. */
export type Selection = (read: StepReader, subject: Subject) => AsyncIterable<StoryStep>;

/** Selects the steps of a kind since the subject was created. Its id may have had an earlier use. */
function stepsOfKind(kind: string, creation: string): Selection {
  return async function* (read, subject) {
    for await (const step of read(subject)) {
      if (step.kind === creation) return;
      if (step.kind === kind) yield step;
    }
  };
}

export const MOVES = stepsOfKind('job_reassigned', 'job_assigned');

const TRIGGERS = stepsOfKind('training_triggered', 'training_config_added');

async function* completionOf(
  read: StepReader,
  trigger: StoryStep,
  next: StoryStep | undefined,
): AsyncIterable<StoryStep> {
  const run = { kind: 'work', id: String(trigger.work_id) } as const;
  const isInTime = ({ index }: StoryStep): boolean => index < (next?.index ?? Infinity);
  const counts = (step: StoryStep): boolean => step.kind === 'work_completed' && isInTime(step);
  for await (const step of read(run, { since: trigger.at, ...(next && { until: next.at }) }))
    if (counts(step)) yield step;
}

/** A training configuration counts a run that is completed before the next one is triggered. */
export const COMPLETED_RUNS: Selection = async function* (read, subject) {
  let next: StoryStep | undefined;
  for await (const trigger of TRIGGERS(read, subject)) {
    yield* completionOf(read, trigger, next);
    next = trigger;
  }
};

function isLike(one: StoryStep, other: StoryStep): boolean {
  return one.kind === other.kind && one.actor === other.actor && one.text === other.text;
}

/** Selects the steps that are folded into one. Other steps may lie between them. */
export function repeatsOf(run: StoryStep): Selection {
  const isWithin = ({ index }: StoryStep): boolean => index >= run.index && index <= run.last_index;
  const isRepeat = (step: StoryStep): boolean => isLike(step, run) && isWithin(step);
  return async function* (read, subject) {
    for await (const step of read(subject, { since: run.at, until: run.last_at, repeats: 'list' }))
      if (isRepeat(step)) yield step;
  };
}
