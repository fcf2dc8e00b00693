/**
 * The handshake that starts every connection, regardless of its purpose. Both sides send their identity. The dialler
 * proves knowledge of the cluster secret first, so an unauthenticated client receives no proof from which it could
 * guess the secret.
 *
 * ```
 *  dialler ── hello ─▶ ◀─ hello ── listener      sent concurrently
 *          ── proof ──────────────▶              HMAC-SHA-256 over both hellos, keyed by the secret
 *          ◀────────────── proof ──              authenticates the listener
 *          ── welcome ────────────▶              confirms that the dialler accepted the listener
 *
 *  expected next: hello ─▶ proof ─▶ (listener: welcome) ─▶ known
 *                    └────────┴──────────┴─▶ refused by either side, which sends the reason to the other
 * ```
 *
 * A proof includes a label for the prover's side, which prevents reflection. It covers the nonces, identities and
 * purposes of both sides, which prevents replay. Without a secret the key is empty, and access is controlled by
 * certificates or restricted to loopback (`admission.ts`). Frames after the handshake are not authenticated, so only
 * TLS protects against tampering in transit. During secret rotation the dialler chooses one of the two secrets, and
 * both sides prove that one.
 *
 * `Handshake` is a pure state machine without sockets or timers.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { type Frame, frameOf } from './frames.ts';
import { decodeHello, encodeHello, type Hello } from './hello.ts';

/** The maximum payload size during the handshake, while the peer is unauthenticated. */
export const HANDSHAKE_BYTES_MAX = 1024;
/** The length in bytes at which a received refusal reason is truncated. */
const REFUSAL_BYTES_MAX = 512;

const KIND = { hello: 1, proof: 2, welcome: 3, refusal: 4 } as const;

export type Side = 'dialler' | 'listener';

const OTHER_SIDE: { readonly [S in Side]: Side } = { dialler: 'listener', listener: 'dialler' };

export type RefusalCode =
  /** The two nodes have no protocol version in common. */
  | 'version'
  | 'wrong-cluster'
  /**
   * The peer is not the node that was dialled, is this node itself, or has the id of a node that is already running.
   */
  | 'wrong-node'
  | 'wrong-secret'
  | 'wrong-certificate'
  /** Neither a secret nor a certificate is in use, and the peer is not on loopback. */
  | 'secret-needed'
  /** The connection limit for this purpose has been reached. */
  | 'busy';

export interface Refusal {
  readonly code: RefusalCode;
  readonly detail: string;
}

/** Checks a peer's hello. Returns a refusal, or undefined to accept the peer. */
export type HelloCheck = (peer: Hello) => Refusal | undefined;

export interface HandshakeOptions {
  readonly side: Side;
  readonly own: Hello;
  readonly secret: string | undefined;
  /** The previous secret during rotation. A dialler that proves this secret is also accepted. */
  readonly formerSecret?: string | undefined;
  /** Called when the peer's hello arrives, before the peer is authenticated. */
  readonly onHello: HelloCheck;
}

export type Step =
  | { readonly kind: 'on'; readonly send: readonly Frame[] }
  /** The dialler is authenticated. The caller either sends the frames to accept it, or calls `refuse`. */
  | { readonly kind: 'proved'; readonly send: readonly Frame[]; readonly peer: Hello }
  | { readonly kind: 'known'; readonly send: readonly Frame[]; readonly peer: Hello }
  /** This side rejected the peer. `send` carries the reason to the peer. */
  | {
      readonly kind: 'refused';
      readonly send: Frame;
      readonly code: RefusalCode;
      readonly reason: string;
    }
  | { readonly kind: 'refused-there'; readonly reason: string }
  /** The peer sent an invalid or out-of-order frame. No reply is sent. */
  | { readonly kind: 'garbage' };

interface ReceivedHello {
  readonly hello: Hello;
  readonly bytes: Buffer;
}

type State =
  | { readonly kind: 'hello' }
  | { readonly kind: 'proof'; readonly heard: ReceivedHello }
  | { readonly kind: 'welcome'; readonly heard: ReceivedHello }
  | { readonly kind: 'over' };

const GARBAGE: Step = { kind: 'garbage' };
const EXPECTED: { readonly [S in State['kind']]: number | undefined } = {
  hello: KIND.hello,
  proof: KIND.proof,
  welcome: KIND.welcome,
  over: undefined,
};

