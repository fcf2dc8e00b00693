/** Finds how the attempts of a machine ended. The entries that end them name only the item, so they need a second search. */
import { describeEvent } from './steps.ts';
import {
  type DecidedEntry,
  LOOKUP_MS,
  type Lookups,
  type Occurrence,
  occurrencesIn,
  type StoryLog,
} from './story-log.ts';
import type { StoryStep } from './story.ts';

const ENDS: ReadonlySet<string> = new Set([
  'work_completed',
  'work_failed',
  'work_released',
  'work_expired',
  'work_cancelled',
]);

export class AttemptEnds {
  readonly #log: StoryLog;
  readonly #lookups: Lookups;
  readonly #found = new Map<StoryStep, Occurrence>();
  /** The claims whose ends are not found yet, oldest first. */
  #open: readonly StoryStep[] = [];

  constructor(log: StoryLog, lookups: Lookups) {
    this.#log = log;
    this.#lookups = lookups;
  }

  /**
   * Returns the steps, with `end` on each claim that is over.
   * @param steps newest first
   */
  async addTo(
    steps: readonly StoryStep[],
    isHeld: (claim: StoryStep) => boolean,
  ): Promise<StoryStep[]> {
    this.#open = steps.filter((step) => step.kind === 'work_claimed' && !isHeld(step)).toReversed();
    let from: number | undefined = 0;
    while (from !== undefined && this.#open.length > 0) from = await this.#searchFrom(from);
    return Promise.all(
      steps.map(async (step) => {
        const end = this.#found.get(step);
        return end === undefined ? step : { ...step, end: await describeEvent(end, this.#lookups) };
      }),
    );
  }

  /** Searches until half of the open claims are found, because fewer subjects skip more. Returns where to go on. */
  async #searchFrom(index: number): Promise<number | undefined> {
    const subjects = this.#open.map(({ work_id }) => `work:${work_id}` as const);
    const from = Math.max(index, (this.#open[0] as StoryStep).index + 1);
    for await (const { entries, covered } of this.#log.search({
      subjects,
      from,
      to: Infinity,
      newestFirst: false,
    })) {
      entries.forEach((decided) => this.#note(decided));
      if (this.#log.elapsed() > LOOKUP_MS) return undefined;
      if (this.#open.length <= subjects.length / 2) return covered + 1;
    }
    return undefined;
  }

  #note(decided: DecidedEntry): void {
    for (const end of occurrencesIn(decided, ({ type }) => ENDS.has(type))) {
      const claim = this.#open.find(
        ({ work_id, index }) => work_id === end.fact['work_id'] && index < decided.entry.index,
      );
      if (claim === undefined) continue;
      this.#found.set(claim, end);
      this.#open = this.#open.filter((other) => other !== claim);
    }
  }
}
