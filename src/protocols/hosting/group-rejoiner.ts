/**
 * A node that lost its disk has a new store, which has no vote in the node's groups. This module sends a rejoin request
 * to each of those groups.
 */
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import { includesMember } from '../../log/format/members.ts';
import type { HostedGroup } from './hosted-group.ts';

/** The number of rejoin requests per round. The remaining groups follow in later rounds. */
const RETURNS_MAX = 100;

export interface GroupRejoinerOptions {
  readonly nodeId: string;
  readonly log: Log;
  /** Requests that the other members of a group replace this node's lost store with its new store. */
  readonly askToReturn: (id: GroupId, others: readonly string[]) => Promise<unknown>;
}

export interface SharedGroup {
  readonly group: HostedGroup;
  /** The ids of the group's other members. */
  readonly others: readonly string[];
}

export class GroupRejoiner {
  readonly #options: GroupRejoinerOptions;
  /** The offset in the list of groups at which the next round starts. */
  #from = 0;

  constructor(options: GroupRejoinerOptions) {
    this.#options = options;
  }

  /** Reports whether a group is loaded, has other members, and does not have this node's store as a voter. */
  readonly isReturning = ({ group: { group }, others }: SharedGroup): boolean => {
    if (group === undefined || others.length === 0) return false;
    const { nodeId: id, log } = this.#options;
    return !includesMember(group.members().voters, { id, store: log.identity.storeId });
  };

  async request(all: readonly SharedGroup[]): Promise<void> {
    const some = [...all.slice(this.#from), ...all].slice(0, Math.min(all.length, RETURNS_MAX));
    // Rotate through the groups, so that leaderless groups cannot starve the others.
    this.#from = (this.#from + some.length) % Math.max(all.length, 1);
    await Promise.all(some.map(({ group, others }) => this.#options.askToReturn(group.id, others)));
  }
}
