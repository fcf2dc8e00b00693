/** The iterator of a subscription or a watch. It hands items to the caller, and tracks how far the caller has come. */
import type { LogPosition } from './position.ts';

/** Connects on the first read, or on `begin`. */
export interface Feed<Item, Position = LogPosition> extends AsyncGenerator<Item, never> {
  /** Where to resume after the items that you have taken. Undefined while there is no such position. */
  readonly position: Position | undefined;
  /** Connects now, and resolves when a node has accepted. No later write is missed, even before the first read. */
  begin(): Promise<void>;
}

export interface Step {
  /** Absent if only the position moves. */
  readonly item?: unknown;
}

/** Follows the steps as the caller takes them, which may be long after they arrived. */
export interface Tracker<Taken extends Step, Position> {
  readonly position: Position | undefined;
  /** Called just before the caller gets the item of a step. It may be called twice for the first step. */
  taken(step: Taken): void;
  /** Called once the caller has asked for the item after a step. */
  handled?(step: Taken): Promise<void>;
}

/** The steps of each message that has any. */
export type Batches<Taken> = AsyncGenerator<readonly Taken[], void>;

export function createFeed<Taken extends Step, Position>(
  batches: Batches<Taken>,
  tracker: Tracker<Taken, Position>,
): Feed<NonNullable<Taken['item']>, Position> {
  const reader = new FeedReader(batches, tracker);
  const items = reader.items();
  const [finish, fail] = [items.return.bind(items), items.throw.bind(items)];
  // A generator that was never read skips its `finally`, but `begin` may have opened a connection.
  const methods = {
    begin: () => reader.begin(),
    return: (value: never) => reader.closeAfter(() => finish(value)),
    throw: (reason: unknown) => reader.closeAfter(() => fail(reason)),
  };
  const position = { get: () => tracker.position, enumerable: true };
  return Object.defineProperties(Object.assign(items, methods), { position }) as never;
}

class FeedReader<Taken extends Step> {
  readonly #batches: Batches<Taken>;
  readonly #tracker: Tracker<Taken, unknown>;
  #first: Promise<readonly Taken[]> | undefined;

  constructor(batches: Batches<Taken>, tracker: Tracker<Taken, unknown>) {
    this.#batches = batches;
    this.#tracker = tracker;
  }

  async begin(): Promise<void> {
    await this.#open();
  }

  async closeAfter<Result>(end: () => Promise<Result>): Promise<Result> {
    try {
      return await end();
    } finally {
      await this.#batches.return();
    }
  }

  async *items(): AsyncGenerator<unknown, void> {
    try {
      for (let steps = await this.#open(); steps.length > 0; steps = await this.#read())
        yield* this.#handOver(steps);
    } finally {
      await this.#batches.return();
    }
  }

  #open(): Promise<readonly Taken[]> {
    return (this.#first ??= this.#read().then((steps) => {
      const [first] = steps;
      if (first !== undefined && first.item === undefined) this.#tracker.taken(first);
      return steps;
    }));
  }

  async #read(): Promise<readonly Taken[]> {
    return (await this.#batches.next()).value ?? [];
  }

  async *#handOver(steps: readonly Taken[]): AsyncGenerator {
    for (const step of steps) {
      this.#tracker.taken(step);
      if (step.item !== undefined) yield step.item;
      await this.#tracker.handled?.(step);
    }
  }
}
