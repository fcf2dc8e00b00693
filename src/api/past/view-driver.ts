/**
 * Moves the view of the past to an index by the cheapest way, and reads it there.
 *
 * ```
 *  among the steps that the view remembers ──▶ rewind
 *  ahead, and nearer than via a snapshot ────▶ fold
 *  elsewhere ────────────────────────────────▶ load the snapshot before it, then fold
 * ```
 */
import { groupName } from '../../log/format/group.ts';
import { type Base, basesOf, entryOf, type PastLog, tooOld } from './past-log.ts';
import {
  type DifferencePage,
  type DifferenceRequest,
  FOLDED_LENGTH_MAX,
  type FoldedChanges,
  lengthOf,
  type ListRequest,
  packEntries,
  PastError,
  type ViewPort,
  type ViewPosition,
  type ViewRequest,
} from './view-port.ts';

/**
 * The number of entries that count as nearby. A snapshot is not loaded if the target lies this close after it, because
 * the next step back would need another one.
 */
const NEARBY = 2_000;
/** Loading this many bytes of a snapshot takes about as long as folding one entry. */
const BYTES_PER_ENTRY = 300;
/** The entries after which a fold for a watch lets other reads go first. */
const FOLDED_ENTRIES_MAX = 20_000;

export interface PastProgress {
  readonly phase: 'waiting' | 'loading' | 'folding';
  /** While loading, bytes of a snapshot. While folding, entries. While waiting, `total` is the reads ahead. */
  readonly done: number;
  readonly total: number;
}

/** One read, as the driver sees it. */
export interface Errand {
  readonly log: PastLog;
  report(progress: PastProgress): void;
  /** Reports whether nobody wants the result any more, and other reads wait. */
  shouldYield(): boolean;
}

/** Thrown if folding was given up for another read. */
export class ErrandAbandoned extends Error {
  override readonly name = 'ErrandAbandoned';
}

export interface Comparison {
  readonly from: ViewPosition;
  readonly to: ViewPosition;
}

export class ViewDriver {
  readonly #port: ViewPort;
  /** The group that the view holds. Undefined while the view is incomplete. */
  #group: string | undefined;
  #position: ViewPosition = { index: 0, at: 0, floor: 0 };
  /** The comparison that the view holds. */
  #comparison: Comparison | undefined;

  constructor(port: ViewPort) {
    this.#port = port;
  }

  /** @throws PastError if the index is no longer kept. */
  async seek(errand: Errand, index: number): Promise<ViewPosition> {
    if (!this.#reaches(errand.log, index, NEARBY)) await this.#approach(errand, index);
    if (index > this.#position.index) await this.#fold(errand, index);
    else this.#position = await this.#port.call('rewind', index);
    return this.#position;
  }

  /** Runs an endpoint at the current index, and returns its reply. */
  async request({ log }: Errand, request: ViewRequest): Promise<unknown> {
    let step = await this.#port.call('request', request);
    while (step.kind === 'needs') {
      const entry = await entryOf(log, step.index);
      step = await this.#port.call('supply', packEntries(entry === undefined ? [] : [entry]));
    }
    return step.reply;
  }

  /** Folds some of the entries after an index, and returns how they change the lists. */
  async foldChanges(
    errand: Errand,
    after: number,
    lists: readonly ListRequest[],
  ): Promise<FoldedChanges> {
    await this.seek(errand, after);
    const { log } = errand;
    // A failure may leave an entry half folded.
    this.#group = undefined;
    const upTo = Math.min(log.bounds().last, after + FOLDED_ENTRIES_MAX);
    let folded: FoldedChanges = { index: after, items: [], isBlocked: false };
    for await (const chunk of log.read(after + 1, upTo)) {
      const entries = packEntries(chunk);
      const { position, ...more } = await this.#port.call('foldChanges', { entries, lists });
      this.#position = position;
      folded = { ...more, items: [...folded.items, ...more.items] };
      if (folded.isBlocked || lengthOf(folded.items) > FOLDED_LENGTH_MAX) break;
    }
    this.#group = groupName(log.id);
    return folded;
  }

  /** Compares the states at two indices. The last comparison is reused, so further pages cost nothing. */
  async compare(errand: Errand, from: number, to: number): Promise<Comparison> {
    const held = this.#holds(errand.log) ? this.#comparison : undefined;
    if (isBetween(held, from, to)) return held;
    this.#comparison = undefined;
    const before = await this.seek(errand, from);
    await this.#port.call('mark', null);
    const after = await this.seek(errand, to);
    await this.#port.call('compare', null);
    this.#comparison = { from: before, to: after };
    return this.#comparison;
  }

  differences(request: DifferenceRequest): Promise<DifferencePage> {
    return this.#port.call('differences', request);
  }

  #holds({ id }: PastLog): boolean {
    return this.#group === groupName(id);
  }

  /** Reports whether the view can rewind to an index, or fold to it within `ahead` entries. */
  #reaches(log: PastLog, index: number, ahead: number): boolean {
    const { floor, index: current } = this.#position;
    const isContinued = Math.min(index, current) >= log.bounds().first - 1;
    return this.#holds(log) && isContinued && index >= floor && index - current <= ahead;
  }

