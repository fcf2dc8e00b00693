/** Appends an entry to the leader's own log. A leader never overwrites entries (§5.3, Leader Append-Only). */
import { membersOf, type Configuration, type Member } from './configuration.ts';
import type { Entry } from './entry.ts';
import type { Refusal } from './input.ts';
import { Progress } from './progress.ts';
import { configurationOf, type Leader, type Raft } from './state.ts';

export function appendOwn(
  raft: Raft,
  leader: Leader,
  frame: Uint8Array,
  configuration?: Configuration,
): Entry {
  const index = raft.log.last.index + 1;
  const entry: Entry = { term: raft.term, index, frame, configuration };
  leader.idleBeats = 0;
  raft.log.append(entry);
  if (configuration !== undefined) {
    activateConfiguration(raft, index, configuration);
    trackMembers(raft, leader, index);
  }
  return entry;
}

/** Returns the reason why the leader cannot append now, or undefined if it can. */
export function appendRefusalOf({ disk, now, options }: Raft, leader: Leader): Refusal | undefined {
  if (disk.failed || disk.isStalled(now, options.timing.disk_timeout)) return 'disk_failed';
  return leader.transfer === undefined ? undefined : 'transferring';
}

/** Makes a configuration take effect. This happens on append, without waiting for the commit (§6). */
export function activateConfiguration(
  raft: Raft,
  index: number,
  configuration: Configuration,
): void {
  raft.history.append({ index, configuration });
  raft.outbox.trace({ kind: 'configuration', index, configuration });
}

/**
 * Updates the leader's progress map to contain exactly the other members. Replication to a new member starts at `next`.
 * Requests a recount, because a smaller set of voters may commit more entries.
 */
export function trackMembers(raft: Raft, leader: Leader, next: number): void {
  const members = membersOf(configurationOf(raft));
  for (const id of leader.progress.keys()) if (!members.has(id)) leader.progress.delete(id);
  for (const member of members.values()) trackMember(raft, leader, member, next);
  leader.recount = true;
}

function trackMember(raft: Raft, { progress }: Leader, { id, store }: Member, next: number): void {
  if (id === raft.id || progress.get(id)?.store === store) return;
  progress.set(id, new Progress(store, next, raft.now));
}
