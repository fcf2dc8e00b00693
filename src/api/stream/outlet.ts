/**
 * What leaves on one websocket, and how much of it waits for the client.
 *
 * ```
 *           buffered ≥ 1 MiB
 *   open ─────────────────────▶ full ── nothing drained for STALL_MS_MAX ──▶ stalled
 *    ▲                           │
 *    └───── buffered ≤ 256 KiB ──┘
 * ```
 *
 * Whoever sends much asks `hasRoom` first and goes on when told of room; what is small and owed (answers,
 * heartbeats) is sent regardless, and whoever owes it stops taking on more.
 *
 * The node limits the unsent bytes of all its clients together. At that limit an outlet takes one frame at a time, and
 * its connection is closed if the client reads nothing for 5 s.
 */
import { WebSocket } from 'ws';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { ByteBudget } from '../../base/byte-budget.ts';
import { offHeap } from '../wire/off-heap.ts';

const BUFFERED_HIGH = 1024 * 1024;
const BUFFERED_LOW = 256 * 1024;
/** A client that takes nothing for so long is sent away; it knows where to resume. */
export const STALL_MS_MAX: Milliseconds = 60_000;
const CROWDED_STALL_MS_MAX: Milliseconds = 5_000;

const TEXT = { binary: false } as const;

/** What is needed of a websocket. */
export interface Socket {
  readonly readyState: number;
  /** Bytes that the client has not taken yet. */
  readonly bufferedAmount: number;
  send(data: string | Buffer, how: typeof TEXT, sent: (error?: Error | null) => void): void;
}

interface OutletOptions {
  readonly clock: Clock;
  /** Of all that the clients of this node have not taken. */
  readonly untaken: ByteBudget;
  readonly onRoom: () => void;
  /** Called after each frame, with its length. */
  readonly onFrame?: (length: number) => void;
}

export class Outlet {
  readonly #socket: Socket;
  readonly #clock: Clock;
  readonly #untaken: ByteBudget;
  readonly #onRoom: () => void;
  readonly #onFrame: (length: number) => void;
  readonly #sent = (error?: Error | null): void => {
    this.#count();
    // What a socket lets go of when it fails was taken by nobody.
    if (!(error instanceof Error)) this.#drained();
  };
  /** When something last drained, while it is full. */
  #drainedAt: Milliseconds | undefined;
  #counted = 0;
  #isGone = false;

  constructor(
    socket: Socket,
    { clock, untaken, onRoom, onFrame = () => undefined }: OutletOptions,
  ) {
    this.#socket = socket;
    this.#clock = clock;
    this.#untaken = untaken;
    this.#onRoom = onRoom;
    this.#onFrame = onFrame;
  }

  /** Whether anybody is there to take it. */
  get isOpen(): boolean {
    return this.#socket.readyState === WebSocket.OPEN;
  }

  get hasRoom(): boolean {
    return this.#drainedAt === undefined;
  }

  get patience(): Milliseconds {
    return this.#untaken.isFull ? CROWDED_STALL_MS_MAX : STALL_MS_MAX;
  }

  get isStalled(): boolean {
    if (this.#drainedAt === undefined) return false;
    return this.#clock.monotonic() - this.#drainedAt >= this.patience;
  }

  /** Sends one message; nothing once the socket is closing. */
  message(message: object): void {
    this.frame(JSON.stringify(message));
  }

  /** Sends a whole frame of text. */
  frame(text: string | Buffer): void {
    if (!this.isOpen) return;
    this.#socket.send(offHeap(text), TEXT, this.#sent);
    this.#onFrame(text.length);
    this.#count();
    if (this.#holdsEnough) this.#drainedAt ??= this.#clock.monotonic();
  }

  /** The socket is closed, and what waited in it is dropped. */
  gone(): void {
    this.#isGone = true;
    this.#count();
  }

  get #holdsEnough(): boolean {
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
