/**
 * Reads one page of a subject's story, from the newest entry backwards.
 *
 * ```
 *  search ─▶ selection.ts ─▶ steps.ts ─────────────▶ step-list.ts ─▶ attempt-ends.ts
 *  entries   facts, refusals  words, attempt, cause   folds runs      only for a machine
 * ```
 *
 * A page ends between two entries: when it is full, or when the search has taken `SEARCH_MS`. The words of a step do not
 * depend on the page that it is on.
 */
import type { Subject } from '../../base/subject.ts';
import type { ReadonlyTables } from '../state-machine/projection.ts';
import { isGranted, WORK } from '../work-queue/items/work-table.ts';
import { AttemptEnds } from './attempt-ends.ts';
import { searchedFor, selectOccurrences } from './selection.ts';
import { type Repeats, StepList } from './step-list.ts';
import { describeStep } from './steps.ts';
import { type DecidedEntry, Lookups, type StoryLog } from './story-log.ts';
import type { StoryStep } from './story.ts';

export const SEARCH_MS = 1000;

export interface StoryRequest {
  readonly subject: Subject;
  /** The range of indexes, inclusive. */
  readonly from: number;
  readonly to: number;
  /** The number of steps. The steps of the last entry may exceed it. */
  readonly limit: number;
  readonly repeats?: Repeats;
}

export interface StoryPage {
  /** Newest first. */
  readonly steps: readonly StoryStep[];
  /** The `to` of the next page, or undefined if the range is exhausted. */
  readonly next: number | undefined;
}

export async function readStory(
  log: StoryLog,
  tables: ReadonlyTables,
  request: StoryRequest,
): Promise<StoryPage> {
  const lookups = new Lookups(log, tables);
  const page = await new PageReader(log, lookups, request).read();
  if (!request.subject.startsWith('machine:')) return page;
  const steps = await new AttemptEnds(log, lookups).addTo(page.steps, (claim) =>
    isHeld(tables, claim),
  );
  return { ...page, steps };
}

function isHeld(tables: ReadonlyTables, { work_id, token }: StoryStep): boolean {
  const row = tables.of(WORK).get(String(work_id));
  return row !== undefined && isGranted(row) && row.token === token;
}

class PageReader {
  readonly #log: StoryLog;
  readonly #lookups: Lookups;
  readonly #request: StoryRequest;
  readonly #steps: StepList;

  constructor(log: StoryLog, lookups: Lookups, request: StoryRequest) {
    this.#log = log;
    this.#lookups = lookups;
    this.#request = request;
    this.#steps = new StepList(request.repeats);
  }

  async read(): Promise<StoryPage> {
    const next = await this.#search();
    return { steps: this.#steps.toArray(), next };
  }

  async #search(): Promise<number | undefined> {
    const { subject, from, to } = this.#request;
    const search = { subjects: searchedFor(subject), from, to, newestFirst: true };
    for await (const { entries, covered } of this.#log.search(search)) {
      const next = (await this.#addAll(entries)) ?? this.#stopIfLate(covered);
      if (next !== undefined) return next;
    }
    return undefined;
  }

  #stopIfLate(covered: number): number | undefined {
    return this.#log.elapsed() > SEARCH_MS && covered > this.#request.from
      ? covered - 1
      : undefined;
  }

  /** Returns the index at which the next page begins, if this one ends among the entries. */
  async #addAll(entries: readonly DecidedEntry[]): Promise<number | undefined> {
    for (const decided of entries) {
      const steps = await this.#stepsOf(decided);
      if (!this.#hasRoomFor(steps)) return decided.entry.index;
      steps.toReversed().forEach((step) => this.#steps.add(step));
      const next = this.#stopIfLate(decided.entry.index);
      if (next !== undefined) return next;
    }
    return undefined;
  }

  #hasRoomFor(steps: readonly StoryStep[]): boolean {
    return (
      this.#steps.length < this.#request.limit || steps.every((step) => this.#steps.folds(step))
    );
  }

  async #stepsOf(decided: DecidedEntry): Promise<readonly StoryStep[]> {
    const steps: StoryStep[] = [];
    for (const occurrence of selectOccurrences(decided, this.#request.subject))
      steps.push(await describeStep(occurrence, this.#lookups));
    return steps;
  }
}
