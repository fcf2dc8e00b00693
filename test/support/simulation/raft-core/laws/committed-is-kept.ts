/**
 * No host drops a committed entry, by truncation or by installing a snapshot. A host that has not reached the term of
 * the commit is exempt: it was not in the quorum, and may get a late message from a deposed leader.
 */
import type { HostState } from '../host-state.ts';
import type { Law, Observed } from '../law.ts';

export function committedIsKept({ chronicle }: Observed, broken: (how: string) => void): Law {
  const loses = (host: HostState, from: number, how: string): void => {
    const entry = host.disk.issued.entry(from);
    const by = chronicle.at(from)?.by ?? Number.POSITIVE_INFINITY;
    if (entry !== undefined && chronicle.isCommitted(entry) && host.status.term >= by)
      broken(`${host.id} ${how} the committed entry ${from}`);
    if (from <= host.commit) broken(`${host.id} ${how} ${from}, below its commit ${host.commit}`);
  };
  return {
    name: 'committed is kept',
    wrote: (host, { truncate_from: from, snapshot }) => {
      if (from !== undefined && from <= host.disk.issued.last.index)
        loses(host, from, 'takes back');
      if (snapshot !== undefined) loses(host, snapshot.index + 1, 'replaces by a snapshot');
    },
  };
}
