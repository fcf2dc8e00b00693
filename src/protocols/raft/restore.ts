/**
 * Reads the initial state of a core from the group's log on disk.
 *
 * The start of each term is found by binary search, with one block read per step. A log has few terms, so startup stays
 * cheap for any log length.
 */
import { timestampOf, termOf } from '../../log/format/frame.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import type { Milliseconds } from '../../base/time.ts';
import { readHardState } from '../replica/stored-state.ts';
import type { EntryId } from './core/entry.ts';
import type { RestoredState } from './core/input.ts';

/**
 * Maximum number of terms to look up, unless more are needed to reach the known commit index. Earlier entries are
 * treated as compacted, so a follower that far behind gets a snapshot.
 */
const TERMS_MAX = 256;

/** @param applied the index that the state machine has already applied from a snapshot and the log */
export async function readRestoredState(
  log: Log,
  group: GroupId,
  applied: number,
): Promise<RestoredState> {
  const { first, last, lastTerm } = log.bounds(group);
  const floor = log.floor(group);
  const { members, ...hard } = readHardState(log, group);
  const committed = Math.max(applied, Math.min(hard.commit, last));
  const terms = await termsOf(log, group, { term: lastTerm, index: last }, committed);
  const [oldest] = terms;
  const isWhole = oldest === undefined || oldest.index === first;
  return {
    hard,
    // Entries before the oldest term that was looked up are treated as compacted.
    floor: isWhole ? floor : oldest,
    terms,
    last: { term: lastTerm, index: last },
    applied,
    configurations: members,
  };
}

/** Returns the timestamp of the last entry on disk, applied or not, or 0 if the log is empty. */
export async function lastStamp(log: Log, group: GroupId): Promise<Milliseconds> {
  const frame = await log.frame(group, log.bounds(group).last);
  return frame === undefined ? 0 : timestampOf(frame);
}

/**
 * Returns the first entry of each term above the floor, in ascending order. The search goes backwards, and stops after
 * `TERMS_MAX` terms once it has passed the commit index.
 */
async function termsOf(
  log: Log,
  group: GroupId,
  last: EntryId,
  committed: number,
): Promise<EntryId[]> {
  const { first } = log.bounds(group);
  const terms: EntryId[] = [];
  let end = last;
  const isEnough = (): boolean => terms.length >= TERMS_MAX && end.index < committed;
  while (end.index >= first && !isEnough()) {
    const begin = await firstOfTerm(log, group, { term: end.term, from: first, to: end.index });
    terms.unshift({ term: end.term, index: begin });
    end = { index: begin - 1, term: begin > first ? await termAt(log, group, begin - 1) : 0 };
  }
  return terms;
}

interface Search {
  readonly term: number;
  readonly from: number;
  /** The index of any entry of the term. */
  readonly to: number;
}

async function firstOfTerm(log: Log, group: GroupId, { term, from, to }: Search): Promise<number> {
  let [low, high] = [from, to];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if ((await termAt(log, group, middle)) < term) low = middle + 1;
    else high = middle;
  }
  return low;
}

async function termAt(log: Log, group: GroupId, index: number): Promise<number> {
  const frame = await log.frame(group, index);
  if (frame === undefined) throw new Error(`entry ${index} of group ${group.id} is not in its log`);
  return termOf(frame);
}
