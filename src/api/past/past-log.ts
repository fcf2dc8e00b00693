/** The stored past of one group. A running node and the directory of a stopped node both provide this interface. */
import { timestampOf } from '../../log/format/frame.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import type { Group } from '../../protocols/group/group.ts';
import { problem, type Problem } from '../wire/problem.ts';

export interface StoredEntry {
  readonly frame: Buffer;
  /** Undefined if the node stopped before it recorded the outcome. */
  readonly outcome: Uint8Array | undefined;
}

/** A state that folding can start from. Index 0 is the empty state, which needs no snapshot. */
export interface Base {
  readonly index: number;
  readonly bytes: number;
}

export interface PastLog {
  readonly id: GroupId;
  /** Returns the oldest index that was not trimmed, and the newest index that may be read. */
  bounds(): { readonly first: number; readonly last: number };
  /** Returns the last entry with a timestamp at or before `time`, or the index before the oldest entry if there is none. */
  indexAt(time: number): Promise<number>;
  /** Returns the snapshots, newest first. */
  snapshots(): Promise<readonly Base[]>;
  /** Yields the content of a snapshot. Throws at the end if the snapshot is damaged. */
  snapshot(index: number): AsyncIterable<Uint8Array>;
  /** @throws Compacted if `from` was trimmed. */
  read(from: number, to: number): AsyncIterable<readonly StoredEntry[]>;
}

/** The node's event loop splits and copies each chunk, so chunks are small enough not to delay writes. */
const CHUNK_BYTES = 64 * 1024;

export function pastLogOf(
  { id, history, machine }: Group,
  log: Pick<Log, 'bounds' | 'snapshots'>,
): PastLog {
  return {
    id,
    bounds: () => ({ first: log.bounds(id).first, last: machine.position.index }),
    indexAt: (time) => history.indexAt(time),
    snapshots: () => log.snapshots(id).list(),
    async *snapshot(index) {
      yield* await log.snapshots(id).open(index);
    },
    async *read(from, to) {
      // An applied entry may not be on this node's disk yet. Reading it by itself waits until it is.
      if (to > log.bounds(id).last) await history.entry(to);
      yield* history.read(from, { to, bytes: CHUNK_BYTES });
    },
  };
}

/** Returns the states that the kept log continues, newest first. */
export async function basesOf(log: PastLog): Promise<readonly Base[]> {
  const listed = [...(await log.snapshots()), { index: 0, bytes: 0 }];
  const { first, last } = log.bounds();
  return listed.filter(({ index }) => index >= first - 1 && index <= last);
}

/** Returns an entry, or undefined if it was trimmed. */
export async function entryOf(log: PastLog, index: number): Promise<StoredEntry | undefined> {
  if (index < log.bounds().first) return undefined;
  for await (const [entry] of log.read(index, index)) return entry;
  return undefined;
}

/** Returns the timestamp of an entry, or undefined if the entry was trimmed. */
export async function timeOf(log: PastLog, index: number): Promise<number | undefined> {
  const entry = await entryOf(log, index);
  return entry && timestampOf(entry.frame);
}

/** Builds the problem for a state that is older than every base. */
export async function tooOld(log: PastLog): Promise<Problem> {
  const oldest = (await basesOf(log)).at(-1)?.index ?? log.bounds().last;
  const at = await timeOf(log, Math.max(oldest, log.bounds().first));
  const when = at === undefined ? '' : `, of ${new Date(at).toISOString()}`;
  return problem(
    'compacted',
    `the oldest state that this node can rebuild is at entry ${oldest}${when}; ask for a later one, or read a backup; LOG_RETENTION and HISTORY_BUDGET set how much is kept`,
    { oldest, oldest_at: at },
  );
}
