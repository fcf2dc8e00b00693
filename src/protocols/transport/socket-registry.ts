/** Tracks every open connection of a node, so that shutdown can wait until all are closed. */
import type { Duplex } from 'node:stream';
import type { Clock } from '../../base/time.ts';
import { type Frame, pack } from './frames.ts';

/** How long to wait for the peer to close after the final frame, before the connection is destroyed. */
export const LINGER_MS_MAX = 1_000;

export class SocketRegistry {
  readonly #clock: Clock;
  readonly #open = new Set<Duplex>();
  readonly #leaving = new Set<Duplex>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get open(): number {
    return this.#open.size;
  }

  add(stream: Duplex): void {
    this.#open.add(stream);
    // Every stream error is followed by a `close` event, which is handled below.
    stream.on('error', () => undefined);
    stream.once('close', () => {
      this.#open.delete(stream);
      this.#leaving.delete(stream);
    });
  }

  /**
   * Sends a final frame and half-closes. Keeps reading until the peer closes, because a TCP reset could discard the
   * frame.
   */
  readonly farewell = (stream: Duplex, frame: Frame): void => {
    if (stream.destroyed) return;
    this.#leaving.add(stream);
    const cancel = this.#clock.after(LINGER_MS_MAX, () => stream.destroy());
    stream.once('close', cancel);
    stream.resume();
    stream.end(Buffer.concat(pack([frame])));
  };

  /** Destroys all connections that are not already closing gracefully. Resolves when all connections are closed. */
  async stop(): Promise<void> {
    const closed = [...this.#open].map(closing);
    for (const stream of this.#open)
      if (!this.#leaving.has(stream)) stream.destroy(new Error('this node stops'));
    await Promise.all(closed);
  }
}

function closing(stream: Duplex): Promise<void> {
  return new Promise((resolve) => {
    stream.once('close', () => resolve());
  });
}
