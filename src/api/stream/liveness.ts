/**
 * Detects a client that disappeared without closing its websocket. Each heartbeat sends a ping, and any pong or message
 * marks the client as alive.
 *
 * ```
 *  alive ── no pong for 10 s ─▶ silent: its calls stop waiting ── for 60 s ─▶ dead: the connection is closed
 * ```
 *
 * A client that is busy or has paused its socket also sends no pongs, so a short silence does not close the connection.
 * The limits count heartbeats instead of elapsed time, so a pause of this process closes no connections.
 */
import type { WebSocket } from 'ws';

const SILENT_AFTER_PINGS = 2;
const DEAD_AFTER_PINGS = 12;
/** Socket buffers hold megabytes. Interleaved pings let a slow reader respond long before it has drained them. */
const PING_EVERY_BYTES = 64 * 1024;

export class Liveness {
  readonly #socket: WebSocket;
  /** The number of heartbeats since the last frame from the client. */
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
