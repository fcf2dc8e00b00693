/**
 * A channel carries frames in both directions on an authenticated connection. It detects an unresponsive peer and
 * reports the close reason once. The channel's handler interprets all frame kinds except the first three.
 *
 * ```
 *   0 ping      the peer replies with pong
 *   1 pong
 *   2 bye       the reason as text; the last frame of a graceful close
 *   3 …         defined by the handler: `rpc-channel.ts`, `transfer.ts`
 * ```
 *
 * Idle time is counted in timer ticks (beats), not in milliseconds. A stall of this process counts as a single beat, so
 * buffered socket data is read before any peer times out.
 */
import type { Duplex } from 'node:stream';
import { FRAME_BYTES_MAX, FrameError, type FrameReader, type Frame, frameOf } from './frames.ts';
import type { PeerConnection } from './connection-handshake.ts';
import { Outbox } from './outbox.ts';
import type { Milliseconds } from '../../base/time.ts';

/** The interval at which `beat` is called on every open channel. */
export const BEAT_MS: Milliseconds = 500;
/** The number of idle beats after which a ping is sent on every beat. */
const PING_BEATS = 2;
/** The number of idle beats after which the connection is closed (5 s). */
export const SILENT_BEATS = 10;
/** The timeout of `isAlive` in beats (1 to 1.5 s). It applies when another process connects with the peer's node id. */
const LIVENESS_BEATS = 3;

const KIND = { ping: 0, pong: 1, bye: 2 } as const;
/** The first frame kind available to the channel's handler. */
export const USER_KIND = 3;

/** The reason why a channel closed. */
export type CloseReason =
  /** Another connection between the same two nodes supersedes this one. */
  { readonly kind: 'replaced' } | { readonly kind: 'lost'; readonly reason: string };

const REPLACED_REASON = 'replaced';

/** A pending `isAlive` check. */
interface LivenessCheck {
  readonly answer: Promise<boolean>;
  readonly resolve: (isAlive: boolean) => void;
  /** The idle beat count at which the check fails. */
  readonly lastBeat: number;
}

export interface ChannelHandler {
  /**
   * Handles a frame. The body is a view into the read buffer, so copy it before retaining it for long.
   * @throws FrameError to close the connection
   */
  frame(kind: number, body: Buffer): void;
  /** Called once when the channel closes, and never synchronously from `open`. */
  over(ending: CloseReason): void;
}

export class Channel {
  readonly #stream: Duplex;
  readonly #reader: FrameReader;
  readonly #user: ChannelHandler;
  readonly #farewell: (stream: Duplex, frame: Frame) => void;
  readonly outbox: Outbox;
  #quietBeats = 0;
  #livenessCheck: LivenessCheck | undefined;
  #state: 'new' | 'open' | 'over' = 'new';

  constructor(
    met: PeerConnection,
    user: ChannelHandler,
    farewell: (stream: Duplex, frame: Frame) => void,
  ) {
    this.#stream = met.stream;
    this.#reader = met.reader;
    this.#reader.limit = FRAME_BYTES_MAX;
    this.#user = user;
    this.#farewell = farewell;
    this.outbox = new Outbox(met.stream);
  }

  get isOver(): boolean {
    return this.#state === 'over';
  }

