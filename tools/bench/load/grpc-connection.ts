/**
 * A minimal HTTP/2 client (RFC 9113) for concurrent calls of one gRPC method over one connection. It shares the machine
 * with etcd, and takes much less CPU than `node:http2`.
 *
 * ```
 *  preface  SETTINGS  WINDOW_UPDATE
 *  per call  HEADERS (6 bytes, once the server's table has them)  DATA: 0, length: 4, message
 *                                       HEADERS  DATA: 0, length: 4, message  HEADERS (trailers)
 * ```
 *
 * A call succeeded if a message arrived before its stream ended, because gRPC sends no message with an error. Calls are
 * batched into one write, within the server's flow-control window.
 */
import { Socket } from 'node:net';

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const FRAME_BYTES = 9;
const DATA = 0;
const HEADERS = 1;
const RESET = 3;
const SETTINGS = 4;
const PING = 6;
const GOAWAY = 7;
const WINDOW_UPDATE = 8;
const END_STREAM = 1;
const ACK = 1;
const END_HEADERS = 4;
/** The initial flow-control window of HTTP/2, in bytes. */
const FIRST_WINDOW = 65_535;
/** The receive window. It is replenished when half of it is used. */
const OUR_WINDOW = 2 ** 30;

/** The indices of `:method: POST` and `:scheme: http` in HPACK's static table. */
const POST_HTTP = Buffer.from([0x83, 0x86]);
/** The headers of later calls. Path, authority, content-type and te are entries 65 to 62 of the dynamic table. */
const KNOWN_FIELDS = Buffer.concat([POST_HTTP, Buffer.from([0xc1, 0xc0, 0xbf, 0xbe])]);

/** Encodes a header that is added to the dynamic table. Its name is an index of the static table, or 0 for a literal. */
function field(index: number, value: string, name = ''): Buffer {
  const written = index === 0 ? text(name) : Buffer.alloc(0);
  return Buffer.concat([Buffer.from([0x40 | index]), written, text(value)]);
}

/** Encodes a string shorter than 127 bytes, without Huffman coding. */
function text(value: string): Buffer {
  return Buffer.concat([Buffer.from([value.length]), Buffer.from(value)]);
}

function frame(kind: number, flags: number, stream: number, payload: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(FRAME_BYTES + payload.length);
  bytes.writeUIntBE(payload.length, 0, 3);
  bytes.writeUInt8(kind, 3);
  bytes.writeUInt8(flags, 4);
  bytes.writeUInt32BE(stream, 5);
  payload.copy(bytes, FRAME_BYTES);
  return bytes;
}

function uint32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

export interface GrpcListener {
  ready(): void;
  /** `message` is undefined if the call failed. */
  answered(ref: number, message: Buffer | undefined): void;
  closed(): void;
}

export class GrpcConnection {
  readonly #socket = new Socket();
  readonly #url: URL;
  readonly #firstFields: Buffer;
  readonly #listener: GrpcListener;
  readonly #calls = new Map<number, { readonly ref: number; message: Buffer | undefined }>();
  #partialFrame: Buffer = Buffer.alloc(0);
  #waiting: Buffer[] = [];
  /** Request bodies that wait for room in the send window. */
  #blocked: (readonly [stream: number, body: Buffer])[] = [];
  #isOpen = false;
  #isClosed = false;
  #stream = -1;
  #window = FIRST_WINDOW;
  #receivedBytes = 0;

