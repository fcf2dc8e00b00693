/**
 * Surveys the tables for the overview, in slices of a few milliseconds.
 *
 * Callers share a survey that is in progress. A survey that took long is also reused afterwards, so that open
 * dashboards cost a node about a tenth of a core, however many there are.
 */
import { yieldTurn } from '../../base/real-clock.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { QueryMoment, ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { BlockedItems } from '../../projections/why/blocked-items.ts';
import { findFailedItems } from '../../projections/why/failed-items.ts';
import { countFleet, type FleetCount } from '../../projections/why/fleet-view.ts';
import type { ItemAlert } from '../../projections/why/item-groups.ts';
import type { WaitingClaim } from '../../projections/why/machine-verdicts.ts';
import type { Sliced } from '../../projections/why/slices.ts';

const EFFORT_PER_TURN = 1000;
/** A survey of less effort is never reused. */
const REUSED_FROM = 10_000;
const EFFORT_PER_REUSED_MS = 25;
const REUSED_MS_MAX: Milliseconds = 20_000;

export interface SurveyInput {
  readonly tables: ReadonlyTables;
  readonly moment: QueryMoment;
  readonly claims: readonly WaitingClaim[];
}

export interface Survey extends FleetCount {
  readonly itemAlerts: readonly ItemAlert[];
  readonly isPartial: boolean;
  readonly effort: number;
}

function* survey({ tables, moment, claims }: SurveyInput): Sliced<Omit<Survey, 'effort'>> {
  const blocked = new BlockedItems(tables, moment, claims);
  const itemAlerts = [...(yield* blocked.find()), ...(yield* findFailedItems(tables, moment.now))];
  return { itemAlerts, isPartial: blocked.isPartial, ...(yield* countFleet(tables)) };
}

export async function runSurvey(input: SurveyInput): Promise<Survey> {
  const steps = survey(input);
  let [effort, pausedAt] = [0, 0];
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return { ...step.value, effort };
    effort += step.value;
    if (effort - pausedAt < EFFORT_PER_TURN) continue;
    pausedAt = effort;
    await yieldTurn();
  }
}

export class SharedSurvey {
  readonly #clock: Pick<Clock, 'monotonic'>;
  #current: Promise<Survey> | undefined;
  #validUntil: Milliseconds = 0;

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
  }

  get(input: SurveyInput): Promise<Survey> {
    if (this.#current !== undefined && this.#clock.monotonic() < this.#validUntil)
      return this.#current;
    this.#validUntil = Infinity;
    this.#current = runSurvey(input);
    this.#current.then(
      ({ effort }) => this.#keepFor(effort < REUSED_FROM ? 0 : effort / EFFORT_PER_REUSED_MS),
      () => this.#keepFor(0),
    );
    return this.#current;
  }

  #keepFor(time: Milliseconds): void {
    this.#validUntil = this.#clock.monotonic() + Math.min(time, REUSED_MS_MAX);
  }
}
