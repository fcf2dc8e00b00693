/**
 * The lease of a node process, and its view of which other processes hold one.
 *
 * ```
 *  no lease ── granted, alive/<lease> written ──▶ live ── renewed ──┐
 *      ▲                                           │ ◀──────────────┘
 *      └── revoked, or unconfirmed for its length ─┘
 * ```
 *
 * Leases decide only when a leader is replaced. The comparison of the head keeps a deposed leader from appending. A
 * lease that went unconfirmed is never used again, so every group begins a new term after an outage of etcd, and the
 * holders of claims and locks get the grace period of a new term.
 */
import { Loop } from '../../base/loop.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { type Condition, type EtcdStore, type LeaseId, withPrefix } from './etcd-store.ts';
import { type Alive, decodeAlive, encodeAlive, type Keys } from './layout.ts';

const RENEW_MS: Milliseconds = 400;
/** How long a node whose lease was revoked leaves elections to the others. */
const HOLD_BACK_MS: Milliseconds = 1_000;

export interface SessionOptions {
  readonly store: EtcdStore;
  readonly keys: Keys;
  readonly clock: Clock;
  readonly self: Alive;
  readonly leaseMs: Milliseconds;
  /** Called when this node's lease or the set of leases has changed. */
  readonly onChanged: () => void;
  readonly onError: (error: unknown) => void;
}

interface Held {
  readonly id: LeaseId;
  readonly length: Milliseconds;
  /** The monotonic time until which etcd has confirmed the lease. */
  until: Milliseconds;
}

export class Session {
  readonly loop: Loop;
  readonly #options: SessionOptions;
  #held: Held | undefined;
  #alive = new Map<LeaseId, Alive>();
  /** Counts the changes that the watch reported, so that an older listing does not undo them. */
  #changes = 0;
  #campaignsFrom = Number.NEGATIVE_INFINITY;

  constructor(options: SessionOptions) {
    const { clock, onError } = options;
    this.#options = options;
    const run = (): Promise<void> => this.#keep();
    this.loop = new Loop({ name: 'etcd lease', clock, interval: RENEW_MS, run, onError });
  }

  /** This node's lease, or undefined if it has none that is confirmed. */
  get lease(): LeaseId | undefined {
    const held = this.#held;
    return held !== undefined && this.#options.clock.monotonic() < held.until ? held.id : undefined;
  }

  get mayCampaign(): boolean {
    return this.lease !== undefined && this.#options.clock.monotonic() >= this.#campaignsFrom;
  }

  /** The processes that hold a lease, including this one. */
  get alive(): readonly Alive[] {
    return [...this.#alive.values()];
  }

  isAlive(lease: LeaseId): boolean {
    return this.#alive.has(lease);
  }

  /** Returns the conditions under which the holder of `own` may replace the holder of `former`. */
  takeOver(own: LeaseId, former: LeaseId): readonly Condition[] {
    const { keys, self } = this.#options;
    return [
      { kind: 'value', key: keys.alive + own, value: encodeAlive(self) },
      { kind: 'absent', key: keys.alive + former },
    ];
  }

  /** Records a change of an `alive` key that the watch reported. */
  note(lease: LeaseId, value: Uint8Array | undefined): void {
    const alive = value && decodeAlive(value);
    this.#changes += 1;
    if (alive === undefined) this.#forget(lease);
    else this.#alive.set(lease, alive);
    this.#options.onChanged();
  }

  /** Lists the leases anew, because the watch may have missed changes. */
  async refresh(): Promise<void> {
    const changes = this.#changes;
    const alive = await this.#list();
    if (changes !== this.#changes) return;
    const isSame = [...alive.keys()].sort().join() === [...this.#alive.keys()].sort().join();
    this.#alive = alive;
    if (!isSame) this.#options.onChanged();
  }

  /** Gives up the lease, so that other nodes take over its groups at once. If that fails, the lease expires. */
  async stop(): Promise<void> {
    await this.loop.stop();
    const held = this.#held;
    this.#held = undefined;
    if (held !== undefined) await this.#options.store.revokeLease(held.id).catch(() => undefined);
  }

  #forget(lease: LeaseId): void {
    this.#alive.delete(lease);
    if (lease !== this.lease) return;
    this.#held = undefined;
    this.#campaignsFrom = this.#options.clock.monotonic() + HOLD_BACK_MS;
  }

  async #keep(): Promise<void> {
    const { store, clock } = this.#options;
    const held = this.#held;
    if (held === undefined || this.lease === undefined) return this.#register();
    const asked = clock.monotonic();
    if (await store.keepAlive(held.id)) held.until = asked + held.length;
    else this.note(held.id, undefined);
  }

  async #register(): Promise<void> {
    const { store, keys, clock, self, leaseMs, onChanged } = this.#options;
    this.#held = undefined;
    await this.#revokeFormer();
    const asked = clock.monotonic();
    const { id, ttlSeconds } = await store.grantLease(Math.ceil(leaseMs / 1000));
    const put = { kind: 'put', key: keys.alive + id, value: encodeAlive(self), lease: id } as const;
    await store.txn({ conditions: [], success: [put], failure: [] });
    this.#alive = await this.#list();
    this.#held = { id, length: ttlSeconds * 1000, until: asked + ttlSeconds * 1000 };
    onChanged();
  }

  /** Revokes the earlier leases of this store. Only one process can have the store open. */
  async #revokeFormer(): Promise<void> {
    const { store, self } = this.#options;
    for (const [lease, alive] of await this.#list())
      if (alive.store === self.store) await store.revokeLease(lease);
  }

  async #list(): Promise<Map<LeaseId, Alive>> {
    const { store, keys } = this.#options;
    const found = (await store.range(withPrefix(keys.alive))).flatMap(({ key, value }) => {
      const alive = decodeAlive(value);
      return alive === undefined ? [] : [[key.slice(keys.alive.length), alive] as const];
    });
    return new Map(found);
  }
}
