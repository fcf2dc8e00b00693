/**
 * The framing of the byte stream between two nodes.
 *
 * ```
 *  0        4      5                    4 + length
 *  ├────────┼──────┼────────────────────┤
 *  │ length │ kind │ body               │  the next frame …
 *  └────────┴──────┴────────────────────┘
 *           └──────── payload ──────────┘
 * ```
 *
 * `length` is the payload size, big-endian, from 1 byte to 8 MiB. The kinds are defined by `handshake.ts` during the
 * handshake, and afterwards by `channel.ts` and its handlers. An out-of-range length closes the connection, because the
 * following frame boundaries cannot be trusted.
 */

/** The maximum payload size. A larger message is not sent, and a peer that announces one is disconnected. */
export const FRAME_BYTES_MAX = 8 * 1024 * 1024;

const LENGTH_BYTES = 4;
const HEAD_BYTES = LENGTH_BYTES + 1;
const ID_BYTES = 4;
/** The maximum body size. Sending a larger body is a caller error. */
export const BODY_BYTES_MAX = FRAME_BYTES_MAX - 1 - ID_BYTES;
/** Bodies up to this size are copied into one buffer with adjacent frames. Larger bodies are written without a copy. */
const COPIED_BYTES_MAX = 16 * 1024;

const NOTHING: Buffer = Buffer.alloc(0);

/** An outgoing frame. The body is not copied and still refers to the caller's buffer. */
export interface Frame {
  readonly head: Buffer;
  readonly body: Uint8Array;
}

export function frameOf(kind: number, body: Uint8Array = NOTHING): Frame {
  const head = Buffer.allocUnsafe(HEAD_BYTES);
  head.writeUInt32BE(1 + body.length, 0);
  head[LENGTH_BYTES] = kind;
  return { head, body };
}

/** Creates a frame whose body is prefixed with a request id. */
export function frameWithId(kind: number, id: number, body: Uint8Array): Frame {
  const head = Buffer.allocUnsafe(HEAD_BYTES + ID_BYTES);
  head.writeUInt32BE(1 + ID_BYTES + body.length, 0);
  head[LENGTH_BYTES] = kind;
  head.writeUInt32BE(id, HEAD_BYTES);
  return { head, body };
}

/** @throws RangeError if the bytes do not fit in a frame */
export function assertFits({ length }: Uint8Array): void {
  if (length > BODY_BYTES_MAX)
    throw new RangeError(`${length} bytes are more than a frame holds (${BODY_BYTES_MAX})`);
}

export function bytesOf({ head, body }: Frame): number {
  return head.length + body.length;
}

/** Returns the buffers for one write. Consecutive small frames are concatenated, and large bodies are not copied. */
export function pack(frames: readonly Frame[]): Uint8Array[] {
  const packed: Uint8Array[] = [];
  let run: Uint8Array[] = [];
  for (const { head, body } of frames) {
    run.push(head);
    if (body.length <= COPIED_BYTES_MAX) {
      run.push(body);
      continue;
    }
    packed.push(Buffer.concat(run), body);
    run = [];
  }
  if (run.length > 0) packed.push(Buffer.concat(run));
  return packed;
}

/** The peer sent a malformed or unexpected frame. */
export class FrameError extends Error {}

interface Partial {
  readonly payload: Buffer;
  filled: number;
}

/**
 * Splits a byte stream into payloads. A payload contained in a single read is returned without a copy. A payload that
 * spans several reads is assembled in one buffer of its exact size, however small the reads are.
 */
export class FrameReader {
  /** The maximum payload size. It is raised once the peer is authenticated. */
  limit: number;
  #bytes = NOTHING;
  #at = 0;
  #partial: Partial | undefined;

  constructor(limit: number) {
    this.limit = limit;
  }

  push(bytes: Buffer): void {
    const left = this.#bytes.subarray(this.#at);
    this.#bytes = left.length === 0 ? bytes : Buffer.concat([left, bytes]);
    this.#at = 0;
  }

  /**
   * Returns the next payload, or undefined if more bytes are needed.
   * @throws FrameError if the length is out of range
   */
  next(): Buffer | undefined {
    if (this.#partial !== undefined) return this.#fill(this.#partial);
    if (this.#bytes.length - this.#at < LENGTH_BYTES) return undefined;
    return this.#payload(this.#length());
  }

  #length(): number {
    const length = this.#bytes.readUInt32BE(this.#at);
    if (length === 0 || length > this.limit)
      throw new FrameError(`a frame of ${length} bytes; 1 to ${this.limit} are allowed here`);
    this.#at += LENGTH_BYTES;
    return length;
  }

  #payload(length: number): Buffer | undefined {
    const end = this.#at + length;
    if (end <= this.#bytes.length) return this.#take(length);
    this.#partial = { payload: Buffer.allocUnsafe(length), filled: 0 };
    return this.#fill(this.#partial);
  }

  #fill(partial: Partial): Buffer | undefined {
    const { payload } = partial;
    const piece = this.#take(payload.length - partial.filled);
    piece.copy(payload, partial.filled);
    partial.filled += piece.length;
    if (partial.filled < payload.length) return undefined;
    this.#partial = undefined;
    return payload;
  }

  #take(bytes: number): Buffer {
    const taken = this.#bytes.subarray(this.#at, this.#at + bytes);
    this.#at += taken.length;
    return taken;
  }
}
