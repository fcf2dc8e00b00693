/** Reads what a member of a group has stored beside its entries. */
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import type { HardState } from '../../log/store/hard-state.ts';

const NEW_MEMBER: HardState = { term: 0, vote: '', commit: 0, members: [] };

/**
 * Reads the hard state, and drops the configurations whose entries are not in the log. A configuration can be written
 * to the hard state one batch before its entry, so a crash between the two leaves it without an entry. The first
 * configuration is committed, and is always kept.
 */
export function readHardState(log: Log, group: GroupId): HardState {
  const hard = log.hardState(group) ?? NEW_MEMBER;
  const { last } = log.bounds(group);
  return { ...hard, members: hard.members.filter(({ index }, at) => at === 0 || index <= last) };
}
