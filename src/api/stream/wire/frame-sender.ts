/**
 * Sends frames on one websocket and tracks its send buffer.
 *
 * ```
 *           buffered ≥ 1 MiB
 *   open ─────────────────────▶ full ── nothing drained for STALL_MS_MAX ──▶ stalled
 *    ▲                           │
 *    └───── buffered ≤ 256 KiB ──┘
 * ```
 *
 * Bulk senders check `hasRoom` first and resume on `onRoom`. Small mandatory messages, such as responses and
 * heartbeats, are always sent, and their senders stop accepting new work instead.
 *
 * The node also limits the total unsent bytes of all clients. At that limit, each connection buffers one frame at a
 * time and is closed if its client reads nothing for 5 s.
 */
import { WebSocket } from 'ws';
import type { Clock, Milliseconds } from '../../../base/time.ts';
import type { ByteBudget } from '../../../base/byte-budget.ts';
import { offHeap } from '../../wire/off-heap.ts';
import type { NodeFrame } from './frames.ts';

const BUFFERED_HIGH = 1024 * 1024;
const BUFFERED_LOW = 256 * 1024;
/** A client that reads nothing for this long is disconnected. It can resume from its cursor. */
export const STALL_MS_MAX: Milliseconds = 60_000;
const CROWDED_STALL_MS_MAX: Milliseconds = 5_000;

const TEXT = { binary: false } as const;

/** The subset of the WebSocket interface that this module uses. */
export interface Socket {
  readonly readyState: number;
  /** The number of bytes queued but not yet sent. */
  readonly bufferedAmount: number;
  send(data: string | Buffer, how: typeof TEXT, sent: (error?: Error | null) => void): void;
}

interface FrameSenderOptions {
  readonly clock: Clock;
  /** The budget for the unsent bytes of all clients of this node. */
  readonly untaken: ByteBudget;
  readonly onRoom: () => void;
  /** Called after each frame, with its length. */
  readonly onFrame?: (length: number) => void;
}

export class FrameSender {
  readonly #socket: Socket;
  readonly #clock: Clock;
  readonly #untaken: ByteBudget;
  readonly #onRoom: () => void;
  readonly #onFrame: (length: number) => void;
  readonly #sent = (error?: Error | null): void => {
    this.#count();
    // A failed write does not count as progress, because the client did not receive the data.
    if (!(error instanceof Error)) this.#drained();
  };
  /** The time at which the buffer filled or last drained. Undefined while the buffer has room. */
  #drainedAt: Milliseconds | undefined;
  #counted = 0;
  #isGone = false;

  constructor(
    socket: Socket,
    { clock, untaken, onRoom, onFrame = () => undefined }: FrameSenderOptions,
  ) {
    this.#socket = socket;
    this.#clock = clock;
    this.#untaken = untaken;
    this.#onRoom = onRoom;
    this.#onFrame = onFrame;
  }

  /** Whether the socket is open for sending. */
  get isOpen(): boolean {
    return this.#socket.readyState === WebSocket.OPEN;
  }

  get hasRoom(): boolean {
    return this.#drainedAt === undefined;
  }

  get stallTimeout(): Milliseconds {
    return this.#untaken.isFull ? CROWDED_STALL_MS_MAX : STALL_MS_MAX;
  }

  get isStalled(): boolean {
    if (this.#drainedAt === undefined) return false;
    return this.#clock.monotonic() - this.#drainedAt >= this.stallTimeout;
  }

  /** Sends one message as JSON. Does nothing if the socket is closing. */
  sendMessage(message: NodeFrame): void {
    this.sendFrame(JSON.stringify(message));
  }

  /** Sends one text frame. */
  sendFrame(text: string | Buffer): void {
    if (!this.isOpen) return;
    this.#socket.send(offHeap(text), TEXT, this.#sent);
    this.#onFrame(text.length);
    this.#count();
    if (this.#isFull) this.#drainedAt ??= this.#clock.monotonic();
  }

  /** Releases the buffered bytes from the budget after the socket has closed. */
  markClosed(): void {
    this.#isGone = true;
    this.#count();
  }

  get #isFull(): boolean {
    return this.#counted >= BUFFERED_HIGH || (this.#counted > 0 && this.#untaken.isFull);
  }

  #count(): void {
    this.#untaken.release(this.#counted);
    this.#counted = this.#isGone ? 0 : this.#socket.bufferedAmount;
    this.#untaken.take(this.#counted);
  }

  #drained(): void {
    if (this.#drainedAt === undefined) return;
    this.#drainedAt = this.#clock.monotonic();
    if (this.#socket.bufferedAmount > BUFFERED_LOW) return;
    this.#drainedAt = undefined;
    this.#onRoom();
  }
}
