/** Dispatches each event to the laws that handle it, and collects their violations. */
import { decodeEntry } from '../../../../src/log/format/command.ts';
import type { Outcome } from '../../../../src/projections/state-machine/outcome.ts';
import { unpack } from '../../../../src/log/format/message-pack.ts';
import type { Violation } from '../raft-core/laws.ts';
import type { Applied, Law, LawMaker, Observed } from './law.ts';
import { acknowledgedIsKept } from './laws/acknowledged-is-kept.ts';
import { answeredIsDurable } from './laws/answered-is-durable.ts';
import { answeredIsInEtcd } from './laws/answered-is-in-etcd.ts';
import { bounded } from './laws/bounded.ts';
import { cleanExit } from './laws/clean-exit.ts';
import { durableBeforeAnswer } from './laws/durable-before-answer.ts';
import { exactlyOnce } from './laws/exactly-once.ts';
import { failedRulesChangeNothing } from './laws/failed-rules-change-nothing.ts';
import { fenced } from './laws/fenced.ts';
import { inOrder } from './laws/in-order.ts';
import { leaderCompleteness } from './laws/leader-completeness.ts';
import { leasesAreKept } from './laws/leases-are-kept.ts';
import { linearizable } from './laws/linearizable.ts';
import { logMatching } from './laws/log-matching.ts';
import { monotone } from './laws/monotone.ts';
import { noRuleFaults } from './laws/no-rule-faults.ts';
import { noSilentGap } from './laws/no-silent-gap.ts';
import { nothingStuck } from './laws/nothing-stuck.ts';
import { oneLeaderPerTerm } from './laws/one-leader-per-term.ts';
import { oneVotePerTerm } from './laws/one-vote-per-term.ts';
import { replayedIsLive } from './laws/replayed-is-live.ts';
import { samePrefix } from './laws/same-prefix.ts';
import type { Group } from '../../../../src/protocols/group/group.ts';
import type { SimulatedNode } from './node.ts';

export const LAWS: readonly LawMaker[] = [
  oneLeaderPerTerm,
  oneVotePerTerm,
  leaderCompleteness,
  logMatching,
  monotone,
  durableBeforeAnswer,
  answeredIsDurable,
  answeredIsInEtcd,
  acknowledgedIsKept,
  inOrder,
  samePrefix,
  replayedIsLive,
  exactlyOnce,
  fenced,
  leasesAreKept,
  noSilentGap,
  nothingStuck,
  bounded,
  cleanExit,
  noRuleFaults,
  failedRulesChangeNothing,
  linearizable,
];

type LawEvent = Exclude<keyof Law, 'name'>;

export class Laws {
  readonly violations: Violation[] = [];
  readonly #observed: Observed;
  readonly #laws: readonly Law[];
  readonly #watching = new Map<LawEvent, readonly Law[]>();

  constructor(observed: Observed) {
    this.#observed = observed;
    this.#laws = LAWS.map((make) => {
      const law: Law = make(observed, (how) => this.violations.push({ law: law.name, how }));
      return law;
    });
  }

  /** Dispatches an event to the laws that handle it. */
  tell<M extends LawEvent>(event: M, ...told: Parameters<NonNullable<Law[M]>>): void {
    for (const law of this.#watchers(event))
      (law[event] as ((...what: typeof told) => void) | undefined)?.(...told);
  }

  /** Dispatches `applied`. For the first node to apply an index, also records the entry and dispatches `decided`. */
  applied(node: SimulatedNode, group: Group, applied: Applied): void {
    this.tell('applied', node, group, applied);
    const chronicle = this.#observed.chronicles.of(group.id);
    const { index, frame, outcome } = applied;
    if (chronicle.last + 1 !== index || outcome === undefined) return;
    chronicle.push({ frame, outcome, by: node.id });
    this.tell('decided', group.id, decodeEntry(frame), unpack(Buffer.from(outcome)) as Outcome);
  }

  #watchers(event: LawEvent): readonly Law[] {
    const known = this.#watching.get(event);
    if (known !== undefined) return known;
    const watching = this.#laws.filter((law) => law[event] !== undefined);
    this.#watching.set(event, watching);
    return watching;
  }
}
