/**
 * Carries out membership changes and leadership transfers for an operator, a joining node or a leader that is stopping.
 * Only the leader can make them, so a follower forwards the request.
 *
 * An operator can name only existing members, so a misspelled id cannot make the quorum harder to reach.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { GroupId } from '../../log/format/group.ts';
import {
  includesMember,
  type Member,
  type Members,
  type MembersAt,
  membersById,
  pickMembers,
} from '../../log/format/members.ts';
import {
  type Configuration,
  type ConfigurationChange,
  FORMER_VOTERS_MAX,
  RULES_OF_VOTERS_MAX,
  type StopReason,
  type WantedMembers,
} from '../engine.ts';
import { refuseChange } from './change-refusals.ts';
import type { Forwarder } from './forwarder.ts';

export interface MembershipChangesOptions {
  readonly nodeId: string;
  /** The leader, and the configurations in the log, oldest first. */
  readonly host: { readonly leader: string | undefined; readonly members: readonly MembersAt[] };
  /** This callback and the next make the change on this node. They refuse it if this node does not lead. */
  readonly commitChange: (wanted: WantedMembers) => Promise<ConfigurationChange>;
  readonly commitTransfer: (to: string | undefined, why?: string) => Promise<ConfigurationChange>;
  readonly forwarding: () => Forwarder;
  readonly members: () => Members;
  readonly clock: Clock;
  readonly group?: GroupId;
  /** Returns the rules version in force, which limits the number of voters of `main`. */
  readonly rules?: () => number;
  /** Returns a human-readable reason why the `leaving` nodes must not be removed, or undefined if they may be. */
  readonly objectionTo: (
    leaving: readonly string[],
    staying: readonly string[],
  ) => Promise<string | undefined>;
  /** How long a stopping leader waits for a successor. */
  readonly handOverMs: Milliseconds;
}

const NEEDS_UPGRADE: ConfigurationChange = {
  kind: 'refused',
  code: 'invalid',
  reason: `a cluster has at most ${FORMER_VOTERS_MAX} voters until \`quorate upgrade finish\` has put rules version ${RULES_OF_VOTERS_MAX} in force`,
};

export class MembershipChanges {
  readonly #options: MembershipChangesOptions;

  constructor(options: MembershipChangesOptions) {
    this.#options = options;
  }

  change(configuration: Configuration): Promise<ConfigurationChange> {
    return this.#resolveIds(configuration, (wanted) => this.#change(wanted));
  }

  /**
   * Handles a change forwarded by another node. The sender may list a store that has since been replaced, so only its
   * node ids are used, with the stores from the local configuration.
   */
  changeFor({ voters, learners, actor }: WantedMembers): Promise<ConfigurationChange> {
    const names = { voters: voters.map(idOf), learners: learners.map(idOf), actor };
    return this.#resolveIds(names, (wanted) => this.changeHere(wanted));
  }

