/**
 * Records every acknowledged command with its index and outcome. At the end each record is looked up in the log on disk,
 * and counts as lost if its entry is missing or differs.
 */
import { createHash } from 'node:crypto';

export type Json = Readonly<Record<string, unknown>>;

/** The response to a command. If the command was refused, `body` is the problem document. */
export interface Answer {
  readonly isRefused: boolean;
  readonly body: Json;
}

interface Acknowledgement {
  readonly type: string;
  readonly index: number;
  /** A hash of the outcome: the facts of an applied command, or the code of a refusal. */
  readonly hash: string;
}

/** One entry as the log on disk shows it. */
export interface LoggedEntry {
  readonly index: number;
  readonly type: string;
  readonly key?: string;
  readonly outcome: string;
  readonly facts: readonly unknown[];
  readonly refusal?: { readonly code: string };
}

export interface LedgerAudit {
  readonly acknowledged: number;
  readonly lost: number;
  /** Describes the first `LOST_SHOWN` entries that are missing or differ. */
  readonly lines: readonly string[];
}

const LOST_SHOWN = 10;

/** Hashes a value independently of the order of its keys. */
function hashOf(value: unknown): string {
  const text = JSON.stringify(value, (_, member: unknown) => sorted(member)) ?? 'nothing';
  return createHash('sha256').update(text).digest('base64url').slice(0, 16);
}

function sorted(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

export class Ledger {
  readonly #acknowledgements = new Map<string, Acknowledgement>();
  #refused = 0;

  /** Commands that were refused: by a rule (in the log), or before they were proposed (not in it). */
  get refused(): number {
    return this.#refused;
  }

  get size(): number {
    return this.#acknowledgements.size;
  }

  acknowledged(command: { readonly key: string; readonly type: string }, answer: Answer): void {
    const { isRefused, body } = answer;
    if (isRefused) this.#refused += 1;
    const index = body['index'];
    // No entry was written: the claim was empty, or the request was refused before it was proposed.
    if (typeof index !== 'number') return;
    const hash = hashOf(isRefused ? body['code'] : body['facts']);
    this.#acknowledgements.set(command.key, { type: command.type, index, hash });
  }

  /** Compares every acknowledged command with the log. */
  async audit(log: AsyncIterable<LoggedEntry>): Promise<LedgerAudit> {
    const open = new Map(this.#acknowledgements);
    const lines: string[] = [];
    for await (const entry of log) {
      const expected = open.get(entry.key ?? '');
      // A retry can add another entry with the same key. Only the acknowledged index counts.
      if (expected?.index !== entry.index) continue;
      open.delete(entry.key ?? '');
      const difference = differenceOf(expected, entry);
      if (difference !== undefined) lines.push(difference);
    }
    for (const { type, index } of open.values())
      lines.push(`${type}, acknowledged at ${index}, is not in the log`);
    const [acknowledged, lost] = [this.#acknowledgements.size, lines.length];
    return { acknowledged, lost, lines: lines.slice(0, LOST_SHOWN) };
  }
}

function differenceOf(expected: Acknowledgement, entry: LoggedEntry): string | undefined {
  const { index, type } = entry;
  if (expected.type !== type)
    return `entry ${index} was acknowledged as ${expected.type} and is ${type}`;
  const outcome = entry.outcome === 'applied' ? entry.facts : entry.refusal?.code;
  if (expected.hash === hashOf(outcome)) return undefined;
  return `entry ${index}, ${type}, was acknowledged with another outcome than the log has`;
}

/** Returns the facts in the response to an applied command. */
export function factsOf(body: Json): readonly Json[] {
  return (body['facts'] ?? []) as readonly Json[];
}