  /** @param path the gRPC method, such as `/etcdserverpb.KV/Put` */
  constructor(url: string, path: string, listener: GrpcListener) {
    this.#url = new URL(url);
    this.#listener = listener;
    this.#firstFields = Buffer.concat([
      POST_HTTP,
      field(4, path),
      field(1, this.#url.host),
      field(31, 'application/grpc'),
      field(0, 'trailers', 'te'),
    ]);
  }

  open(): void {
    const socket = this.#socket;
    socket.setNoDelay();
    socket.on('connect', () => {
      const room = frame(WINDOW_UPDATE, 0, 0, uint32(OUR_WINDOW - FIRST_WINDOW));
      socket.write(Buffer.concat([PREFACE, frame(SETTINGS, 0, 0, Buffer.alloc(0)), room]));
      this.#isOpen = true;
      this.#listener.ready();
      this.flush();
    });
    socket.on('data', (piece: Buffer) => this.#receive(piece));
    socket.on('error', () => undefined);
    socket.on('close', () => {
      if (!this.#isClosed) this.#listener.closed();
    });
    socket.connect(Number(this.#url.port), this.#url.hostname);
  }

  /** Queues a call for the next `flush`. */
  call(ref: number, message: Buffer): void {
    this.#stream += 2;
    const stream = this.#stream;
    const fields = stream === 1 ? this.#firstFields : KNOWN_FIELDS;
    this.#calls.set(stream, { ref, message: undefined });
    this.#waiting.push(frame(HEADERS, END_HEADERS, stream, fields));
    const body = Buffer.concat([Buffer.from([0]), uint32(message.length), message]);
    this.#send(stream, body);
  }

  /** Writes the queued frames. Does nothing until the connection preface has been sent. */
  flush(): void {
    if (!this.#isOpen || this.#waiting.length === 0) return;
    this.#socket.write(Buffer.concat(this.#waiting));
    this.#waiting = [];
  }

  close(): void {
    this.#isClosed = true;
    this.#socket.destroy();
  }

  #send(stream: number, body: Buffer): void {
    if (body.length > this.#window) return void this.#blocked.push([stream, body]);
    this.#window -= body.length;
    this.#waiting.push(frame(DATA, END_STREAM, stream, body));
  }

  #receive(piece: Buffer): void {
    const bytes =
      this.#partialFrame.length === 0 ? piece : Buffer.concat([this.#partialFrame, piece]);
    let at = 0;
    while (bytes.length - at >= FRAME_BYTES) {
      const end = at + FRAME_BYTES + bytes.readUIntBE(at, 3);
      if (bytes.length < end) break;
      const [kind, flags] = [bytes.readUInt8(at + 3), bytes.readUInt8(at + 4)];
      const stream = bytes.readUInt32BE(at + 5);
      this.#frame({ kind, flags, stream, payload: bytes.subarray(at + FRAME_BYTES, end) });
      at = end;
    }
    this.#partialFrame = bytes.subarray(at);
    this.flush();
  }

  #frame({ kind, flags, stream, payload }: Frame): void {
    if (kind === DATA) this.#data(stream, payload);
    if (kind === SETTINGS && (flags & ACK) === 0)
      this.#waiting.push(frame(SETTINGS, ACK, 0, Buffer.alloc(0)));
    if (kind === PING && (flags & ACK) === 0)
      this.#waiting.push(frame(PING, ACK, 0, Buffer.from(payload)));
    if (kind === WINDOW_UPDATE && stream === 0) this.#widen(payload.readUInt32BE());
    if (kind === GOAWAY) this.#socket.destroy();
    if (kind === RESET || (flags & END_STREAM && kind <= HEADERS)) this.#end(stream);
  }

  #data(stream: number, payload: Buffer): void {
    const call = this.#calls.get(stream);
    if (call !== undefined) call.message = appendChunk(call.message, payload);
    this.#receivedBytes += payload.length;
    if (this.#receivedBytes < OUR_WINDOW / 2) return;
    this.#waiting.push(frame(WINDOW_UPDATE, 0, 0, uint32(this.#receivedBytes)));
    this.#receivedBytes = 0;
  }

  #widen(by: number): void {
    this.#window += by;
    const blocked = this.#blocked;
    this.#blocked = [];
    for (const [stream, body] of blocked) this.#send(stream, body);
  }

  #end(stream: number): void {
    const call = this.#calls.get(stream);
    if (call === undefined) return;
    this.#calls.delete(stream);
    this.#listener.answered(call.ref, call.message?.subarray(5));
  }
}

interface Frame {
  readonly kind: number;
  readonly flags: number;
  readonly stream: number;
  readonly payload: Buffer;
}

/** Avoids a copy in the usual case that a message arrives in one frame. */
function appendChunk(before: Buffer | undefined, piece: Buffer): Buffer {
  return before === undefined ? piece : Buffer.concat([before, piece]);
}