  async #approach(errand: Errand, index: number): Promise<void> {
    const bases = basesFor(await basesOf(errand.log), index);
    const [best] = bases;
    if (best === undefined) throw new PastError(await tooOld(errand.log));
    const cost = index - best.index + best.bytes / BYTES_PER_ENTRY;
    if (!this.#reaches(errand.log, index, cost)) await this.#loadFirstIntact(errand, bases);
  }

  /** A snapshot may be damaged, or deleted since it was listed. An older one leads to the same state. */
  async #loadFirstIntact(errand: Errand, [base, ...others]: readonly Base[]): Promise<void> {
    try {
      await this.#load(errand, base as Base);
    } catch (error) {
      if (others.length === 0 || !this.#port.isOpen) throw error;
      await this.#loadFirstIntact(errand, others);
    }
  }

  async #load(errand: Errand, { index, bytes: total }: Base): Promise<void> {
    const { log } = errand;
    this.#group = undefined;
    this.#comparison = undefined;
    errand.report({ phase: 'loading', done: 0, total });
    this.#position = await this.#port.call('open', log.id.id);
    if (index > 0) {
      let done = 0;
      await pipelined(log.snapshot(index), async (slice) => {
        await this.#port.call('restore', slice);
        done += slice.length;
        errand.report({ phase: 'loading', done, total: Math.max(done, total) });
      });
      this.#position = await this.#port.call('finishRestore', null);
    }
    this.#group = groupName(log.id);
  }

  async #fold(errand: Errand, target: number): Promise<void> {
    const { index: start } = this.#position;
    const group = this.#group;
    // A failure may leave an entry half folded.
    this.#group = undefined;
    let hasYielded = false;
    await pipelined(
      errand.log.read(start + 1, target),
      async (chunk) => {
        this.#position = await this.#port.call('fold', { entries: packEntries(chunk), target });
        const done = this.#position.index - start;
        errand.report({ phase: 'folding', done, total: target - start });
      },
      () => (hasYielded = errand.shouldYield()),
    );
    this.#group = group;
    if (hasYielded) throw new ErrandAbandoned();
    if (this.#position.index !== target)
      throw new Error(`the log ends at entry ${this.#position.index}, before entry ${target}`);
  }
}

function isBetween(held: Comparison | undefined, from: number, to: number): held is Comparison {
  return held !== undefined && held.from.index === from && held.to.index === to;
}

/** Returns the bases from which an index can be reached, best first. */
function basesFor(newestFirst: readonly Base[], index: number): readonly Base[] {
  const before = newestFirst.filter((base) => base.index <= index);
  const isClose = (base: Base): boolean => index - base.index < NEARBY;
  const [distant, close] = [before.filter((base) => !isClose(base)), before.filter(isClose)];
  return [...distant.slice(0, 1), ...close.toReversed(), ...distant.slice(1)];
}

/** Reads the next item while the previous one is consumed, so that the node and the view work at the same time. */
async function pipelined<Item>(
  items: AsyncIterable<Item>,
  consume: (item: Item) => Promise<void>,
  shouldStop: () => boolean = () => false,
): Promise<void> {
  let consuming = Promise.resolve();
  const run = async (): Promise<void> => {
    for await (const item of items) {
      await consuming;
      if (shouldStop()) return;
      consuming = consume(item);
      // The failure is thrown by the next `await`, and must not count as unhandled until then.
      consuming.catch(() => undefined);
    }
  };
  try {
    await run();
  } finally {
    await consuming;
  }
}
