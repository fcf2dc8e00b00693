/**
 * Changes of the members and transfers of leadership, for an operator, a joining node or a leader that stops. Only the
 * leader can carry them out; a follower forwards the request.
 *
 * An operator can only name existing members, so a misspelt name cannot make a majority harder to reach.
 */
import type { Clock } from '../../base/time.ts';
import { isIn, type Member, type Members, membersById, named } from '../../log/format/members.ts';
import type { Configuration, ConfigurationChange, Departure } from '../engine.ts';
import { changeOf, refusedFor } from './change-refusals.ts';
import type { Timing, WantedMembers } from './core/input.ts';
import type { CoreHost } from './core-host.ts';
import type { Forwarding } from './forwarding.ts';
import type { PendingRequests } from './pending-requests.ts';

export interface MembershipChangesOptions {
  readonly nodeId: string;
  readonly host: CoreHost;
  readonly pending: PendingRequests;
  readonly forwarding: () => Forwarding;
  readonly members: () => Members;
  readonly clock: Clock;
  /** Why these should not leave, for people; undefined where they may. */
  readonly objectionTo: (
    leaving: readonly string[],
    staying: readonly string[],
  ) => Promise<string | undefined>;
  /** A leader that goes waits for another for as long as an election may take to begin. */
  readonly timing: Pick<Timing, 'election'>;
}

export class MembershipChanges {
  readonly #options: MembershipChangesOptions;

  constructor(options: MembershipChangesOptions) {
    this.#options = options;
  }

  change(configuration: Configuration): Promise<ConfigurationChange> {
    return this.#named(configuration, (wanted) => this.#change(wanted));
  }

  /** For another node. It may still know a store that somebody has lost since: its names count, and our stores. */
  changeFor({ voters, learners }: WantedMembers): Promise<ConfigurationChange> {
    const names = { voters: voters.map(idOf), learners: learners.map(idOf) };
    return this.#named(names, (wanted) => this.changeHere(wanted));
  }

  /** Takes a store in as a learner; another store under its id has lost its disk and is replaced. */
  admit(member: Member): Promise<ConfigurationChange> {
    const { voters, learners } = this.#options.members();
    const isOther = ({ id }: Member): boolean => id !== member.id;
    return this.#change({
      voters: voters.filter(isOther),
      learners: [...learners.filter(isOther), member],
    });
  }

  /** Writes down where a member is reached now. Only a leader can: it is told others by their names alone. */
  relocate(moved: Member): Promise<ConfigurationChange> {
    const { voters, learners } = this.#options.members();
    const located = (member: Member): Member => (isIn([member], moved) ? moved : member);
    return this.changeHere({ voters: voters.map(located), learners: learners.map(located) });
  }

  /** Lets a learner that has caught up vote. */
  promote(id: string): Promise<ConfigurationChange> {
    const { voters, learners } = this.#options.members();
    return this.change({
      voters: [...voters.map((voter) => voter.id), id],
      learners: learners.map((learner) => learner.id).filter((learner) => learner !== id),
    });
  }

  /** Hands leadership to a voter, or to the one that is furthest. */
  transfer(to: string | undefined, why?: string): Promise<ConfigurationChange> {
    const leader = this.otherLeader;
    if (leader === undefined) return this.transferHere(to, why);
    return this.#options.forwarding().transfer(leader, to);
  }

  /** Who leads, unless it is this node or nobody. */
  get otherLeader(): string | undefined {
    const { host, nodeId } = this.#options;
    return host.leader === nodeId ? undefined : host.leader;
  }

  /** Only nodes that take part already can be named: another joins by `admit`. */
  async #named(
    { voters, learners }: Configuration,
    change: (wanted: WantedMembers) => Promise<ConfigurationChange>,
  ): Promise<ConfigurationChange> {
    const known = membersById(this.#options.members());
    const unknown = [...voters, ...learners].find((id) => !known.has(id));
    if (unknown === undefined)
      return change({ voters: named(known, voters), learners: named(known, learners) });
    const reason = `${unknown} is not a member; start it with --join first`;
    return { kind: 'refused', code: 'unknown-member', reason };
  }

  async changeHere(wanted: WantedMembers): Promise<ConfigurationChange> {
    const { host, pending } = this.#options;
    const refused = await this.#refusalOf(wanted);
    if (refused !== undefined) return refused;
    const { id, settled } = pending.enter(changeOf);
    host.step({ kind: 'change', id, wanted });
    return settled;
  }

  /** @param why said to who leads next; undefined: it was asked to */
  transferHere(to: string | undefined, why?: string): Promise<ConfigurationChange> {
    const { host, pending } = this.#options;
    const { id, settled } = pending.enter(changeOf);
    host.step({ kind: 'transfer', id, to, ...(why === undefined ? {} : { why }) });
    return settled;
  }

  /** Whether this node leads others, and leaves them. */
  mustHandOver(why: Departure): boolean {
    const { host, nodeId, members } = this.#options;
    return why === 'leaving' && members().voters.length > 1 && host.leader === nodeId;
  }

  /** A leader that goes on purpose leaves another behind, so that nobody has to find out that it is gone. */
  async handOver(): Promise<void> {
    const { clock, timing } = this.#options;
    let cancel: () => void = () => undefined;
    const enough = new Promise<void>((resolve) => {
      cancel = clock.after(timing.election.most, resolve);
    });
    await Promise.race([this.transferHere(undefined, 'it stops'), enough]);
    cancel();
  }

  /** What is wanted was worked out from the members of now: it would undo a change that comes while others are asked. */
  async #refusalOf(wanted: WantedMembers): Promise<ConfigurationChange | undefined> {
    const before = this.#membersSince;
    const reason = await this.#objectionTo(wanted);
    if (reason !== undefined) return { kind: 'refused', code: 'history-held', reason };
    return this.#membersSince === before ? undefined : refusedFor('change_pending');
  }

  /** The entry since which they take part who do now. */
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
