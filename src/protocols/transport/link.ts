/**
 * The link to one peer. It maintains a single message connection, dialled by either side, for as long as the link is
 * needed.
 *
 * ```
 *                 ┌────────── lost: the first retry is immediate ──────────┐
 *                 ▼                                                        │
 *   resting ─▶ waiting ── timer ─▶ connecting ── handshake ─▶ up ──────────┤
 *                 ▲                    │                      ▲            │ no longer needed
 *                 └──── dial failed ───┘           the peer dialled        ▼
 *                                                                       resting
 * ```
 *
 * If both sides dial at the same time, both keep the connection dialled by the smaller node id, and no event is emitted
 * for the switch. If the peer restarts, or redials because it lost a connection that is still open on this side, the
 * new connection replaces the old one and the link emits `down` and then `up`. A misconfigured second process may use
 * the peer's node id. That process is rejected as long as the connected peer still responds.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { MultiAddressDial } from './multi-address-dial.ts';
import { backoff } from './backoff.ts';
import type { CloseReason } from './channel.ts';
import { RpcChannel, type RpcChannelOptions } from './rpc-channel.ts';
import type { Refusal } from './handshake.ts';
import type { Hello } from './hello.ts';
import { type PeerConnection, HANDSHAKE_MS_MAX } from './connection-handshake.ts';
import { type LinkStatus, NotSent, type PeerIdentity } from './network.ts';

/** The dial delay of the node with the larger id. It makes simultaneous connections rare. */
const HEAD_START_MS: Milliseconds = 50;
/** A connection that lasted this long resets the backoff when it is lost. A shorter connection counts as a failure. */
const STEADY_MS: Milliseconds = 1_000;

export interface LinkOptions {
  readonly own: string;
  readonly peerId: string;
  readonly clock: Clock;
  readonly random: () => number;
  readonly approach: (addresses: readonly string[]) => MultiAddressDial;
  readonly conversation: Omit<RpcChannelOptions, 'over'>;
  readonly up: (peer: PeerIdentity) => void;
  readonly down: (reason: string) => void;
  readonly complain: (line: string) => void;
}

interface Up {
  readonly kind: 'up';
  readonly conversation: RpcChannel;
  readonly met: PeerConnection;
  readonly since: Milliseconds;
}

/** The address and send queue statistics of the current connection. */
interface ConnectionStats {
  readonly address: string | undefined;
  readonly queued: number;
  readonly dropped: number;
}

const NO_CONNECTION: ConnectionStats = { address: undefined, queued: 0, dropped: 0 };

type State =
  | { readonly kind: 'resting' }
  | { readonly kind: 'waiting'; readonly cancel: () => void }
  | { readonly kind: 'connecting'; readonly approach: MultiAddressDial }
  | Up;

export class Link {
  readonly #options: LinkOptions;
  #state: State = { kind: 'resting' };
  /**
   * The peer's addresses, best first. If undefined, this node does not need the link and only the peer keeps it open.
   */
  #addresses: readonly string[] | undefined;
  /** The address of the last successful dial. */
  #proven: string | undefined;
  #failures = 0;
  #dropped = 0;
  #lastError: string | undefined;
  /** The instance id of the peer process for which `up` has been emitted without a matching `down`. */
  #announced: Buffer | undefined;
  #cancelTimeout: () => void = () => undefined;

  constructor(options: LinkOptions) {
    this.#options = options;
  }

