/**
 * Adapts a websocket to a byte stream, so that all peer traffic can pass through a tunnel that exposes only the HTTP
 * port. The usual frames are sent in binary messages, and message boundaries have no meaning.
 */
import { Duplex } from 'node:stream';

/** The maximum message size. Larger writes are split. No server has a lower message size limit. */
const MESSAGE_BYTES_MAX = 128 * 1024;

/** The subset of the `ws` package's socket interface that this module uses. */
export interface Websocket {
  on(event: 'open' | 'close' | 'error' | 'message', listener: (...said: never[]) => void): unknown;
  send(bytes: Uint8Array, sent: (error?: Error | null) => void): void;
  close(): void;
  terminate(): void;
  pause(): void;
  resume(): void;
}

type Done = (error?: Error | null) => void;

export class WebsocketStream extends Duplex {
  readonly #socket: Websocket;

  /** Emits `connect` when a dialled socket opens. An accepted socket is already open. */
  constructor(socket: Websocket) {
    super();
    this.#socket = socket;
    socket.on('open', () => this.emit('connect'));
    socket.on('message', (data: Buffer, isBinary: boolean) => this.#receive(data, isBinary));
    socket.on('close', () => this.#closed());
    socket.on('error', (error: Error) => this.destroy(explainError(error)));
  }

  override _read(): void {
    this.#socket.resume();
  }

  override _write(bytes: Buffer, _encoding: BufferEncoding, done: Done): void {
    let at = 0;
    while (bytes.length - at > MESSAGE_BYTES_MAX) {
      this.#socket.send(bytes.subarray(at, at + MESSAGE_BYTES_MAX), () => undefined);
      at += MESSAGE_BYTES_MAX;
    }
    this.#socket.send(bytes.subarray(at), done);
  }

  override _final(done: Done): void {
    this.#socket.close();
    done();
  }

  override _destroy(error: Error | null, done: Done): void {
    this.#socket.terminate();
    done(error);
  }

  /** Signals the end of the stream without destroying it, so that buffered data can still be read. */
  #closed(): void {
    if (!this.destroyed) this.push(null);
  }

  #receive(data: Buffer, isBinary: boolean): void {
    if (!isBinary) this.destroy(new Error('messages between nodes must be binary'));
    else if (!this.push(data)) this.#socket.pause();
  }
}

/** Replaces a 404 error with an actionable message. A standalone node does not serve the peer endpoint. */
function explainError(error: Error): Error {
  if (!error.message.endsWith('response: 404')) return error;
  return new Error(
    '404: the service there accepts no other nodes; start a node that runs alone with --raft-port',
  );
}
