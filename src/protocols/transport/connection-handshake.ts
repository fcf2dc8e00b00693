/** Runs the node-to-node handshake over a stream. The caller enforces the timeout by destroying the stream. */
import type { Duplex } from 'node:stream';
import { type Origin, checkOrigin } from './admission.ts';
import { type Frame, FrameError, FrameReader, pack } from './frames.ts';
import {
  Handshake,
  HANDSHAKE_BYTES_MAX,
  type HandshakeOptions,
  type Refusal,
  type RefusalCode,
  type Step,
} from './handshake.ts';
import type { Hello } from './hello.ts';

/** The time allowed from dialling or accepting a connection until the handshake completes. */
export const HANDSHAKE_MS_MAX = 3_000;

/** A connection that has completed the handshake. The stream stays paused until its new owner resumes it. */
export interface PeerConnection {
  readonly stream: Duplex;
  /** The frame reader, which may already hold frames that followed the handshake. */
  readonly reader: FrameReader;
  readonly peer: Hello;
  readonly origin: Origin;
  /** The id of the node that dialled. */
  readonly dialledBy: string;
  /** The cluster id that this node sent in its hello. */
  readonly told: string | undefined;
}

/** The handshake failed, for example because one side rejected the other or the peer uses a different protocol. */
export class HandshakeRefused extends Error {
  /** The failure category. It comes from a fixed set and never contains data sent by the peer. */
  readonly code: RefusalCode | 'refused-there' | 'foreign' | 'late' | 'crowd';

  constructor(code: HandshakeRefused['code'], message: string) {
    super(message);
    this.code = code;
  }
}

const FOREIGN = 'it does not speak this protocol';

export interface ConnectionHandshakeOptions extends HandshakeOptions {
  readonly origin: Origin;
  /** Called on the listening side once the dialler is authenticated. Returns a refusal, or undefined to accept. */
  readonly onProof: (peer: Hello) => Promise<Refusal | undefined>;
  /** Sends a final frame and closes the stream asynchronously. */
  readonly farewell: (stream: Duplex, frame: Frame) => void;
}

/**
 * Performs the handshake on a stream. On failure the stream is closed or closing.
 * @throws HandshakeRefused, or the error that closed the stream
 */
export function performHandshake(
  stream: Duplex,
  options: ConnectionHandshakeOptions,
): Promise<PeerConnection> {
  return new Promise((resolve, reject) => {
    new ConnectionHandshake(stream, options, { resolve, reject }).begin();
  });
}

interface Outcome {
  readonly resolve: (met: PeerConnection) => void;
  readonly reject: (error: Error) => void;
}

class ConnectionHandshake {
  readonly #stream: Duplex;
  readonly #options: ConnectionHandshakeOptions;
  readonly #outcome: Outcome;
  readonly #handshake: Handshake;
  readonly #reader = new FrameReader(HANDSHAKE_BYTES_MAX);
  #state: 'listening' | 'deciding' | 'over' = 'listening';

  constructor(stream: Duplex, options: ConnectionHandshakeOptions, outcome: Outcome) {
    this.#stream = stream;
    this.#options = options;
    this.#outcome = outcome;
    this.#handshake = new Handshake(options);
  }

  begin(): void {
    const stream = this.#stream;
    stream.on('data', this.#data);
    stream.on('end', this.#ended);
    stream.on('error', this.#failed);
    stream.on('close', this.#ended);
    const refusal = checkOrigin(this.#options.origin, this.#options.secret);
    if (refusal === undefined) this.#write([this.#handshake.begin()]);
    else this.#follow(this.#handshake.refuse(refusal));
  }

  readonly #data = (bytes: Buffer): void => {
    this.#reader.push(bytes);
    this.#readFrames();
  };

  readonly #ended = (): void => this.#failed(new Error('the connection was closed'));

  readonly #failed = (error: Error): void => {
    this.#detach();
    this.#stream.destroy();
    this.#outcome.reject(error);
  };

  #readFrames(): void {
    try {
      for (let step = this.#next(); step !== undefined; step = this.#next()) this.#follow(step);
    } catch (error) {
      if (!(error instanceof FrameError)) throw error;
      this.#failed(new HandshakeRefused('foreign', FOREIGN));
    }
  }

  #next(): Step | undefined {
    const payload = this.#state === 'listening' ? this.#reader.next() : undefined;
    return payload === undefined ? undefined : this.#handshake.receive(payload);
  }

  #follow(step: Step): void {
    if (step.kind === 'on') return this.#write(step.send);
    if (step.kind === 'proved') return this.#decide(step.send, step.peer);
    if (step.kind === 'known') return this.#complete(step.send, step.peer);
    this.#refused(step);
  }

  /** Pauses reading until `onProof` has accepted or rejected the peer. */
  #decide(send: readonly Frame[], peer: Hello): void {
    this.#state = 'deciding';
    this.#stream.pause();
    this.#options
      .onProof(peer)
      .then((refusal) => this.#decided(send, refusal))
      .catch(this.#failed);
  }

  #decided(send: readonly Frame[], refusal: Refusal | undefined): void {
    if (this.#state === 'over') return;
    this.#state = 'listening';
    this.#stream.resume();
    if (refusal !== undefined) return this.#follow(this.#handshake.refuse(refusal));
    this.#write(send);
    this.#readFrames();
  }

  #complete(send: readonly Frame[], peer: Hello): void {
    const { origin, own, side } = this.#options;
    this.#detach();
    this.#stream.pause();
    this.#write(send);
    const dialledBy = (side === 'dialler' ? own : peer).identity.nodeId;
    const told = own.identity.clusterId;
    const stream = this.#stream;
    this.#outcome.resolve({ stream, reader: this.#reader, peer, origin, dialledBy, told });
  }

  #refused(step: Exclude<Step, { kind: 'on' | 'proved' | 'known' }>): void {
    if (step.kind === 'garbage') return this.#failed(new HandshakeRefused('foreign', FOREIGN));
    if (step.kind === 'refused-there')
      return this.#failed(new HandshakeRefused(step.kind, `refused there, ${step.reason}`));
    this.#detach();
    this.#options.farewell(this.#stream, step.send);
    this.#outcome.reject(new HandshakeRefused(step.code, `refused here, ${step.reason}`));
  }

  #write(frames: readonly Frame[]): void {
    for (const bytes of pack(frames)) this.#stream.write(bytes);
  }

  #detach(): void {
    this.#state = 'over';
    this.#stream.off('data', this.#data);
    this.#stream.off('end', this.#ended);
    this.#stream.off('error', this.#failed);
    this.#stream.off('close', this.#ended);
  }
}
