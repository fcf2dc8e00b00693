/**
 * The units of work of the writer. Each `Work` becomes durable atomically, in submission order. It is either a `Batch`
 * or an `Edit` (`edit.ts`), which restructures one group's log.
 *
 * A batch holds the frames, hard states and outcome pages for one fsync. It fills while the previous batch is being
 * written. Its contents become durable together and share one promise.
 */
import type { EncodedTouch } from '../store/batch-chain.ts';
import { blockOf, type Chunk, encodeBlock } from '../store/block.ts';
import { ORIGIN, type Position } from '../store/floor.ts';
import { indexOf, readStamp } from '../format/frame.ts';
import type { GroupLog } from '../read/group-log.ts';
import { encodeHardState, type HardState } from '../store/hard-state.ts';
import { keyWithNumber } from '../store/keys.ts';
import { storedChecksumOf } from '../format/checked-value.ts';
import type { Pair, Range, StoreBatch } from '../store/store.ts';
import type { BlockCache } from '../read/block-cache.ts';

/** A promise with its resolve and reject functions. Rejecting it never causes an unhandled rejection. */
export class Deferred {
  readonly promise: Promise<void>;
  resolve: () => void = () => undefined;
  reject: (cause: Error) => void = () => undefined;

  constructor() {
    this.promise = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    this.promise.catch(() => undefined);
  }
}

export interface Work {
  readonly durable: Deferred;
  readonly entries: number;
  readonly bytes: number;
  /** Adds the changes to `writes`. Returns the resulting state of each group that they touch. */
  stage(writes: StoreBatch): Promise<readonly EncodedTouch[]>;
  /**
   * Adds potentially large values after the link of the batch, because LevelDB copies the whole write batch when it
   * grows.
   */
  stageLast?(writes: StoreBatch): void;
  /** Updates the in-memory state after the work is durable. */
  settle(window: BlockCache): void;
  /** Key ranges that the work makes unreachable. They are deleted in the background after the work is durable. */
  readonly leftovers: readonly Range[];
}

/** The maximum number of entries in a batch. Further entries go into the next batch. */
export const BATCH_ENTRIES_MAX = 1_000;
/** The maximum size of a batch in bytes. Further data goes into the next batch. */
export const BATCH_BYTES_MAX = 4 * 1024 * 1024;

/** The contents of a batch for one group. */
interface Part {
  readonly frames: Buffer[];
  bytes: number;
  first: number;
  last: Position;
  hardState: HardState | undefined;
  hardStateSum: number;
  block: Chunk | undefined;
}

export class Batch implements Work {
  readonly durable = new Deferred();
  readonly leftovers = [];
  readonly #parts = new Map<GroupLog, Part>();
  readonly #pages: Pair[] = [];
  #entries = 0;
  #bytes = 0;

  get entries(): number {
    return this.#entries;
  }

  get bytes(): number {
    return this.#bytes;
  }

  hasRoomFor(bytes: number): boolean {
    if (this.#entries >= BATCH_ENTRIES_MAX) return false;
    return this.#bytes === 0 || this.#bytes + bytes <= BATCH_BYTES_MAX;
  }

  /** Adds as many frames as fit, starting at `frames[from]`. Always adds at least one frame. */
  append(log: GroupLog, frames: readonly Buffer[], from: number): void {
    const part = this.#part(log);
    if (part.frames.length === 0) part.first = indexOf(frames[from] as Buffer);
    let at = from;
    do this.#add(part, frames[at++] as Buffer);
    while (at < frames.length && this.hasRoomFor((frames[at] as Buffer).length));
    part.last = readStamp(frames[at - 1] as Buffer);
  }

  /** Sets the hard state of a group. Only the last hard state of each group in a batch is written. */
  save(log: GroupLog, state: HardState): void {
    this.#part(log).hardState = state;
  }

  put(key: Buffer, value: Buffer): void {
    this.#pages.push([key, value]);
    this.#bytes += value.length;
  }

  stage(writes: StoreBatch): Promise<readonly EncodedTouch[]> {
    const touched: EncodedTouch[] = [];
    for (const [log, part] of this.#parts) {
      stageFrames(writes, log, part);
      stageHardState(writes, log, part);
      const { last, hardStateSum } = part;
      touched.push({
        group: log.keys.group,
        last: last.index,
        term: last.term,
        hardState: hardStateSum,
      });
    }
    return Promise.resolve(touched);
  }

  stageLast(writes: StoreBatch): void {
    for (const [key, value] of this.#pages) writes.put(key, value);
  }

  settle(window: BlockCache): void {
    for (const [log, part] of this.#parts) {
      if (part.block !== undefined) window.keep(log.recent, part.block);
      if (part.hardState !== undefined) log.hardState = part.hardState;
      log.hardStateSum = part.hardStateSum;
      log.durable = part.last;
    }
  }

  #add(part: Part, frame: Buffer): void {
    part.frames.push(frame);
    part.bytes += frame.length;
    this.#entries += 1;
    this.#bytes += frame.length;
  }

  #part(log: GroupLog): Part {
    const known = this.#parts.get(log);
    if (known !== undefined) return known;
    const part: Part = {
      frames: [],
      bytes: 0,
      first: 0,
      last: ORIGIN,
      hardState: undefined,
      hardStateSum: 0,
      block: undefined,
    };
    this.#parts.set(log, part);
    return part;
  }
}

function stageFrames(writes: StoreBatch, log: GroupLog, part: Part): void {
  // Without frames, the group keeps its position from the previous batch, which is known only at this point.
  if (part.frames.length === 0) {
    part.last = log.durable;
    return;
  }
  const key = keyWithNumber(log.keys.block, part.first);
  const value = encodeBlock(key, part.frames, part.bytes);
  writes.put(key, value);
  part.block = blockOf(key, value);
}

/**
 * Adds the new hard state, if any, to `writes`. Sets `part.hardStateSum` to the checksum of the hard state that will
 * apply.
 */
export function stageHardState(
  writes: StoreBatch,
  log: GroupLog,
  part: Pick<Part, 'hardState' | 'hardStateSum'>,
): void {
  part.hardStateSum = log.hardStateSum;
  if (part.hardState === undefined) return;
  const value = encodeHardState(log.keys.hardState, part.hardState);
  writes.put(log.keys.hardState, value);
  part.hardStateSum = storedChecksumOf(value);
}
