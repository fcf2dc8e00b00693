/**
 * Bounds the rate at which suspicions are written to the log. Refutations need no limit, because each follows a logged
 * suspicion. The limit is in the leader's memory, so a new leader starts with a full allowance.
 */
import type { Milliseconds } from '../../base/time.ts';
import { NODES_MAX } from '../../projections/nodes/node-table.ts';

/** The least time between two logged suspicions of one node. */
const NODE_PAUSE_MS: Milliseconds = 60_000;
/** The number of suspicions that the whole fleet may log at once, as when a switch fails. */
const BURST = 1000;
/** The time in which the fleet's allowance grows by one suspicion. */
const REFILL_MS: Milliseconds = 1_000;

interface NodeRecord {
  readonly loggedAt: Milliseconds;
  /** The suspicion that was offered last. One that lasts is offered in every round, but counts once. */
  readonly last: string;
  /** The suspicions that were not logged since `loggedAt`. */
  readonly skipped: number;
}

const UNSEEN: NodeRecord = { loggedAt: Number.NEGATIVE_INFINITY, last: '', skipped: 0 };

export class SuspicionLimit {
  /** Ordered by last use. */
  readonly #nodes = new Map<string, NodeRecord>();
  /** The time at which the fleet's allowance is full again. */
  #fullAt: Milliseconds = Number.NEGATIVE_INFINITY;

  /**
   * Returns the number of earlier suspicions of the node that were left out, or undefined if this one is left out.
   * @param suspicion tells the suspicions of one node apart
   * @param now monotonic time
   */
  admit(node_id: string, suspicion: string, now: Milliseconds): number | undefined {
    const { loggedAt, last, skipped } = this.#nodes.get(node_id) ?? UNSEEN;
    const unlogged = skipped + Number(suspicion !== last);
    if (now - loggedAt < NODE_PAUSE_MS || !this.#take(now)) {
      this.#remember(node_id, { loggedAt, last: suspicion, skipped: unlogged });
      return undefined;
    }
    this.#remember(node_id, { loggedAt: now, last: suspicion, skipped: 0 });
    return Math.max(0, unlogged - 1);
  }

  #take(now: Milliseconds): boolean {
    const fullAt = Math.max(this.#fullAt, now) + REFILL_MS;
    if (fullAt - now > BURST * REFILL_MS) return false;
    this.#fullAt = fullAt;
    return true;
  }

  #remember(node_id: string, record: NodeRecord): void {
    this.#nodes.delete(node_id);
    this.#nodes.set(node_id, record);
    const [oldest = ''] = this.#nodes.keys();
    if (this.#nodes.size > NODES_MAX) this.#nodes.delete(oldest);
  }
}
