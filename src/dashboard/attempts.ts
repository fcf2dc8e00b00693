/** Derives the attempts of an item from the steps of its story, because its row describes only the newest. */
import type { StoryStep } from '../projections/why/story.ts';

export interface Attempt {
  /** From 1. Every claim counts, as it does for the output. */
  readonly number: number;
  readonly claim: StoryStep;
  /** Undefined while the attempt lasts. */
  readonly end: StoryStep | undefined;
  readonly outcome: string;
}

const OUTCOMES: Readonly<Record<string, string>> = {
  work_completed: 'completed',
  work_failed: 'failed',
  work_expired: 'lost',
  work_released: 'given back',
  work_cancelled: 'cancelled',
};

/**
 * Returns the attempts, newest first.
 * @param steps the story, newest first. It may lack its beginning, and may include an earlier item with the same id.
 * @param claims the number of claims that the item has had
 */
export function attemptsOf(
  id: string,
  steps: readonly StoryStep[],
  claims: number,
): readonly Attempt[] {
  const own = steps.filter(({ work_id }) => work_id === id);
  const added = own.findIndex(({ kind }) => kind === 'work_added');
  const life = added === -1 ? own : own.slice(0, added);
  const places = [...life.keys()].filter((place) => life[place]?.kind === 'work_claimed');
  const newest = added === -1 ? claims : places.length;
  return places.map((place, age) =>
    attemptOf(newest - age, life[place] as StoryStep, life.slice(places[age - 1] ?? 0, place)),
  );
}

/** A result may be accepted after its lease has ended, so the newest end with the claim's token counts. */
function attemptOf(number: number, claim: StoryStep, later: readonly StoryStep[]): Attempt {
  const ends = later.filter(({ kind }) => kind in OUTCOMES);
  const end = ends.find(({ token }) => token === claim.token) ?? ends.at(-1);
  return {
    number,
    claim,
    end,
    outcome: end === undefined ? 'running' : String(OUTCOMES[end.kind]),
  };
}
