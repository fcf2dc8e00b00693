/**
 * The members of a group. A member is identified by its node id **and** its store. A node that lost its disk has a new
 * store, and is no longer the same voter. Only responses from the stores in the configuration count.
 *
 * ```
 *  {A B C}  ──change──▶  joint: {A B C} and {A B D}  ──committed──▶  {A B D}
 *  stable                both majorities decide       proposed once     stable
 * ```
 *
 * Ongaro & Ousterhout 2014, §6 (joint consensus).
 */
import { areValidMembers, LEARNERS_MAX, VOTERS_MAX } from '../../engine.ts';

export { LEARNERS_MAX, VOTERS_MAX };

export interface Member {
  readonly id: string;
  /** The id of the member's store. Every empty disk gets a new id. */
  readonly store: string;
  /** The member's addresses in order of preference. The core does not use them. */
  readonly addresses: readonly string[];
}

export interface Configuration {
  readonly voters: readonly Member[];
  /** The previous voters during a joint configuration. Empty otherwise. */
  readonly outgoing: readonly Member[];
  /** Members that receive entries but do not vote. */
  readonly learners: readonly Member[];
}

/** The configuration of a core that has not learned the members yet. */
export const EMPTY_CONFIGURATION: Configuration = { voters: [], outgoing: [], learners: [] };

export interface Identity {
  readonly id: string;
  readonly store: string;
}

/** Returns `id@store`, the name under which votes are granted and counted. */
export function nameOf({ id, store }: Identity): string {
  return `${id}@${store}`;
}

export function isJoint({ outgoing }: Configuration): boolean {
  return outgoing.length > 0;
}

/** Reports whether the node is a voter. In a joint configuration, either half counts. */
export function isVoter({ voters, outgoing }: Configuration, who: Identity): boolean {
  return names(voters, who) || names(outgoing, who);
}

export function isMember(configuration: Configuration, who: Identity): boolean {
  return isVoter(configuration, who) || names(configuration.learners, who);
}

/**
 * Reports whether the node id is a member only with a different store. The node's disk was then replaced, and its
 * earlier votes and acknowledgements are lost.
 */
export function isReplaced(configuration: Configuration, who: Identity): boolean {
  return !isMember(configuration, who) && membersOf(configuration).has(who.id);
}

/**
 * Returns all members that receive entries, by id. If an id is in both halves of a joint configuration, the store in
 * the newer half is used, because the older store's disk is gone.
 */
export function membersOf({
  voters,
  outgoing,
  learners,
}: Configuration): ReadonlyMap<string, Member> {
  return new Map([...outgoing, ...learners, ...voters].map((member) => [member.id, member]));
}

/** Returns the voters of both halves, by id. */
export function votersOf({ voters, outgoing }: Configuration): ReadonlyMap<string, Member> {
  return new Map([...outgoing, ...voters].map((member) => [member.id, member]));
}

/** Returns the first configuration on the way to the wanted members. It is joint unless the voters are unchanged. */
export function nextConfiguration(
  current: Configuration,
  wanted: Pick<Configuration, 'voters' | 'learners'>,
): Configuration {
  const { voters, learners } = wanted;
  const outgoing = sameVoters(current.voters, voters) ? [] : current.voters;
  return { voters, outgoing, learners };
}

/** Returns the configuration that follows a joint one, which is its newer half. */
export function finalConfiguration({ voters, learners }: Configuration): Configuration {
  return { voters, outgoing: [], learners };
}

/** Reports whether there are 1 to 11 voters, at most 16 learners, and no duplicate ids. */
export function isValid({ voters, learners }: Pick<Configuration, 'voters' | 'learners'>): boolean {
  return areValidMembers({ voters, learners });
}

function names(members: readonly Member[], { id, store }: Identity): boolean {
  return members.some((member) => member.id === id && member.store === store);
}

function sameVoters(before: readonly Member[], after: readonly Member[]): boolean {
  return before.length === after.length && after.every((member) => names(before, member));
}
