/** Packs the items of a watch into frames. */
import { frameText } from './frames.ts';

/** The length of a frame's items, unless one item is longer. In UTF-8 they stay below 1 MiB. */
export const FRAME_LENGTH_MAX = 256 * 1024;

/** Texts to send. Undefined marks a point at which a long search may pause. */
export type Texts = Iterable<string | undefined>;

export function* framesOf(items: Texts): Generator<string | undefined> {
  const frame = new FrameBuilder();
  for (const item of items) yield item === undefined ? undefined : frame.add(item);
  yield frame.finish();
}

class FrameBuilder {
  #items: string[] = [];
  #length = 0;

  /** Returns the previous frame if the item does not fit into it. */
  add(item: string): string | undefined {
    const isFull = this.#length > 0 && this.#length + item.length > FRAME_LENGTH_MAX;
    const full = isFull ? this.finish() : undefined;
    this.#items.push(item);
    this.#length += item.length + 1;
    return full;
  }

  finish(): string {
    const text = frameText(this.#items);
    this.#items = [];
    this.#length = 0;
    return text;
  }
}
