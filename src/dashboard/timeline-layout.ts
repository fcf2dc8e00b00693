/** Places the attempts of a machine and the ticks of the time axis. Positions are percentages of the window. */
import type { Timeline, TimelineAttempt } from '../api/responses/overview.ts';

export type Window = Pick<Timeline, 'since' | 'until'>;

export function positionOf(time: number, { since, until }: Window): number {
  return Math.min(100, Math.max(0, (100 * (time - since)) / (until - since)));
}

/** Gives each attempt the first lane that is free at its start. The attempts must be in the order of their starts. */
export function assignLanes(attempts: readonly TimelineAttempt[]): readonly number[] {
  const ends: number[] = [];
  return attempts.map(({ start, end }) => {
    const free = ends.findIndex((taken) => taken <= start);
    const lane = free === -1 ? ends.length : free;
    ends[lane] = end ?? Infinity;
    return lane;
  });
}

const MINUTE = 60_000;
const TICK_STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 240, 360, 720, 1440].map(
  (minutes) => minutes * MINUTE,
);
const TICKS_MAX = 7;
/** The end of the axis has no tick, because its label would be cut. */
const LABEL_SHARE = 0.12;

/** Returns round times of the local day, and the time between them. */
export function ticksOf({ since, until }: Window): {
  readonly step: number;
  readonly times: readonly number[];
} {
  const step = TICK_STEPS.find((one) => until - since <= TICKS_MAX * one) ?? 1440 * MINUTE;
  const offset = new Date(until).getTimezoneOffset() * MINUTE;
  const first = Math.ceil((since - offset) / step) * step + offset;
  const length = Math.floor((until - LABEL_SHARE * (until - since) - first) / step) + 1;
  return { step, times: Array.from({ length }, (_, place) => first + place * step) };
}
