/**
 * Prevents the removal of the last node that holds the oldest log entries. A node whose store started from a snapshot
 * copies the older entries in the background. Until the copy completes, the node counts toward quorums but cannot serve
 * audits. Before a planned removal, the leader therefore checks that a remaining node holds every entry that the
 * departing node holds.
 *
 *   request   ["history-held", group, incarnation]
 *   response  ["held", number of entries missing at the start, last index] | ["trimmed"]
 *
 * A node that lags far enough to be sent a snapshot counts as holding nothing, because the snapshot replaces its log. A
 * node that does not respond is treated as dead and can be removed, unless it was in contact with the leader recently.
 */
import type { GroupId } from '../../log/format/group.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { HistoryStatus } from '../engine.ts';
import type { Fields } from '../transport/fields.ts';
import type { Router } from '../transport/router.ts';

export const HELD_TOPIC = 'history-held';

const REQUEST_TIMEOUT_MS: Milliseconds = 1_000;
/** A node that responded to this leader within this time is alive, even if the history request to it failed. */
const HEARD_MS: Milliseconds = 5_000;

export interface HistoryHoldersOptions {
  readonly nodeId: string;
  readonly group: GroupId;
  readonly exchange: Pick<Router, 'ask'>;
  /** Returns the history status of this node. */
  readonly status: () => HistoryStatus;
  /** Returns the index of this node's last entry. */
  readonly last: () => number;
  /**
   * Returns the index of this node's newest snapshot, or 0 if there is none. Lagging followers may be sent this
   * snapshot.
   */
  readonly newestSnapshot: () => Promise<number>;
  /** Returns the time since a peer last responded to this leader, or undefined if unknown. */
  readonly silenceOf: (id: string) => Milliseconds | undefined;
}

/** The entries that a node holds, from `missing + 1` to `last`. A node that trims its log counts as holding none. */
interface HeldRange {
  readonly id: string;
  readonly missing: number;
  readonly last: number;
}

/** The held ranges by node id. Nodes that did not respond are absent. */
type HeldRanges = ReadonlyMap<string, HeldRange>;

const NOTHING = { missing: Number.POSITIVE_INFINITY, last: 0 } as const;

export class HistoryHolders {
  readonly #options: HistoryHoldersOptions;

  constructor(options: HistoryHoldersOptions) {
    this.#options = options;
  }

  /** Returns this node's response to a `history-held` request. */
  respond(): readonly unknown[] {
    const { missing, last } = this.#own();
    return missing === NOTHING.missing ? ['trimmed'] : ['held', missing, last];
  }

  /** Returns a user-facing reason not to remove the `leaving` nodes yet, or undefined if no entry would be lost. */
  async checkRemoval(
    leaving: readonly string[],
    staying: readonly string[],
  ): Promise<string | undefined> {
    if (leaving.length === 0 || this.#staysWithFullHistory(staying)) return undefined;
    const [going, left] = await Promise.all([this.#holdings(leaving), this.#holdings(staying)]);
    const silent = leaving.find((id) => !going.has(id) && this.#isHeard(id));
    return silent === undefined ? this.#compare(going, left) : formatNoResponse(silent);
  }

  async #compare(going: HeldRanges, left: HeldRanges): Promise<string | undefined> {
    const best = [...going.values()].reduce(fuller, { id: '', ...NOTHING });
    const least = leastMissing([...left.values()], await this.#options.newestSnapshot());
    return best.missing < least ? formatHistoryLoss(best, least) : undefined;
  }

  /** Reports whether this node stays and has the complete history. In this common case no requests are needed. */
  #staysWithFullHistory(staying: readonly string[]): boolean {
    const { nodeId, status } = this.#options;
    return staying.includes(nodeId) && status().state === 'whole';
  }

  #isHeard(id: string): boolean {
    const silence = this.#options.silenceOf(id);
    return silence !== undefined && silence < HEARD_MS;
  }

  async #holdings(ids: readonly string[]): Promise<HeldRanges> {
    const held = await Promise.all(ids.map((id) => this.#holding(id)));
    return new Map(held.flatMap((holding) => (holding ? [[holding.id, holding]] : [])));
  }

  #holding(id: string): Promise<HeldRange | undefined> {
    const { nodeId, exchange, group } = this.#options;
    if (id === nodeId) return Promise.resolve(this.#own());
    const question = { group, topic: HELD_TOPIC, values: [] };
    return exchange.ask(id, question, REQUEST_TIMEOUT_MS).then(
      (answer) => ({ id, ...decodeHeldRange(answer) }),
      () => undefined,
    );
  }

  #own(): HeldRange {
    const { nodeId: id, last, status } = this.#options;
    const { state, missing } = status();
    return { id, ...(state === 'trimmed' ? NOTHING : { missing, last: last() }) };
  }
}

function decodeHeldRange(answer: Fields): Omit<HeldRange, 'id'> {
  return answer.text() === 'held' ? { missing: answer.uint(), last: answer.uint() } : NOTHING;
}

function fuller(one: HeldRange, other: HeldRange): HeldRange {
  return other.missing < one.missing ? other : one;
}

/**
 * Returns the smallest number of missing entries among the remaining nodes, or infinity if no node qualifies.
 * @param snapshot a node behind this index is ignored, because it may be sent the snapshot and lose all earlier entries
 */
function leastMissing(staying: readonly HeldRange[], snapshot: number): number {
  const known = staying.filter(({ missing }) => missing !== NOTHING.missing);
  const bar = Math.max(snapshot, ...known.map(({ missing }) => missing));
  const kept = known.filter(({ last }) => last >= bar);
  return Math.min(NOTHING.missing, ...kept.map(({ missing }) => missing));
}

function formatNoResponse(id: string): string {
  return `${id} answered a moment ago, but did not report which entries it has: try again, or stop it first`;
}

function formatHistoryLoss({ id, missing }: HeldRange, least: number): string {
  const entries =
    least === NOTHING.missing
      ? `the entries from ${missing + 1} on`
      : `entries ${missing + 1} to ${least}`;
  return `only ${id} has ${entries}: wait until "quorate status" of another node shows a whole history, or stop ${id} first to give up these entries`;
}