  /** Whether the link can be discarded, because it is neither needed nor connected. */
  get isIdle(): boolean {
    if (this.#addresses !== undefined) return false;
    return this.#state.kind === 'resting' && this.#announced === undefined;
  }

  /** The peer's addresses, with the last successful one first. If the list is empty, only the peer can dial. */
  get addresses(): readonly string[] {
    const known = this.#addresses ?? [];
    const proven = known.filter((address) => address === this.#proven);
    return [...proven, ...known.filter((address) => address !== this.#proven)];
  }

  /**
   * Sets the peer's addresses. An empty list keeps the link but waits for the peer to dial. Undefined releases the
   * link, which closes immediately if this node dialled it and otherwise stays open until the peer closes it.
   */
  setAddresses(addresses: readonly string[] | undefined): void {
    this.#addresses = addresses;
    if (addresses === undefined) this.#release('this node no longer needs the link');
    else this.#dialAgain();
  }

  #release(reason: string): void {
    const state = this.#state;
    if (state.kind !== 'up') return this.#stopDialling();
    if (state.met.dialledBy === this.#options.own) this.close(reason);
  }

  /** Sends the reason to the peer and closes the link. */
  close(reason: string): void {
    this.#addresses = undefined;
    const state = this.#state;
    this.#stopDialling();
    if (state.kind === 'up') state.conversation.close(reason);
    this.#announceDown(reason);
  }

  send(message: Uint8Array): void {
    if (this.#state.kind === 'up') this.#state.conversation.send(message);
    else this.#dropped += 1;
  }

  flush(): void {
    if (this.#state.kind === 'up') this.#state.conversation.flush();
  }

  async ask(question: Uint8Array, within: Milliseconds): Promise<Buffer> {
    if (this.#state.kind === 'up') return await this.#state.conversation.ask(question, within);
    throw new NotSent(`there is no link to node ${this.#options.peerId}`);
  }

  beat(): void {
    if (this.#state.kind === 'up') this.#state.conversation.beat();
  }

  /** Returns a refusal if the hello comes from a different process while the connected process still responds. */
  async checkDuplicateId({ instance }: Hello): Promise<Refusal | undefined> {
    const state = this.#state;
    if (state.kind !== 'up' || state.met.peer.instance.equals(instance)) return undefined;
    if (!(await state.conversation.isAlive())) return undefined;
    const { peerId } = this.#options;
    const detail = `a node ${peerId} already answers at ${state.met.origin.address}; every node needs its own NODE_ID`;
    return { code: 'wrong-node', detail };
  }

  /** Attaches a new connection, dialled by either side, and resolves any conflict with the current connection. */
  attach(met: PeerConnection): void {
    const state = this.#state;
    if (state.kind !== 'up') return this.#adopt(met);
    if (!this.#isCrossing(state.met, met)) return this.#succeed(state, met);
    if (met.dialledBy === this.#smaller()) this.#replace(state, met);
    else this.#decline(state, met);
  }

  status(): LinkStatus {
    const state = this.#state;
    const { address, queued, dropped } = state.kind === 'up' ? statsOf(state) : NO_CONNECTION;
    return {
      node_id: this.#options.peerId,
      address,
      state: state.kind === 'resting' ? 'waiting' : state.kind,
      queued_bytes: queued,
      dropped: this.#dropped + dropped,
      last_error: this.#lastError,
    };
  }

  // Dialling.

  #headStart(): Milliseconds {
    const { own } = this.#options;
    return own === this.#smaller() ? 0 : HEAD_START_MS;
  }

  #smaller(): string {
    const { own, peerId } = this.#options;
    return own < peerId ? own : peerId;
  }

  #dialSoon(least: Milliseconds): void {
    const { clock, random } = this.#options;
    const delay = Math.max(least, backoff(this.#failures, random()));
    if (delay === 0) return this.#dial();
    this.#state = { kind: 'waiting', cancel: clock.after(delay, () => this.#dial()) };
  }

  #dial(): void {
    const approach = this.#options.approach(this.addresses);
    this.#state = { kind: 'connecting', approach };
    approach.met.then(
      (met) => this.#dialSucceeded(approach, met),
      (error: Error) => this.#dialFailed(approach, error),
    );
  }

  #dialSucceeded(approach: MultiAddressDial, met: PeerConnection): void {
    if (this.#isCurrentDial(approach)) this.attach(met);
    else met.stream.destroy();
  }

  /** Reports whether `approach` is still the link's current dial. */
  #isCurrentDial(approach: MultiAddressDial): boolean {
    return this.#state.kind === 'connecting' && this.#state.approach === approach;
  }

  #dialFailed(approach: MultiAddressDial, error: Error): void {
    if (!this.#isCurrentDial(approach)) return;
    this.#failures += 1;
    this.#lastError = error.message;
    this.#options.complain(`no link to node ${this.#options.peerId}: ${error.message}`);
    this.#dialSoon(0);
  }

  /** Cancels any scheduled or running dial and enters the `resting` state. */
  #stopDialling(): void {
    if (this.#state.kind === 'waiting') this.#state.cancel();
    if (this.#state.kind === 'connecting')
      this.#state.approach.abort(new Error('no longer needed'));
    this.#state = { kind: 'resting' };
  }

  // Attaching connections.

  /** Reports whether the two connections result from the same two processes dialling each other simultaneously. */
  #isCrossing(one: PeerConnection, other: PeerConnection): boolean {
    return one.dialledBy !== other.dialledBy && one.peer.instance.equals(other.peer.instance);
  }

  #adopt(met: PeerConnection): void {
    this.#stopDialling();
    this.#cancelTimeout();
    const { instance, identity } = met.peer;
    if (this.#announced?.equals(instance) === false)
      this.#announceDown(`node ${identity.nodeId} began anew`);
    if (met.dialledBy === this.#options.own) this.#proven = met.origin.address;
    const conversation = this.#createChannel(met);
    this.#state = { kind: 'up', conversation, met, since: this.#options.clock.monotonic() };
    this.#announceUp(met);
    conversation.open();
  }

  #succeed(state: Up, met: PeerConnection): void {
    this.#leave(state);
    this.#announceDown('the peer dialled again');
    this.#adopt(met);
  }

  #replace(state: Up, met: PeerConnection): void {
    this.#leave(state);
    this.#adopt(met);
  }

  #leave(state: Up): void {
    this.#dropped += state.conversation.dropped;
    this.#state = { kind: 'resting' };
    state.conversation.replaced();
  }

  /**
   * Closes the new connection and keeps the current one, as the peer does if it still has both. The ping triggers a TCP
   * reset if the peer has already lost the current connection.
   */
  #decline(state: Up, met: PeerConnection): void {
    state.conversation.ping();
    const { conversation } = this.#options;
    new RpcChannel(met, { ...conversation, over: () => undefined }).replaced();
  }

  #createChannel(met: PeerConnection): RpcChannel {
    const conversation: RpcChannel = new RpcChannel(met, {
      ...this.#options.conversation,
      over: (ending) => this.#over(conversation, ending),
    });
    return conversation;
  }

  #announceUp({ peer }: PeerConnection): void {
    if (this.#announced !== undefined) return;
    this.#announced = peer.instance;
    this.#options.up(peer.identity);
  }

  #announceDown(reason: string): void {
    this.#cancelTimeout();
    if (this.#announced === undefined) return;
    this.#announced = undefined;
    this.#options.down(reason);
  }

  // Handling lost connections.

  #over(conversation: RpcChannel, ending: CloseReason): void {
    const state = this.#state;
    if (state.kind !== 'up' || state.conversation !== conversation) return;
    this.#dropped += conversation.dropped;
    this.#state = { kind: 'resting' };
    if (ending.kind === 'replaced') this.#awaitOther();
    else this.#lost(state, ending.reason);
  }

  /**
   * Waits for the replacement connection, whose handshake may complete on the peer slightly earlier than on this node.
   */
  #awaitOther(): void {
    const reason = 'the replacement connection did not arrive';
    this.#cancelTimeout = this.#options.clock.after(HANDSHAKE_MS_MAX, () => {
      this.#announceDown(reason);
      this.#dialAgain();
    });
  }

  #lost(state: Up, reason: string): void {
    const lasted = this.#options.clock.monotonic() - state.since;
    this.#failures = lasted < STEADY_MS ? this.#failures + 1 : 0;
    this.#lastError = reason;
    this.#announceDown(reason);
    this.#dialAgain();
  }

  #dialAgain(): void {
    if (this.#state.kind === 'resting' && this.addresses.length > 0)
      this.#dialSoon(this.#headStart());
  }
}

function statsOf({ conversation, met }: Up): ConnectionStats {
  const { queuedBytes: queued, dropped } = conversation;
  return { address: met.origin.address, queued, dropped };
}
