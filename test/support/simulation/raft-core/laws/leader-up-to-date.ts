/**
 * A leader's log is at least as up to date as the log of each node that voted for it (Raft §5.4.1). The law checks the
 * candidate's actual log, not the position in its request.
 */
import type { EntryId } from '../../../../../src/protocols/raft/core/entry.ts';
import type { Law } from '../law.ts';
import type { LogImage } from '../log-image.ts';

const NOTHING: EntryId = { term: 0, index: 0 };

export function leaderUpToDate(_observed: unknown, broken: (how: string) => void): Law {
  const candidates = new Map<string, EntryId>();
  return {
    name: 'leader up to date',
    sent: (host, message) => {
      const { issued } = host.disk;
      if (message.kind === 'request_vote' && !message.pre)
        candidates.set(`${host.store} ${message.question}`, issued.last);
      if (message.kind !== 'request_vote_response' || message.pre || !message.granted) return;
      // A vote may be sent late, after entries of the new leader have arrived. Ignore those entries.
      const last = lastBefore(issued, message.term);
      const candidate = candidates.get(`${message.asker} ${message.question}`);
      if (candidate !== undefined && isBehind(candidate, last))
        broken(
          `${host.id}, whose log ends at ${formatEntryId(last)}, votes for ${message.to} of ${formatEntryId(candidate)}`,
        );
    },
  };
}

/** The newest entry of an earlier term. */
function lastBefore({ entries, floor }: LogImage, term: number): EntryId {
  return entries.findLast((entry) => entry.term < term) ?? (floor.term < term ? floor : NOTHING);
}

function isBehind(one: EntryId, other: EntryId): boolean {
  return one.term < other.term || (one.term === other.term && one.index < other.index);
}

function formatEntryId({ term, index }: EntryId): string {
  return `${term}.${index}`;
}
