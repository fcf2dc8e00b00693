/** Counts work events and the final status of each item, using only the entries of the stream. */
import type { Json } from './ledger.ts';

/** An entry as the stream sends it. */
export interface StreamEntry {
  readonly index: number;
  readonly type: string;
  readonly outcome: string;
  readonly facts: readonly Json[];
}

const ENDS = ['completed', 'failed', 'dead', 'timeout', 'cancelled'] as const;
export type End = (typeof ENDS)[number];

type Count = (tally: Tally, fact: Json) => void;

/** The counter updates, by type of fact. */
const COUNTS: Readonly<Record<string, Count>> = {
  work_added: (tally) => void (tally.added += 1),
  work_claimed: (tally) => void (tally.claims += 1),
  work_extended: (tally) => void (tally.extensions += 1),
  work_completed: (tally, fact) => tally.end(fact, 'completed'),
  work_cancelled: (tally, fact) => tally.end(fact, 'cancelled'),
  work_failed: (tally, fact) => tally.end(fact, fact['status']),
  work_expired: (tally, fact) => {
    tally.expired += 1;
    tally.end(fact, fact['status']);
  },
};

export class Tally {
  entries = 0;
  /** The number of leader terms, counted by their `no_op` entries. */
  leaders = 0;
  /** How often an item ended that had already ended. */
  doubled = 0;
  added = 0;
  claims = 0;
  extensions = 0;
  expired = 0;
  readonly #ends = new Map<string, End>();

  entry({ type, facts }: StreamEntry): void {
    this.entries += 1;
    if (type === 'no_op') this.leaders += 1;
    for (const fact of facts) COUNTS[String(fact['type'])]?.(this, fact);
  }

  /** Records the status of an item if that status is final. */
  end(fact: Json, status: unknown): void {
    const end = ENDS.find((candidate) => candidate === status);
    if (end === undefined) return;
    if (this.#ends.has(nameOf(fact))) this.doubled += 1;
    this.#ends.set(nameOf(fact), end);
  }

  get ended(): number {
    return this.#ends.size;
  }

  countOf(end: End): number {
    return [...this.#ends.values()].filter((other) => other === end).length;
  }
}

function nameOf(fact: Json): string {
  return String(fact['work_id']);
}
