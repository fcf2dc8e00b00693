/** The receiving end of a transfer. `transfer.ts` describes the protocol. */
import type { Duplex } from 'node:stream';
import { Deque } from '../../base/deque.ts';
import { Channel, type CloseReason } from './channel.ts';
import { type Frame, FrameError, frameOf } from './frames.ts';
import type { PeerConnection } from './connection-handshake.ts';
import { LinkLost, type PeerIdentity } from './network.ts';
import { TRANSFER_KIND as KIND } from './transfer.ts';

/** The read-ahead limit in bytes. Above it the socket is paused, so TCP applies backpressure to the sender. */
const AHEAD_BYTES_MAX = 1024 * 1024;

export interface IncomingOptions {
  readonly farewell: (stream: Duplex, frame: Frame) => void;
  readonly receive: (
    from: PeerIdentity,
    header: Buffer,
    chunks: AsyncIterable<Buffer>,
  ) => Promise<Uint8Array>;
  readonly onError: (error: unknown) => void;
  /** Called at least once when the transfer ends, to release its slot. */
  readonly over: () => void;
}

type Progress =
  | { readonly kind: 'header' }
  | { readonly kind: 'chunks' }
  | { readonly kind: 'complete' }
  | { readonly kind: 'broken'; readonly reason: string };

const EXPECTED: { readonly [P in Progress['kind']]: readonly number[] } = {
  header: [KIND.header],
  chunks: [KIND.chunk, KIND.end],
  complete: [],
  broken: [],
};

export class IncomingTransfer {
  readonly #options: IncomingOptions;
  readonly #channel: Channel;
  readonly #from: PeerIdentity;
  readonly #ahead = new Deque<Buffer>();
  #aheadBytes = 0;
  #progress: Progress = { kind: 'header' };
  #wake: () => void = () => undefined;

  constructor(met: PeerConnection, options: IncomingOptions) {
    this.#options = options;
    this.#from = met.peer.identity;
    const user = {
      frame: (kind: number, body: Buffer) => this.#frame(kind, body),
      over: (ending: CloseReason) => this.#broken(ending),
    };
    this.#channel = new Channel(met, user, options.farewell);
    this.#channel.open();
  }

  beat(): void {
    // Ping on every beat, so that the sender does not time out while a slow consumer produces the verdict.
    if (!this.#channel.isOver) this.#channel.ping();
    this.#channel.beat();
  }

  close(reason: string): void {
    this.#channel.destroy(reason);
  }

  #frame(kind: number, body: Buffer): void {
    if (kind === KIND.abandoned) return this.#channel.destroy(`abandoned: ${body.toString()}`);
    if (!EXPECTED[this.#progress.kind].includes(kind))
      throw new FrameError(`a frame of kind ${kind} out of its place in a transfer`);
    if (kind === KIND.header) this.#begin(body);
    else this.#next(kind, body);
  }

  #begin(header: Buffer): void {
    this.#progress = { kind: 'chunks' };
    this.#options.receive(this.#from, header, this.#chunks()).then(
      (verdict) => this.#finish(frameOf(KIND.verdict, verdict)),
      (error: unknown) => this.#failed(error),
    );
  }

  #next(kind: number, body: Buffer): void {
    if (kind === KIND.end) this.#progress = { kind: 'complete' };
    else this.#keep(body);
    this.#wake();
  }

  #keep(body: Buffer): void {
    this.#ahead.push(body);
    this.#aheadBytes += body.length;
    if (this.#aheadBytes > AHEAD_BYTES_MAX) this.#channel.pause();
  }

  async *#chunks(): AsyncGenerator<Buffer, void> {
    for (;;) {
      const chunk = this.#ahead.shift();
      if (chunk !== undefined) yield this.#taken(chunk);
      else if (this.#progress.kind === 'complete') return;
      else await this.#more();
    }
  }

  #taken(chunk: Buffer): Buffer {
    this.#aheadBytes -= chunk.length;
    if (this.#channel.isPaused && this.#aheadBytes <= AHEAD_BYTES_MAX / 2) this.#channel.resume();
    return chunk;
  }

  /**
   * Waits for the next chunk or the end of the transfer.
   * @throws LinkLost if the transfer was interrupted
   */
  async #more(): Promise<void> {
    if (this.#progress.kind === 'broken')
      throw new LinkLost(`the transfer broke off: ${this.#progress.reason}`);
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
  }

  #failed(error: unknown): void {
    // The sender also reports an interrupted transfer. Any other error is a failure of the receiver and is reported
    // here.
    if (!(error instanceof LinkLost)) this.#options.onError(error);
    this.#finish(frameOf(KIND.failed, Buffer.from('receiving failed')));
  }

  #finish(last: Frame): void {
    this.#channel.finish(last);
    this.#ahead.clear();
    this.#options.over();
  }

  #broken(ending: CloseReason): void {
    const reason = ending.kind === 'lost' ? ending.reason : ending.kind;
    if (this.#progress.kind !== 'complete') this.#progress = { kind: 'broken', reason };
    this.#wake();
    this.#options.over();
  }
}
