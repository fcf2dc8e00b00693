/** Splits an `Activity` into small parts of plain data, and builds it again from them. */
import type { Activity, ItemKind } from './activity.ts';
import type { Resolution } from './step-counts.ts';

/** Increase it when the parts change, or when the same entries give another activity. Stored parts are then discarded. */
export const ACTIVITY_VERSION = 1;

const PART_RECORDS = 1000;

/** The position of a section in `sectionsOf`, and some of its records. */
export type ActivityPart = readonly [section: number, records: readonly unknown[]];

interface Section {
  readonly records: Iterable<unknown>;
  readonly restore: (record: never) => unknown;
}

function listSection<Item>(list: Item[]): Section {
  return { records: list, restore: (item: Item) => list.push(item) };
}

function mapSection<Value>(map: Map<string, Value>, share = (value: Value) => value): Section {
  return { records: map, restore: ([key, value]: [string, Value]) => map.set(key, share(value)) };
}

function resolutionSections(resolution: Resolution): readonly Section[] {
  return [
    { records: [resolution.since], restore: (since: number) => (resolution.since = since) },
    { records: resolution.rows, restore: (row) => resolution.restore(row) },
  ];
}

function sectionsOf(activity: Activity): readonly Section[] {
  const { position, totals, queues, machines } = activity;
  const share = ({ queue, gpu_milli }: ItemKind): ItemKind => activity.kindOf(queue, gpu_milli);
  return [
    { records: [position], restore: (stored: object) => Object.assign(position, stored) },
    mapSection(activity.waiting, share),
    mapSection(activity.ended, share),
    mapSection(activity.running),
    mapSection(activity.depths),
    listSection(activity.attempts),
    listSection(activity.marks),
    ...[totals, queues, machines].flatMap((one) => one.resolutions.flatMap(resolutionSections)),
  ];
}

/** The activity must not change until the iteration ends. */
export function* splitActivity(activity: Activity): Generator<ActivityPart> {
  for (const [section, { records }] of sectionsOf(activity).entries())
    yield* splitSection(section, records);
}

function* splitSection(section: number, records: Iterable<unknown>): Generator<ActivityPart> {
  const pending: unknown[] = [];
  for (const record of records)
    if (pending.push(record) === PART_RECORDS) yield [section, pending.splice(0)];
  yield [section, pending];
}

/** Adds a part to a new activity. The parts must come in the order of `splitActivity`. */
export function restorePart(activity: Activity, [section, records]: ActivityPart): void {
  const { restore } = sectionsOf(activity)[section] as Section;
  for (const record of records) restore(record as never);
}
