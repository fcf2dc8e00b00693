/**
 * I1: when an index is first committed, a majority of the voters has it on disk, in both halves of a joint
 * configuration. Disks are looked up by store id, so a wiped disk of the same node does not count.
 */
import type {
  Configuration,
  Member,
} from '../../../../../src/protocols/raft/core/configuration.ts';
import type { EntryId } from '../../../../../src/protocols/raft/core/entry.ts';
import type { Law, Observed } from '../law.ts';

export function committedIsDurable(
  { chronicle, stores }: Observed,
  broken: (how: string) => void,
): Law {
  let checked = 0;
  const majorityHolds = (members: readonly Member[], place: EntryId): boolean => {
    const holders = members.filter(({ store }) => stores.get(store)?.holds(place) === true);
    return holders.length * 2 > members.length;
  };
  const durable = ({ voters, outgoing }: Configuration, place: EntryId): boolean =>
    majorityHolds(voters, place) && (outgoing.length === 0 || majorityHolds(outgoing, place));
  return {
    name: 'committed is durable',
    committed: (host, _from, to) => {
      if (to <= checked) return;
      checked = to;
      const entry = chronicle.at(to)?.entry;
      const { configuration } = host.status;
      if (entry === undefined) return;
      if (!durable(configuration, entry))
        broken(`${host.id} says ${to} is committed before a majority has it on disk`);
    },
  };
}
