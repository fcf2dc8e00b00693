/**
 * Group membership as stored in hard states, snapshots and configuration entries. A member is identified by both its
 * node and its store, because a node that lost its disk must not count as the same voter.
 */
export interface Member {
  readonly id: string;
  readonly store: string;
  /** Addresses as `host:port`, in order of preference. */
  readonly addresses: readonly string[];
}

export interface Members {
  readonly voters: readonly Member[];
  /** The previous voters during a membership change. Empty at other times. */
  readonly outgoing: readonly Member[];
  readonly learners: readonly Member[];
}

/** A configuration and the index at which it takes effect. */
export interface MembersAt {
  readonly index: number;
  readonly configuration: Members;
}

export const NO_MEMBERS: Members = { voters: [], outgoing: [], learners: [] };

/** Returns the voters and learners by id. */
export function membersById({ voters, learners }: Members): ReadonlyMap<string, Member> {
  return new Map([...voters, ...learners].map((member) => [member.id, member]));
}

/** Looks up `ids` in `known`, in order. Unknown ids are skipped. */
export function pickMembers(known: ReadonlyMap<string, Member>, ids: readonly string[]): Member[] {
  return ids.flatMap((id) => known.get(id) ?? []);
}

/** Reports whether `members` contains this node with this store. */
export function includesMember(
  members: readonly Member[],
  { id, store }: Pick<Member, 'id' | 'store'>,
): boolean {
  return members.some((member) => member.id === id && member.store === store);
}
