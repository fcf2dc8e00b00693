/**
 * The messages between SWIM cores. `codec.ts` turns them into bytes.
 *
 * ```
 *  A ── ping ──▶ B                    A probes B
 *  A ◀── ack ─── B
 *
 *  A ── ping_request ──▶ C ── ping ──▶ B    B did not answer: C probes it for A
 *  A ◀─── ack | nack ─── C ◀── ack ─── B
 *
 *  A ── sync ──▶ B                    over a stream: all that A knows
 *  A ◀── sync ── B                    on the same stream: all that B knows
 * ```
 *
 * Every message carries claims: news about members, as many as fit into its packet.
 *
 * A member is a process, not a machine. A voter and several workers may share a node name, and a process that starts again is a
 * new member. So nothing that was said of one process is ever held against another.
 */

/** At the same incarnation, a later state overrides an earlier one. */
export const MEMBER_STATES = ['alive', 'suspect', 'dead', 'left'] as const;
export type MemberState = (typeof MEMBER_STATES)[number];

/** A random number of 1 to 2^48 - 1, which a process draws when it begins to gossip. */
export type MemberId = number;
export const MEMBER_ID_MAX = 2 ** 48 - 1;
export const NOBODY: MemberId = 0;

export const ADDRESSES_MAX = 4;
/** With so many observers a suspicion has its shortest time-out. */
export const OBSERVERS_MAX = 3;

/** The path over a websocket: to the relay of this member, or to a member that this one relays for. */
export const RELAY_PATH = 'relay';

/** A statement about a member. */
export interface Claim {
  readonly id: MemberId;
  readonly node_id: string;
  /** Only the member itself raises it, to refute a suspicion or to announce another relay. */
  readonly incarnation: number;
  readonly state: MemberState;
  /** `ip:port` each, the best one first. */
  readonly addresses: readonly string[];
  /** The member that relays packets to it, or `NOBODY`. */
  readonly via: MemberId;
  /** The nodes that did not reach the member; empty for one that is alive or has left. */
  readonly observers: readonly string[];
  /** Two observers found its port closed. */
  readonly refused: boolean;
}

/** The sender of a question chooses `seq`, and the answer repeats it. */
export type Body =
  /** `path` is the place of the path among those of the target. A `retry` is answered on every path. */
  | { readonly kind: 'ping'; readonly seq: number; readonly path: number; readonly retry: boolean }
  /** `digest` is a hash of the members that the sender takes for living. */
  | { readonly kind: 'ack'; readonly seq: number; readonly path: number; readonly digest: number }
  | { readonly kind: 'ping_request'; readonly seq: number; readonly target: MemberId }
  | { readonly kind: 'nack'; readonly seq: number; readonly refused: boolean }
  | { readonly kind: 'gossip' }
  | { readonly kind: 'sync'; readonly is_answer: boolean };

export type Message = Body & { readonly claims: readonly Claim[] };
export type MessageOf<Kind extends Message['kind']> = Extract<Message, { readonly kind: Kind }>;

/** A member, and one way to it. */
export interface Peer {
  readonly id: MemberId;
  /** An address, `RELAY_PATH`, or the driver's name of an open connection. */
  readonly path: string;
}

export function isLiving({ state }: Pick<Claim, 'state'>): boolean {
  return state === 'alive' || state === 'suspect';
}
