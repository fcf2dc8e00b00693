/** The feeds and audiences of one group. They exist only while a watch needs them. */
import type { ByteBudget } from '../../base/byte-budget.ts';
import type { Group } from '../../protocols/group/group.ts';
import { Feed } from './feed.ts';
import type { WatchedList } from './list-paths.ts';
import { runInSlices, type Slices } from './slices.ts';
import { type AudienceMember, WatchAudience } from './watch-audience.ts';

/** The most feeds of a group. Each costs time for every entry. Only stats windows need one for each job and range. */
export const FEEDS_MAX = 1000;

/** What the watches of all groups share. */
export interface WatchResources {
  readonly feeds: ByteBudget;
  readonly pins: ByteBudget;
  /** For first rows and backlogs. */
  readonly slices: Slices;
  /** For new changes, which must not wait behind a backlog. */
  readonly liveSlices: Slices;
  readonly onFault: (error: unknown) => void;
}

export interface Membership {
  readonly audience: WatchAudience;
  leave(): void;
}

export class GroupWatches {
  readonly #group: Group;
  readonly #resources: WatchResources;
  readonly #feeds = new Map<string, { readonly feed: Feed; users: number }>();
  readonly #audiences = new Map<string, WatchAudience>();
  #isDelivering = false;

  constructor(group: Group, resources: WatchResources) {
    this.#group = group;
    this.#resources = resources;
  }

  hasRoomFor(lists: readonly WatchedList[]): boolean {
    const added = lists.filter((list) => !this.#feeds.has(feedKey(list)));
    return this.#feeds.size + added.length <= FEEDS_MAX;
  }

  join(lists: readonly WatchedList[], member: AudienceMember): Membership {
    const key = JSON.stringify(lists.map(({ request }) => request));
    const audience = this.#audiences.get(key) ?? this.#createAudience(lists);
    this.#audiences.set(key, audience);
    audience.members.add(member);
    const leave = (): void => {
      if (!audience.members.delete(member) || audience.members.size > 0) return;
      this.#audiences.delete(key);
      for (const list of lists) this.#releaseFeed(feedKey(list));
    };
    return { audience, leave };
  }

  #createAudience(lists: readonly WatchedList[]): WatchAudience {
    const fed = lists.map((list) => ({ filtered: list.filtered, feed: this.#takeFeed(list) }));
    return new WatchAudience(this.#group, fed);
  }

  #takeFeed(list: WatchedList): Feed {
    const used = this.#feeds.get(feedKey(list)) ?? { feed: this.#createFeed(list), users: 0 };
    this.#feeds.set(feedKey(list), used);
    used.users += 1;
    return used.feed;
  }

  #createFeed({ filtered: { source } }: WatchedList): Feed {
    const onEntry = (): void => this.#deliverSoon();
    return new Feed({ ...this.#resources, group: this.#group, source, onEntry });
  }

  #releaseFeed(key: string): void {
    const used = this.#feeds.get(key);
    if (used === undefined || --used.users > 0) return;
    used.feed.close();
    this.#feeds.delete(key);
  }

  /** Starts a round after this event-loop turn, so that it covers all entries of the turn and delays no answer. */
  #deliverSoon(): void {
    if (this.#isDelivering) return;
    this.#isDelivering = true;
    setImmediate(() => {
      runInSlices(this.#round(), this.#resources.liveSlices).catch(this.#resources.onFault);
    });
  }

  *#round(): Generator<void> {
    const { index } = this.#group.machine.position;
    try {
      for (const audience of this.#audiences.values()) {
        yield* audience.deliver();
        yield;
      }
      this.#trim(index);
    } finally {
      this.#isDelivering = false;
      if (this.#group.machine.position.index > index) this.#deliverSoon();
    }
  }

  #trim(offered: number): void {
    const feeds = [...this.#feeds.values()].map(({ feed }) => feed);
    if (!feeds.some(({ isLarge }) => isLarge)) return;
    const behind = [...this.#audiences.values()].filter(hasMemberBehind);
    const needed = new Set(behind.flatMap(({ lists }) => lists.map(({ feed }) => feed)));
    for (const feed of feeds) feed.trim(offered, needed.has(feed));
  }
}

function hasMemberBehind({ members }: WatchAudience): boolean {
  for (const member of members) if (member.isBehind) return true;
  return false;
}

function feedKey({ request, filtered }: WatchedList): string {
  return `${request.route} ${filtered.source.variant ?? ''}`;
}
