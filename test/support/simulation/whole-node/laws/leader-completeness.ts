/** I2: leader completeness (Raft, figure 3): a new leader's log has everything that was committed before its term. */
import { readStamp } from '../../../../../src/log/format/frame.ts';
import type { Chronicle } from '../chronicle.ts';
import type { Law, Observed } from '../law.ts';

export function leaderCompleteness(
  { chronicles, etcd }: Observed,
  broken: (how: string) => void,
): Law {
  const name = 'I2: leader completeness';
  // On etcd a new leader has applied the whole log, but need not have it on disk yet.
  if (etcd !== undefined) return { name };
  return {
    name,
    traced: (node, group, trace) => {
      if (trace.kind !== 'became' || trace.role !== 'leader') return;
      if (node.running === undefined) return;
      const chronicle = chronicles.of(group);
      const { last } = node.running.log.bounds(group);
      // A paused node may learn of its election late, after a later term has committed more entries.
      if (termAt(chronicle, chronicle.last) > trace.term) return;
      if (last >= chronicle.last || termAt(chronicle, last + 1) >= trace.term) return;
      broken(
        `${node.id} leads term ${trace.term} with a log up to ${last}, but ${chronicle.last} of ${group.id} was applied before`,
      );
    },
  };
}

/** Returns 0 if no node has applied the index. */
function termAt(chronicle: Chronicle, index: number): number {
  const decided = chronicle.at(index);
  return decided === undefined ? 0 : readStamp(decided.frame).term;
}
