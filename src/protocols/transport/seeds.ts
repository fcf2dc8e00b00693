/**
 * Finds the node ids of peers that the settings name by address alone. Each address is dialled until a node completes
 * the handshake there. From then on the address belongs to that node.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Peer } from './network.ts';

const PAUSE_MS_MIN: Milliseconds = 250;
/** The longest pause while the node waits for its seeds to found or join a cluster. */
const PAUSE_MS_JOINING: Milliseconds = 2_000;
/** The longest pause of a member. Its log has addresses, and the list may name machines that run no node. */
const PAUSE_MS_MEMBER: Milliseconds = 30_000;

export interface Seed {
  readonly address: string;
  /** Undefined until a node has answered at the address. */
  readonly nodeId: string | undefined;
}

export interface SeedsOptions {
  readonly addresses: readonly string[];
  readonly clock: Clock;
  /** Returns the id of the node at an address, which may be this node. Rejects if no node is admitted there. */
  readonly identify: (address: string) => Promise<string>;
  readonly isMember: () => boolean;
  readonly onFound: () => void;
  readonly onError: (line: string) => void;
}

export class Seeds {
  readonly #options: SeedsOptions;
  readonly #ids = new Map<string, string>();
  /** Cancels the next attempt, by address. */
  readonly #timers = new Map<string, () => void>();
  #isStopped = false;

  constructor(options: SeedsOptions) {
    this.#options = options;
  }

  start(): void {
    for (const address of this.#options.addresses) void this.#attempt(address, PAUSE_MS_MIN);
  }

  stop(): void {
    this.#isStopped = true;
    for (const cancel of this.#timers.values()) cancel();
  }

  list(): readonly Seed[] {
    return this.#options.addresses.map((address) => ({ address, nodeId: this.#ids.get(address) }));
  }

  /** Adds the identified seeds to the peers. The address of a seed comes first, because the operator chose it. */
  addTo(peers: readonly Peer[]): readonly Peer[] {
    const seeds = [...this.#ids].map(([address, nodeId]) => ({ nodeId, addresses: [address] }));
    const all = new Map<string, readonly string[]>();
    for (const { nodeId, addresses } of [...seeds, ...peers])
      all.set(nodeId, [...new Set([...(all.get(nodeId) ?? []), ...addresses])]);
    return [...all].map(([nodeId, addresses]) => ({ nodeId, addresses }));
  }

  async #attempt(address: string, pause: Milliseconds): Promise<void> {
    try {
      this.#ids.set(address, await this.#options.identify(address));
    } catch (error) {
      return this.#retry(address, pause, error as Error);
    }
    this.#options.onFound();
  }

  #retry(address: string, pause: Milliseconds, { message }: Error): void {
    if (this.#isStopped) return;
    const { clock, isMember, onError } = this.#options;
    if (!isMember()) onError(`no node found at ${address}, the HTTP port of a peer: ${message}`);
    const next = Math.min(2 * pause, isMember() ? PAUSE_MS_MEMBER : PAUSE_MS_JOINING);
    this.#timers.set(
      address,
      clock.after(pause, () => void this.#attempt(address, next)),
    );
  }
}
