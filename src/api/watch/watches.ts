/** The watches of a node. The stream checks and opens them here. */
import { z } from 'zod';
import type { Group } from '../../protocols/group/group.ts';
import type { Caller } from '../access/roles.ts';
import type { Endpoint } from '../endpoint/endpoint.ts';
import { ListError } from '../endpoint/list-source.ts';
import type { ServedNode } from '../state/served-node.ts';
import { problem, type Problem } from '../wire/problem.ts';
import { FEEDS_MAX, GroupWatches, type WatchResources } from './group-watches.ts';
import { ListPaths, LISTS_MAX, type WatchRequest } from './list-paths.ts';
import { Watch, type WatchOptions } from './watch.ts';
import { WatchMemory } from './watch-memory.ts';

/** Documents the parameter. `ListPaths` parses it, because it is the only one that may be repeated. */
export const WATCH_PARAMETER = z
  .string()
  .optional()
  .describe(
    `Send the rows of this list and their changes, instead of entries: its path and filters, such as \`/v1/work?queue=train\`. Repeat it for up to ${LISTS_MAX} lists. Without \`after\`, a watch begins with all rows.`,
  );

const TOO_MANY_FEEDS = problem(
  'backpressure',
  `${FEEDS_MAX} different ranges of stats windows are watched in this group; close some, or connect to another node`,
  { limit: FEEDS_MAX },
);

export class Watches {
  readonly #node: ServedNode;
  readonly #paths: ListPaths;
  readonly #resources: WatchResources;
  readonly #groups = new WeakMap<Group, GroupWatches>();

  constructor(
    node: ServedNode,
    endpoints: readonly Endpoint[],
    shared: Omit<WatchResources, 'feeds' | 'pins'>,
  ) {
    const { clients } = node.main.memory;
    this.#node = node;
    this.#paths = new ListPaths(endpoints);
    this.#resources = {
      ...shared,
      feeds: new WatchMemory(clients),
      pins: new WatchMemory(clients),
    };
  }

  /** Parses the query of a stream that has `watch`, and checks that the watch can be served. */
  admit(
    query: Readonly<Record<string, unknown>>,
    caller: Caller,
  ): WatchRequest | { readonly problem: Problem } {
    try {
      const request = this.#paths.parse(query, caller);
      return this.#hasRoomFor(request) ? request : { problem: TOO_MANY_FEEDS };
    } catch (error) {
      if (error instanceof ListError) return error;
      throw error;
    }
  }

  create(options: Omit<WatchOptions, 'node' | 'watches' | 'resources'>): Watch {
    const { group } = options;
    const watches = this.#groups.get(group) ?? new GroupWatches(group, this.#resources);
    this.#groups.set(group, watches);
    return new Watch({ ...options, node: this.#node, watches, resources: this.#resources });
  }

  #hasRoomFor({ group: name, lists }: WatchRequest): boolean {
    const group = this.#node.group(name);
    return group === undefined || this.#groups.get(group)?.hasRoomFor(lists) !== false;
  }
}