export class Handshake {
  readonly #options: HandshakeOptions;
  readonly #own: Buffer;
  #secret: string | undefined;
  #state: State = { kind: 'hello' };

  constructor(options: HandshakeOptions) {
    this.#options = options;
    this.#secret = options.secret;
    this.#own = encodeHello(options.own);
  }

  /** Returns the hello frame, which each side sends first. */
  begin(): Frame {
    return frameOf(KIND.hello, this.#own);
  }

  /** Rejects the peer and ends the handshake. May be called before any frame has been received. */
  refuse(refusal: Refusal): Step {
    this.#state = { kind: 'over' };
    const { code, detail } = refusal;
    const reason = `${code}: ${detail}`;
    return { kind: 'refused', send: frameOf(KIND.refusal, Buffer.from(reason)), code, reason };
  }

  /** Processes the next payload. Never throws, even on malformed input. */
  receive(payload: Buffer): Step {
    const body = payload.subarray(1);
    if (this.#state.kind === 'over') return GARBAGE;
    if (payload[0] === KIND.refusal) return this.#refusedThere(body);
    return payload[0] === EXPECTED[this.#state.kind] ? this.#expected(body) : this.#rejectGarbage();
  }

  #expected(body: Buffer): Step {
    const state = this.#state;
    if (state.kind === 'proof') return this.#proof(state.heard, body);
    if (state.kind === 'welcome') return this.#complete(state.heard, []);
    return this.#hello(body);
  }

  #hello(bytes: Buffer): Step {
    const hello = decodeHello(bytes);
    if (hello === undefined) return this.#rejectGarbage();
    const refusal = this.#options.onHello(hello);
    if (refusal !== undefined) return this.refuse(refusal);
    const heard = { hello, bytes };
    this.#state = { kind: 'proof', heard };
    return { kind: 'on', send: this.#options.side === 'dialler' ? [this.#prove(heard)] : [] };
  }

  #proof(heard: ReceivedHello, proof: Buffer): Step {
    if (!this.#isProved(heard, proof))
      return this.refuse({ code: 'wrong-secret', detail: 'the secrets of the two nodes differ' });
    if (this.#options.side === 'dialler') return this.#complete(heard, [frameOf(KIND.welcome)]);
    this.#state = { kind: 'welcome', heard };
    return { kind: 'proved', send: [this.#prove(heard)], peer: heard.hello };
  }

  #isProved(heard: ReceivedHello, proof: Buffer): boolean {
    const { side, formerSecret } = this.#options;
    if (isSame(proof, this.#hmac(heard, OTHER_SIDE[side]))) return true;
    if (formerSecret === undefined) return false;
    this.#secret = formerSecret;
    return isSame(proof, this.#hmac(heard, OTHER_SIDE[side]));
  }

  #complete(heard: ReceivedHello, send: readonly Frame[]): Step {
    this.#state = { kind: 'over' };
    return { kind: 'known', send, peer: heard.hello };
  }

  #refusedThere(body: Buffer): Step {
    this.#state = { kind: 'over' };
    return { kind: 'refused-there', reason: printable(body.subarray(0, REFUSAL_BYTES_MAX)) };
  }

  #rejectGarbage(): Step {
    this.#state = { kind: 'over' };
    return GARBAGE;
  }

  #prove(heard: ReceivedHello): Frame {
    return frameOf(KIND.proof, this.#hmac(heard, this.#options.side));
  }

  #hmac(heard: ReceivedHello, prover: Side): Buffer {
    const { side } = this.#options;
    const hellos = side === 'dialler' ? [this.#own, heard.bytes] : [heard.bytes, this.#own];
    const sum = createHmac('sha256', this.#secret ?? '').update(`quorate ${prover} 1\0`);
    for (const hello of hellos) sum.update(lengthOf(hello)).update(hello);
    return sum.digest();
  }
}

function isSame(one: Buffer, other: Buffer): boolean {
  return one.length === other.length && timingSafeEqual(one, other);
}

function lengthOf(bytes: Buffer): Buffer {
  const length = Buffer.allocUnsafe(4);
  length.writeUInt32BE(bytes.length);
  return length;
}

/** Replaces control characters, so that text from a peer cannot inject terminal escapes into this node's log output. */
function printable(bytes: Buffer): string {
  return bytes.toString().replace(/\p{Cc}/gu, ' ');
}
