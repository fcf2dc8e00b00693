/** The statuses of items, and the names of their groups in filters. */

/** The statuses of an unclaimed item. A `scheduled` item waits for its `not_before` time or for a dependency. */
export const WAITING = ['scheduled', 'pending'] as const;
/** The statuses of a claimed item. */
export const HELD = ['claimed', 'running'] as const;
/** The terminal statuses. An operator can retry an item in any of them except `completed`. */
export const ENDED = ['completed', 'failed', 'cancelled', 'timeout', 'dead'] as const;
/** The statuses of an item whose last attempt failed or was lost. */
export const FAILURES = ['failed', 'timeout', 'dead'] as const;

export const STATUSES = [...WAITING, ...HELD, ...ENDED] as const;
export type Status = (typeof STATUSES)[number];

const GROUPS = { waiting: WAITING, held: HELD, ended: ENDED, failures: FAILURES } as const;

/** A status, or a group of statuses. */
export type StatusName = Status | keyof typeof GROUPS;
export const STATUS_NAMES = [...STATUSES, ...Object.keys(GROUPS)] as readonly StatusName[];

/** Replaces groups by their statuses, and removes duplicates. */
export function expandStatuses(names: readonly StatusName[]): readonly Status[] {
  const groups: Readonly<Partial<Record<StatusName, readonly Status[]>>> = GROUPS;
  return [...new Set(names.flatMap((name) => groups[name] ?? (name as Status)))];
}

export function isStatusName(word: string): word is StatusName {
  return (STATUS_NAMES as readonly string[]).includes(word);
}
