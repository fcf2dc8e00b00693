/**
 * Notices a client that vanished without closing its websocket. Each heartbeat sends a ping, and a pong or a message
 * is a sign of life.
 *
 * ```
 *  alive ── a ping unanswered for 10 s ─▶ silent: its calls wait no longer ── for 60 s ─▶ dead: it is closed
 * ```
 *
 * A client that is busy or has paused its socket sends no pong either, so silence alone does not close a connection.
 * The limits count heartbeats, not time, so a stall of this process closes nothing.
 */
import type { WebSocket } from 'ws';

const SILENT_AFTER_PINGS = 2;
const DEAD_AFTER_PINGS = 12;
/** Socket buffers hold megabytes. Pings between the data let a slow reader answer long before it has read them all. */
const PING_EVERY_BYTES = 64 * 1024;

export class Liveness {
  readonly #socket: WebSocket;
  /** Heartbeats since the last sign of life. */
  #beats = 0;
  #bytesSincePing = 0;

  constructor(socket: WebSocket) {
    this.#socket = socket;
    for (const event of ['message', 'ping', 'pong']) socket.on(event, () => this.reset());
  }

  get isSilent(): boolean {
    return this.#beats > SILENT_AFTER_PINGS;
  }

  get isDead(): boolean {
    return this.#beats > DEAD_AFTER_PINGS;
  }

  reset(): void {
    this.#beats = 0;
  }

  beat(): void {
    this.#beats += 1;
    this.#ping();
  }

  sent(bytes: number): void {
    this.#bytesSincePing += bytes;
    if (this.#bytesSincePing >= PING_EVERY_BYTES) this.#ping();
  }

  #ping(): void {
    this.#bytesSincePing = 0;
    this.#socket.ping();
  }
}
