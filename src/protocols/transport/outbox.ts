/**
 * The send queue of one connection. Frames queued during one event-loop turn are sent in one write. They stay in the
 * queue while the socket applies backpressure.
 *
 * ```
 *   offer ─▶ [ queue ≤ 16 MiB ] ── end of the turn, or drained ──▶ socket (≤ 1 MiB at a time)
 * ```
 *
 * When the queue is full, the newest frame is dropped. This keeps the queued frames contiguous and usable by the peer,
 * whereas dropping the oldest frame would invalidate all later ones. The protocols above retransmit lost messages.
 */
import type { Writable } from 'node:stream';
import { Deque } from '../../base/deque.ts';
import { bytesOf, type Frame, pack } from './frames.ts';

/** The maximum number of queued bytes, including the socket's write buffer. Frames that do not fit are dropped. */
export const QUEUE_BYTES_MAX = 16 * 1024 * 1024;
/** Extra capacity for small control frames, so that pings and refusals can be sent when the queue is full. */
const RESERVE_BYTES = 64 * 1024;
/** The number of bytes at which a write batch is considered full. */
const WRITE_BYTES_MAX = 1024 * 1024;

export class Outbox {
  readonly #stream: Writable;
  readonly #queue = new Deque<Frame>();
  #queuedBytes = 0;
  #turn: NodeJS.Immediate | undefined;
  #isStalled = false;
  #waiters: (() => void)[] = [];

  constructor(stream: Writable) {
    this.#stream = stream;
    stream.on('drain', this.#drained);
  }

  /** The number of unsent bytes, including the socket's write buffer. */
  get bytes(): number {
    return this.#queuedBytes + this.#stream.writableLength;
  }

  /** Whether writing is paused until the socket drains. */
  get isStalled(): boolean {
    return this.#isStalled;
  }

  /** Queues a frame. Returns false if the frame was dropped because the queue is full. */
  offer(frame: Frame): boolean {
    return this.#take(frame, QUEUE_BYTES_MAX);
  }

  /** Queues a small control frame, using the reserved capacity if necessary. */
  offerControl(frame: Frame): boolean {
    return this.#take(frame, QUEUE_BYTES_MAX + RESERVE_BYTES);
  }

  /**
   * Resolves immediately if less than `WRITE_BYTES_MAX` is unsent, otherwise when the socket drains or the outbox
   * closes.
   */
  async room(): Promise<void> {
    if (this.bytes < WRITE_BYTES_MAX) return;
    await new Promise<void>((resolve) => {
      this.#waiters.push(resolve);
    });
  }

  /** Discards all queued frames and resolves pending `room` calls. */
  close(): void {
    clearImmediate(this.#turn);
    this.#stream.off('drain', this.#drained);
    this.#queue.clear();
    this.#queuedBytes = 0;
    this.#release();
  }

  /** Writes queued frames immediately, until the queue is empty or the socket applies backpressure. */
  flush(): void {
    clearImmediate(this.#turn);
    this.#turn = undefined;
    while (this.#queue.length > 0 && !this.#isStalled) this.#write();
  }

  #take(frame: Frame, limit: number): boolean {
    const bytes = bytesOf(frame);
    if (this.bytes + bytes > limit) return false;
    this.#queue.push(frame);
    this.#queuedBytes += bytes;
    // Defer the write, so that all frames produced in this event-loop turn are batched.
    if (!this.#isStalled) this.#turn ??= setImmediate(() => this.flush());
    return true;
  }

  #write(): void {
    const frames = this.#slice();
    this.#stream.cork();
    for (const bytes of pack(frames)) this.#stream.write(bytes);
    this.#stream.uncork();
    this.#isStalled = this.#stream.writableNeedDrain;
  }

  #slice(): readonly Frame[] {
    const frames: Frame[] = [];
    let bytes = 0;
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) {
      frames.push(next);
      bytes += bytesOf(next);
      if (bytes >= WRITE_BYTES_MAX) break;
    }
    this.#queuedBytes -= bytes;
    return frames;
  }

  readonly #drained = (): void => {
    this.#isStalled = false;
    this.flush();
    this.#release();
  };

  #release(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const resolve of waiters) resolve();
  }
}
