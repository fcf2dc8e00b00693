/**
 * Writes the core's state to the log, in order, in the same batches as the entries of other groups.
 *
 * ```
 *  snapshot ─▶ truncate ─▶ hard state, with the members ─▶ entries ─▶ durable
 * ```
 *
 * The hard state includes the last committed configuration and all later ones, so that startup finds the members
 * without reading the log. If a snapshot or a truncation removes configurations, the same write updates the hard state.
 * With two writes, a crash between them would leave configurations that are not in the log.
 */
import { stampFrame, timestampOf } from '../../log/format/frame.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { HardState } from '../../log/store/hard-state.ts';
import type { Log } from '../../log/log.ts';
import type { Members, MembersAt } from '../../log/format/members.ts';
import type { LogTime } from '../log-time.ts';
import type { Entry } from './core/entry.ts';
import type { Write } from './core/input.ts';
import { isStamped } from './frames.ts';

export interface PersisterOptions {
  readonly log: Log;
  readonly group: GroupId;
  readonly time: LogTime;
  readonly hard: HardState;
}

export class Persister {
  readonly #options: PersisterOptions;
  #hard: HardState;
  /** Resolves when all writes issued so far are durable. */
  #durable: Promise<void> = Promise.resolve();

  constructor(options: PersisterOptions) {
    this.#options = options;
    this.#hard = options.hard;
  }

  /** The configurations in the hard state, oldest first. The last one is in effect. */
  get members(): readonly MembersAt[] {
    return this.#hard.members;
  }

  /**
   * Stores the initial members of a new cluster with the current term and vote, and resolves when they are durable. If
   * a leader has already replicated configurations, those are kept, and the initial members are inserted before them
   * only while they are uncommitted.
   */
  found(configuration: Members): Promise<void> {
    const { members, commit } = this.#hard;
    const [oldest] = members;
    if (oldest !== undefined && oldest.index <= commit) return this.#durable;
    this.#hard = { ...this.#hard, members: [{ index: 0, configuration }, ...members] };
    this.#durable = this.#options.log.saveHardState(this.#options.group, this.#hard);
    return this.#durable;
  }

  /**
   * Stores the commit index, so that the next start can apply entries without waiting for a leader. Resolves when it is
   * durable.
   */
  saveCommitIndex(commit: number): Promise<void> {
    if (commit <= this.#hard.commit) return this.#durable;
    this.#hard = { ...this.#hard, commit };
    this.#durable = this.#options.log.saveHardState(this.#options.group, this.#hard);
    return this.#durable;
  }

  /** Issues a write. Resolves when this write and all earlier writes are durable. */
  put(write: Write, committed: number): Promise<void> {
    this.#replaceLog(write);
    this.#saveHardState(write, committed);
    if (write.entries.length > 0) this.#append(write.entries);
    return this.#durable;
  }

  #replaceLog(write: Write): void {
    const { snapshot, truncate_from } = write;
    const { log, group } = this.#options;
    const state = this.#rollBackMembers(write);
    if (snapshot !== undefined) {
      const { index, term } = snapshot;
      this.#durable = log.startAfter(group, { index, term }, state);
    }
    if (truncate_from !== undefined) this.#durable = log.truncate(group, truncate_from, state);
  }

  /**
   * Drops the configurations that the write's snapshot or truncation removes. Returns the new hard state, or undefined
   * if nothing changed.
   */
  #rollBackMembers(write: Write): HardState | undefined {
    const members = keptMembers(this.#hard.members, write);
    if (members === this.#hard.members) return undefined;
    this.#hard = { ...this.#hard, members };
    return this.#hard;
  }

  #saveHardState(write: Write, committed: number): void {
    const members = membersAfter(this.#hard.members, write, committed);
    if (write.hard === undefined && members === this.#hard.members) return;
    this.#hard = { ...this.#hard, ...write.hard, members };
    this.#durable = this.#options.log.saveHardState(this.#options.group, this.#hard);
  }

  /**
   * Appends the entries. Entries from a leader are already stamped and come first. This node's own entries are stamped
   * here.
   */
  #append(entries: readonly Entry[]): void {
    const { log, group, time } = this.#options;
    const frames = entries.map(({ frame }) => frame as Buffer);
    const unsealed = frames.findIndex((frame) => !isStamped(frame));
    const own = unsealed === -1 ? frames.length : unsealed;
    if (own > 0) time.resume(timestampOf(frames[own - 1] as Buffer));
    stampEntries(entries.slice(own), time);
    // These entries passed admission control when they were proposed, here or on the leader.
    this.#durable = log.appendAll(group, frames, 'control');
  }
}

/** Stamps the unstamped frames. All entries appended in one turn get the same timestamp. */
function stampEntries(entries: readonly Entry[], time: LogTime): void {
  const last = entries.at(-1);
  if (last === undefined) return;
  const at = time.stamp(last.term);
  for (const { index, term, frame } of entries)
    if (!isStamped(frame as Buffer)) stampFrame(frame as Buffer, { index, term, at });
}

/** Returns the configurations plus those in the write's entries. Returns the same array if the entries contain none. */
function membersAfter(
  members: readonly MembersAt[],
  write: Write,
  committed: number,
): readonly MembersAt[] {
  const appended = write.entries.filter(({ configuration }) => configuration !== undefined);
  if (appended.length === 0) return members;
  const changes = appended.map(({ index, configuration }) => ({ index, configuration }));
  return sinceCommitted([...members, ...(changes as MembersAt[])], committed);
}

function keptMembers(
  members: readonly MembersAt[],
  { snapshot, truncate_from = Number.POSITIVE_INFINITY }: Write,
): readonly MembersAt[] {
  if (snapshot !== undefined)
    return [{ index: snapshot.index, configuration: snapshot.configuration }];
  return members.some(({ index }) => index >= truncate_from)
    ? members.filter(({ index }) => index < truncate_from)
    : members;
}

/** Returns the last committed configuration and all later ones. */
function sinceCommitted(members: readonly MembersAt[], committed: number): readonly MembersAt[] {
  const base = members.findLastIndex(({ index }) => index <= committed);
  return members.slice(Math.max(base, 0));
}
