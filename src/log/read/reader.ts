/**
 * Reads a group's entries in their stored encoding, in chunks of limited size. Reading never blocks appends and returns
 * only durable entries.
 */
import { type Chunk, splitChunk, slice } from '../store/block.ts';

/** The default size limit of a chunk, in bytes of frames. A larger frame forms a chunk of its own. */
export const CHUNK_BYTES = 256 * 1024;

export interface Span {
  readonly from: number;
  readonly to: number;
  /** The size limit of a chunk, in bytes of frames. */
  readonly bytes: number;
}

/** Regroups blocks into chunks by merging small blocks and splitting large blocks. */
export async function* toChunks(blocks: AsyncIterable<Chunk>, span: Span): AsyncGenerator<Chunk> {
  const gathered = new ChunkBuilder();
  for await (const piece of cut(blocks, span)) {
    if (gathered.bytes > 0 && gathered.bytes + piece.frames.length > span.bytes)
      yield* gathered.take();
    gathered.add(piece);
  }
  yield* gathered.take();
}

async function* cut(blocks: AsyncIterable<Chunk>, span: Span): AsyncGenerator<Chunk> {
  for await (const block of blocks) yield* splitChunk(slice(block, span.from, span.to), span.bytes);
}

/** Accumulates consecutive pieces into one chunk. */
class ChunkBuilder {
  #pieces: Chunk[] = [];
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  add(piece: Chunk): void {
    this.#pieces.push(piece);
    this.#bytes += piece.frames.length;
  }

  /**
   * Yields the accumulated pieces as one chunk, if there are any, and resets the builder. A single piece is not copied.
   */
  *take(): Generator<Chunk> {
    const [first] = this.#pieces;
    const last = this.#pieces.at(-1);
    const all = this.#pieces.map(({ frames }) => frames);
    this.#pieces = [];
    this.#bytes = 0;
    if (first === undefined || last === undefined) return;
    const frames = first === last ? first.frames : Buffer.concat(all);
    yield { first: first.first, last: last.last, frames };
  }
}
