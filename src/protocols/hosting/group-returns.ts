/** A node that lost its disk has a new store, which has no vote in its groups. It asks each of them to take it back. */
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import { isIn } from '../../log/format/members.ts';
import type { HostedGroup } from './hosted-group.ts';

/** Groups asked at once to take this node back; the others come in later rounds, as these come through. */
const RETURNS_MAX = 100;

export interface ReturnOptions {
  readonly nodeId: string;
  readonly log: Log;
  /** Asks the other nodes of a group to let this node's new store take the place of its lost one. */
  readonly askToReturn: (id: GroupId, others: readonly string[]) => Promise<unknown>;
}

export interface SharedGroup {
  readonly group: HostedGroup;
  /** Who takes part in it besides this node. */
  readonly others: readonly string[];
}

export class GroupReturns {
  readonly #options: ReturnOptions;
  /** Where the next round begins to ask. */
  #from = 0;

  constructor(options: ReturnOptions) {
    this.#options = options;
  }

  /** In memory, and this node belongs to it with a store that has no vote in it. */
  readonly isReturning = ({ group: { group }, others }: SharedGroup): boolean => {
    if (group === undefined || others.length === 0) return false;
    const { nodeId: id, log } = this.#options;
    return !isIn(group.members().voters, { id, store: log.identity.storeId });
  };

  async ask(all: readonly SharedGroup[]): Promise<void> {
    const some = [...all.slice(this.#from), ...all].slice(0, Math.min(all.length, RETURNS_MAX));
    // A group without a leader must not hold up the others for ever.
    this.#from = (this.#from + some.length) % Math.max(all.length, 1);
    await Promise.all(some.map(({ group, others }) => this.#options.askToReturn(group.id, others)));
  }
}