  /** Starts reading from the stream. */
  open(): void {
    if (this.#state !== 'new') return;
    this.#state = 'open';
    const stream = this.#stream;
    stream.on('data', this.#data);
    stream.on('end', this.#ended);
    stream.on('error', this.#failed);
    stream.on('close', this.#ended);
    // Process any frames that arrived with the handshake, or a close that occurred before the listeners were attached.
    setImmediate(() => this.#begin());
  }

  /** Advances the idle timeout and sends a ping if one is due. Must be called every `BEAT_MS`. */
  beat(): void {
    if (!this.#isListening) return;
    this.#quietBeats += 1;
    this.#expireLivenessCheck();
    if (this.#quietBeats > SILENT_BEATS)
      return this.destroy(`silent for ${SILENT_BEATS * BEAT_MS} ms`);
    if (this.#quietBeats > PING_BEATS) this.ping();
  }

  /** Sends a ping immediately. */
  ping(): void {
    this.outbox.offerControl(frameOf(KIND.ping));
  }

  /** Pings the peer and reports whether any data arrives in time. Concurrent callers share one check. */
  async isAlive(): Promise<boolean> {
    if (this.#state === 'over') return false;
    this.#livenessCheck ??= this.#startLivenessCheck();
    return await this.#livenessCheck.answer;
  }

  #startLivenessCheck(): LivenessCheck {
    this.ping();
    let resolve = (_isAlive: boolean): void => undefined;
    const answer = new Promise<boolean>((settle) => {
      resolve = settle;
    });
    return { answer, resolve, lastBeat: this.#quietBeats + LIVENESS_BEATS };
  }

  #expireLivenessCheck(): void {
    if (this.#quietBeats === this.#livenessCheck?.lastBeat) this.#settleLivenessCheck(false);
  }

  #settleLivenessCheck(isAlive: boolean): void {
    this.#livenessCheck?.resolve(isAlive);
    this.#livenessCheck = undefined;
  }

  get #isListening(): boolean {
    return this.#state === 'open' && !this.isPaused;
  }

  get isPaused(): boolean {
    return this.#stream.isPaused();
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#quietBeats = 0;
    if (this.#state === 'open') this.#stream.resume();
  }

  /** Destroys the connection immediately and notifies the handler. */
  destroy(reason: string): void {
    if (!this.#markClosed()) return;
    this.#stream.destroy();
    this.#user.over({ kind: 'lost', reason });
  }

  /** Flushes as many queued frames as the socket accepts, sends `last` and closes. Does not call `over`. */
  finish(last: Frame): void {
    this.outbox.flush();
    if (this.#markClosed()) this.#farewell(this.#stream, last);
  }

  /** Closes gracefully. The peer's `over` callback receives the reason. */
  bye(reason: string): void {
    this.finish(frameOf(KIND.bye, Buffer.from(reason)));
  }

  /** Closes gracefully because another connection supersedes this one. */
  replaced(): void {
    this.bye(REPLACED_REASON);
  }

  #begin(): void {
    if (this.#state !== 'open') return;
    if (this.#stream.destroyed) return this.#ended();
    this.#stream.resume();
    this.#frames();
  }

  readonly #data = (bytes: Buffer): void => {
    this.#quietBeats = 0;
    this.#settleLivenessCheck(true);
    this.#reader.push(bytes);
    this.#frames();
  };

  readonly #ended = (): void => this.destroy('the connection was closed');

  readonly #failed = (error: Error): void => this.destroy(error.message);

  #frames(): void {
    try {
      for (let next = this.#next(); next !== undefined; next = this.#next()) this.#frame(next);
    } catch (error) {
      if (!(error instanceof FrameError)) throw error;
      this.destroy(error.message);
    }
  }

  #next(): Buffer | undefined {
    return this.#state === 'open' ? this.#reader.next() : undefined;
  }

  #frame(payload: Buffer): void {
    const kind = payload.readUInt8(0);
    if (kind >= USER_KIND) return this.#user.frame(kind, payload.subarray(1));
    if (kind === KIND.ping) this.outbox.offerControl(frameOf(KIND.pong));
    if (kind === KIND.bye) this.#bye(payload.toString('utf8', 1));
  }

  #bye(reason: string): void {
    if (!this.#markClosed()) return;
    this.#stream.destroy();
    this.#user.over(
      reason === REPLACED_REASON
        ? { kind: 'replaced' }
        : { kind: 'lost', reason: `the peer says: ${reason}` },
    );
  }

  /** Marks the channel as closed and detaches its listeners. Returns false if the channel was already closed. */
  #markClosed(): boolean {
    if (this.#state === 'over') return false;
    this.#state = 'over';
    this.#settleLivenessCheck(false);
    this.outbox.close();
    const stream = this.#stream;
    stream.off('data', this.#data);
    stream.off('end', this.#ended);
    stream.off('error', this.#failed);
    stream.off('close', this.#ended);
    return true;
  }
}
