/**
 * Keeps the last copy of the log's beginning. A node whose store began with a snapshot copies the older entries in
 * the background; until it has them it counts in every majority, but cannot serve audits. So before a node is removed
 * on purpose, those that stay are asked whether they hold every entry it holds.
 *
 *   question  ["history-held", group, incarnation]
 *   answer    ["held", entries missing from the first one on, newest entry] | ["trimmed"]
 *
 * A node that is so far behind that it will be given a snapshot holds nothing, since the snapshot replaces its log.
 * A node that does not answer counts as dead and can always be removed, unless it was heard a moment ago.
 */
import type { GroupId } from '../../log/format/group.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { HistoryStatus } from '../engine.ts';
import type { Fields } from '../transport/fields.ts';
import type { Router } from '../transport/router.ts';

export const HELD_TOPIC = 'history-held';

const ANSWER_MS: Milliseconds = 1_000;
/** A node that answered this leader so recently is alive, even if it did not answer this question. */
const HEARD_MS: Milliseconds = 5_000;

export interface HistoryHoldersOptions {
  readonly nodeId: string;
  readonly group: GroupId;
  readonly exchange: Pick<Router, 'ask'>;
  /** Of this node. */
  readonly status: () => HistoryStatus;
  /** The newest entry of this node. */
  readonly last: () => number;
  /** The index of this node's newest snapshot, which followers behind it may be given; 0: there is none. */
  readonly newestSnapshot: () => Promise<number>;
  /** Time since a peer answered this leader; undefined where that is not known. */
  readonly silenceOf: (id: string) => Milliseconds | undefined;
}

/** The entries a node holds: those after the missing ones, up to the last. A node that trims its log counts as holding none. */
interface Holding {
  readonly id: string;
  readonly missing: number;
  readonly last: number;
}

/** Of the nodes that answer. */
type Holdings = ReadonlyMap<string, Holding>;

const NOTHING = { missing: Number.POSITIVE_INFINITY, last: 0 } as const;

export class HistoryHolders {
  readonly #options: HistoryHoldersOptions;

  constructor(options: HistoryHoldersOptions) {
    this.#options = options;
  }

  /** The answer of this node. */
  answer(): readonly unknown[] {
    const { missing, last } = this.#own();
    return missing === NOTHING.missing ? ['trimmed'] : ['held', missing, last];
  }

  /** @returns why these should not leave now, for people; undefined: no entry would be lost with them */
  async objectionTo(
    leaving: readonly string[],
    staying: readonly string[],
  ): Promise<string | undefined> {
    if (leaving.length === 0 || this.#isWholeAmong(staying)) return undefined;
    const [going, left] = await Promise.all([this.#holdings(leaving), this.#holdings(staying)]);
    const silent = leaving.find((id) => !going.has(id) && this.#isHeard(id));
    return silent === undefined ? this.#compared(going, left) : unanswered(silent);
  }

  async #compared(going: Holdings, left: Holdings): Promise<string | undefined> {
    const best = [...going.values()].reduce(fuller, { id: '', ...NOTHING });
    const least = leastMissing([...left.values()], await this.#options.newestSnapshot());
    return best.missing < least ? objection(best, least) : undefined;
  }

  /** The usual case, in which no node has to be asked. */
  #isWholeAmong(staying: readonly string[]): boolean {
    const { nodeId, status } = this.#options;
    return staying.includes(nodeId) && status().state === 'whole';
  }

  #isHeard(id: string): boolean {
    const silence = this.#options.silenceOf(id);
    return silence !== undefined && silence < HEARD_MS;
  }

  async #holdings(ids: readonly string[]): Promise<Holdings> {
    const held = await Promise.all(ids.map((id) => this.#holding(id)));
    return new Map(held.flatMap((holding) => (holding ? [[holding.id, holding]] : [])));
  }

  #holding(id: string): Promise<Holding | undefined> {
    const { nodeId, exchange, group } = this.#options;
    if (id === nodeId) return Promise.resolve(this.#own());
    const question = { group, topic: HELD_TOPIC, values: [] };
    return exchange.ask(id, question, ANSWER_MS).then(
      (answer) => ({ id, ...heldIn(answer) }),
      () => undefined,
    );
  }

  #own(): Holding {
    const { nodeId: id, last, status } = this.#options;
    const { state, missing } = status();
    return { id, ...(state === 'trimmed' ? NOTHING : { missing, last: last() }) };
  }
}

function heldIn(answer: Fields): Omit<Holding, 'id'> {
  return answer.text() === 'held' ? { missing: answer.whole(), last: answer.whole() } : NOTHING;
}

function fuller(one: Holding, other: Holding): Holding {
  return other.missing < one.missing ? other : one;
}

/** @param snapshot a node behind this index may be given the snapshot, and then lacks everything before it */
function leastMissing(staying: readonly Holding[], snapshot: number): number {
  const known = staying.filter(({ missing }) => missing !== NOTHING.missing);
  const bar = Math.max(snapshot, ...known.map(({ missing }) => missing));
  const kept = known.filter(({ last }) => last >= bar);
  return Math.min(NOTHING.missing, ...kept.map(({ missing }) => missing));
}

function unanswered(id: string): string {
  return `${id} answered a moment ago, but did not report which entries it has: try again, or stop it first`;
}

function objection({ id, missing }: Holding, least: number): string {
  const entries =
    least === NOTHING.missing
      ? `the entries from ${missing + 1} on`
      : `entries ${missing + 1} to ${least}`;
  return `only ${id} has ${entries}: wait until "quorate status" of another node shows a whole history, or stop ${id} first to give up these entries`;
}