  /** Adds a store as a learner. If its node id is a member with another store, that store is lost and is replaced. */
  admit(member: Member): Promise<ConfigurationChange> {
    const { voters, learners } = this.#options.members();
    const isOther = ({ id }: Member): boolean => id !== member.id;
    return this.#change({
      voters: voters.filter(isOther),
      learners: [...learners.filter(isOther), member],
    });
  }

  /**
   * Records a member's new addresses. Works only on the leader, because forwarded changes are resolved by node id
   * alone.
   */
  relocate(moved: Member): Promise<ConfigurationChange> {
    const { voters, learners } = this.#options.members();
    const located = (member: Member): Member => (includesMember([member], moved) ? moved : member);
    return this.changeHere({ voters: voters.map(located), learners: learners.map(located) });
  }

  /** Promotes a learner that has caught up to a voter. */
  promote(id: string): Promise<ConfigurationChange> {
    const { voters, learners } = this.#options.members();
    return this.change({
      voters: [...voters.map((voter) => voter.id), id],
      learners: learners.map((learner) => learner.id).filter((learner) => learner !== id),
    });
  }

  /** Transfers leadership to the given voter, or to the most up-to-date voter if `to` is undefined. */
  transfer(to: string | undefined, why?: string): Promise<ConfigurationChange> {
    const leader = this.otherLeader;
    if (leader === undefined) return this.transferHere(to, why);
    return this.#options.forwarding().transfer(leader, to, why);
  }

  /** The leader's id, or undefined if this node is the leader or there is none. */
  get otherLeader(): string | undefined {
    const { host, nodeId } = this.#options;
    return host.leader === nodeId ? undefined : host.leader;
  }

  /**
   * Resolves node ids to members and calls `change`. Rejects ids that are not members, since new nodes join through
   * `admit`.
   */
  async #resolveIds(
    { voters, learners, actor }: Configuration,
    change: (wanted: WantedMembers) => Promise<ConfigurationChange>,
  ): Promise<ConfigurationChange> {
    const known = membersById(this.#options.members());
    const unknown = [...voters, ...learners].find((id) => !known.has(id));
    if (unknown === undefined)
      return change({
        voters: pickMembers(known, voters),
        learners: pickMembers(known, learners),
        actor,
      });
    const reason = `${unknown} is not a member; start it with --join first`;
    return { kind: 'refused', code: 'unknown-member', reason };
  }

  async changeHere(wanted: WantedMembers): Promise<ConfigurationChange> {
    if (this.#needsUpgrade(wanted)) return NEEDS_UPGRADE;
    return (await this.#refusalOf(wanted)) ?? this.#options.commitChange(wanted);
  }

  /** @param why the reason that is sent to the next leader. Default: "it was asked to". */
  transferHere(to: string | undefined, why?: string): Promise<ConfigurationChange> {
    return this.#options.commitTransfer(to, why);
  }

  /** Reports whether this node is shutting down as the leader of other voters. */
  mustHandOver(why: StopReason): boolean {
    const { host, nodeId, members } = this.#options;
    return why === 'leaving' && members().voters.length > 1 && host.leader === nodeId;
  }

  /** Transfers leadership before a planned stop, so that the followers do not have to detect a failure. */
  async handOver(): Promise<void> {
    const { clock, handOverMs } = this.#options;
    let cancel: () => void = () => undefined;
    const enough = new Promise<void>((resolve) => {
      cancel = clock.after(handOverMs, resolve);
    });
    await Promise.race([this.transferHere(undefined, 'it stops'), enough]);
    cancel();
  }

  /**
   * Returns a refusal if the change would lose history, or if the configuration changed while the peers were queried.
   * `wanted` was derived from the earlier configuration, and would undo that change.
   */
  async #refusalOf(wanted: WantedMembers): Promise<ConfigurationChange | undefined> {
    const before = this.#membersSince;
    const reason = await this.#objectionTo(wanted);
    if (reason !== undefined) return { kind: 'refused', code: 'history-held', reason };
    return this.#membersSince === before ? undefined : refuseChange('change_pending');
  }

  /** Reports whether the change adds voters beyond the limit of an older build that may still be a member. */
  #needsUpgrade({ voters }: WantedMembers): boolean {
    const most = Math.max(FORMER_VOTERS_MAX, this.#options.members().voters.length);
    return voters.length > most && this.#rulesOfMain < RULES_OF_VOTERS_MAX;
  }

  /** Other groups only take back members that `main` has recorded for them, so no version limits them. */
  get #rulesOfMain(): number {
    const { group, rules } = this.#options;
    return group?.id === 'main' && rules !== undefined ? rules() : Number.POSITIVE_INFINITY;
  }

  /** The index of the current configuration entry. */
  get #membersSince(): number | undefined {
    return this.#options.host.members.at(-1)?.index;
  }

  #objectionTo({ voters, learners }: WantedMembers): Promise<string | undefined> {
    const { members, objectionTo } = this.#options;
    const staying = [...voters, ...learners].map(({ id }) => id);
    const leaving = [...membersById(members()).keys()].filter((id) => !staying.includes(id));
    return objectionTo(leaving, staying);
  }

  #change(wanted: WantedMembers): Promise<ConfigurationChange> {
    const leader = this.otherLeader;
    if (leader === undefined) return this.changeHere(wanted);
    return this.#options.forwarding().change(leader, wanted);
  }
}

function idOf({ id }: Member): string {
  return id;
}
