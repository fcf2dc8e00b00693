/** Advances the commit index, and settles the requests that waited for it. */
import type { EntryId } from './entry.ts';
import type { RequestResult } from './input.ts';
import { invariant } from './bug.ts';
import { settleAll } from './roles.ts';
import type { Raft } from './state.ts';

export function commitTo(raft: Raft, index: number): void {
  if (index <= raft.commit) return;
  const term = raft.log.termOf(index);
  invariant(typeof term === 'number', 'what is not in the log cannot be committed');
  raft.commit = index;
  raft.outbox.trace({ kind: 'commit', index, term });
  settleAll(
    raft,
    raft.waiting.committed({ index, term }, (id, place) => resultOf(raft, id, place)),
  );
}

/**
 * Handles a report that an entry is committed. If the local log has an entry with the same index and term, all earlier
 * entries match too (Log Matching, §5.3), so the commit index advances. Otherwise a later message repeats the commit
 * index. A leader ignores the report, because it computes the commit index itself.
 */
export function learnCommit(raft: Raft, { index, term }: EntryId): void {
  if (raft.role.kind !== 'leader' && raft.log.termOf(index) === term) commitTo(raft, index);
}

/**
 * Returns the result of a proposal that a commit has decided. The result is `unknown` if the proposal's index has been
 * compacted.
 */
function resultOf({ log, commit }: Raft, id: number, place: EntryId): RequestResult {
  if (place.index > commit) return { kind: 'superseded', id };
  const term = log.termOf(place.index);
  if (term === 'compacted') return { kind: 'unknown', id };
  return term === place.term ? { kind: 'committed', id, place } : { kind: 'superseded', id };
}
