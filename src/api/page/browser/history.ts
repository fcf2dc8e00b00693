/**
 * Records queue depths while the dashboard is open. Takes one sample every two seconds and keeps half an hour of
 * samples.
 */
import { useEffect, useState } from 'preact/hooks';
import type { List, Queue } from './responses.ts';
import { get } from './api.ts';
import { REFRESH_MS, startPolling } from './hooks.ts';

const SAMPLES_MAX = 900;
const QUEUES_MAX = 1000;

export interface Sample {
  /** Seconds since the epoch, the unit that the charts use. */
  readonly at: number;
  readonly waiting: number;
  readonly held: number;
  /** Items completed per second since the previous sample. */
  readonly rate: number;
}

interface Reading extends Omit<Sample, 'rate'> {
  readonly completed: number;
}

const readings = new Map<string, Reading[]>();
const listeners = new Set<() => void>();

/** The key of the sum over all queues. It cannot collide with a queue name, because identifiers contain no spaces. */
export const ALL_QUEUES = 'all queues';

function addReading(queue: string, reading: Reading): void {
  const kept = readings.get(queue) ?? [];
  kept.push(reading);
  if (kept.length > SAMPLES_MAX) kept.shift();
  readings.set(queue, kept);
}

function readingOf({ by_status: status, waiting, totals }: Queue, at: number): Reading {
  return { at, waiting, held: status.claimed + status.running, completed: totals.completed };
}

function sumOf(all: readonly Reading[], at: number): Reading {
  const sum = (field: 'waiting' | 'held' | 'completed'): number =>
    all.reduce((total, reading) => total + reading[field], 0);
  return { at, waiting: sum('waiting'), held: sum('held'), completed: sum('completed') };
}

async function sample(): Promise<void> {
  if (document.hidden) return;
  const { items } = await get<List<Queue>>(`/v1/queues?limit=${QUEUES_MAX}`);
  const at = Date.now() / 1000;
  const found = items.map((queue) => ({ name: queue.queue, reading: readingOf(queue, at) }));
  for (const { name, reading } of found) addReading(name, reading);
  addReading(
    ALL_QUEUES,
    sumOf(
      found.map(({ reading }) => reading),
      at,
    ),
  );
  for (const tell of listeners) tell();
}

/** Starts sampling. Called once for the whole dashboard, so that a chart already has data when it is opened. */
export function useSampling(): void {
  // A failed request leaves a gap in the chart. The views display the error.
  useEffect(() => startPolling(() => sample().catch(() => undefined), REFRESH_MS), []);
}

export function useHistory(queue: string): readonly Sample[] {
  const [, setTurn] = useState(0);
  useEffect(() => {
    const tell = (): void => setTurn((turn) => turn + 1);
    listeners.add(tell);
    return () => void listeners.delete(tell);
  }, []);
  return withRates(readings.get(queue) ?? []);
}

function withRates(all: readonly Reading[]): readonly Sample[] {
  return all.map((reading, place) => {
    const before = all[place - 1] ?? reading;
    const seconds = Math.max(reading.at - before.at, 1);
    return { ...reading, rate: Math.max(0, reading.completed - before.completed) / seconds };
  });
}
