/**
 * The clients' record of their commands, and the audit of a node against that record.
 *
 * A command is *acknowledged* once its response has arrived. Its index and outcome must then never change. It is
 * *doubtful* if the connection broke first. It may or may not have been applied, and a retry with its key shows which.
 */
import { isDeepStrictEqual } from 'node:util';
import { connect, type LogRange, type WorkItem } from '../../../src/client/client.ts';
import { unlessRefused } from './refused.ts';
import { until } from '../condition.ts';

const COMPACTED = 410;

export interface KeyedCommand {
  readonly key: string;
  /** A retry must use the same transport, because a key is bound to the exact bytes of its request. */
  readonly via: 'http' | 'stream';
  readonly type: string;
  readonly data: Readonly<Record<string, unknown>>;
}

export interface Acknowledged extends KeyedCommand {
  readonly index: number;
  readonly outcome: string;
  readonly facts: unknown;
}

export class Ledger {
  readonly #acknowledged: Acknowledged[] = [];
  readonly #doubtful = new Map<string, KeyedCommand>();

  /** In the order of the responses. */
  get acknowledged(): readonly Acknowledged[] {
    return this.#acknowledged;
  }

  get doubtful(): readonly KeyedCommand[] {
    return [...this.#doubtful.values()];
  }

  acknowledge(acknowledged: Acknowledged): void {
    this.#acknowledged.push(acknowledged);
    this.#doubtful.delete(acknowledged.key);
  }

  doubt(command: KeyedCommand): void {
    this.#doubtful.set(command.key, command);
  }

  /** Forgets a command that was refused before it reached the log. */
  withdraw(command: KeyedCommand): void {
    this.#doubtful.delete(command.key);
  }

  /** Returns a copy that later responses do not change. */
  upToNow(): Ledger {
    const copy = new Ledger();
    copy.#acknowledged.push(...this.#acknowledged);
    for (const [key, command] of this.#doubtful) copy.#doubtful.set(key, command);
    return copy;
  }

  /** The highest acknowledged index, 0 when nothing was. */
  get head(): number {
    return this.#acknowledged.reduce((head, { index }) => Math.max(head, index), 0);
  }
}

/** An entry as `GET /v1/log` shows it. */
export interface LoggedEntry {
  readonly index: number;
  readonly term: number;
  readonly type: string;
  readonly data: Readonly<Record<string, unknown>>;
  readonly outcome: string;
  readonly facts: unknown;
  readonly of?: number;
  readonly key?: string;
}

/** Differences between the ledger and a log. */
export interface LogBreaches {
  /** Acknowledged, and not in the log, or another command in its place. */
  readonly lost: readonly string[];
  /** Logged with another outcome than the caller received. */
  readonly different: readonly string[];
  /** Keys whose command was applied more than once. */
  readonly doubled: readonly string[];
}

/** Differences between the ledger and a node. Every list must be empty. */
export interface Breaches extends LogBreaches {
  /** Applied, but not reflected in the status of the item. */
  readonly withoutEffect: readonly string[];
}

export const NO_LOG_BREACHES: LogBreaches = { lost: [], different: [], doubled: [] };
export const NO_BREACHES: Breaches = { ...NO_LOG_BREACHES, withoutEffect: [] };

/** Compares the complete log and the work items with the ledger. */
export async function auditNode(url: string, ledger: Ledger): Promise<Breaches> {
  return {
    ...(await auditLog(url, ledger, 0)),
    withoutEffect: await findMissingEffects(url, ledger),
  };
}

/** Lists the acknowledged commands whose effect on their item is missing. */
export async function findMissingEffects(url: string, ledger: Ledger): Promise<readonly string[]> {
  const items = await readItems(url);
  return summarize(ledger.acknowledged.filter((one) => !hasEffect(one, items)));
}

/** Compares the log above `after` with the ledger. */
export async function auditLog(url: string, ledger: Ledger, after: number): Promise<LogBreaches> {
  const entries = await readLogEntries(url, after);
  const promised = ledger.acknowledged.filter(({ index }) => index > after);
  const isLost = (one: Acknowledged): boolean => !isThere(one, entries.get(one.index));
  const isDifferent = (one: Acknowledged): boolean => !isSame(one, entries.get(one.index));
  return {
    lost: summarize(promised.filter(isLost)),
    different: summarize(promised.filter((one) => !isLost(one) && isDifferent(one))),
    doubled: findDuplicateKeys([...entries.values()]),
  };
}

const LINES_MAX = 5;

function summarize(found: readonly Acknowledged[]): readonly string[] {
  const lines = found.slice(0, LINES_MAX).map(({ index, key }) => `${key} at ${index}`);
  return found.length > LINES_MAX ? [...lines, `and ${found.length - LINES_MAX} more`] : lines;
}

/** Every entry above `after`, by index. */
export async function readLogEntries(
  url: string,
  after: number,
): Promise<Map<number, LoggedEntry>> {
  const entries = new Map<number, LoggedEntry>();
  let cursor = after;
  for (;;) {
    const page = await readPage(url, cursor);
    const items = page.items as readonly LoggedEntry[];
    for (const entry of items) entries.set(entry.index, entry);
    const last = items.at(-1);
    if (last === undefined) return entries;
    cursor = last.index;
  }
}

/** A node that was given a snapshot serves before it has fetched the entries below it. */
function readPage(url: string, after: number): Promise<LogRange> {
  const read = () => connect(url).log.read({ after, limit: 1000 }, { retry: false });
  return until(`the log of ${url} after ${after}`, () => unlessRefused(read(), [COMPACTED]));
}

async function readItems(url: string): Promise<Map<string, WorkItem>> {
  const items = new Map<string, WorkItem>();
  for await (const item of connect(url).work.each({}, { limit: 1000, retry: false }))
    items.set(item.work_id, item);
  return items;
}

function isThere(one: Acknowledged, entry: LoggedEntry | undefined): boolean {
  return entry !== undefined && entry.key === one.key && entry.type === one.type;
}

function isSame(one: Acknowledged, entry: LoggedEntry | undefined): boolean {
  return entry?.outcome === one.outcome && isDeepStrictEqual(entry.facts, one.facts);
}

/** Keys under which something was applied more than once. */
export function findDuplicateKeys(entries: readonly LoggedEntry[]): readonly string[] {
  const seen = new Set<string>();
  return entries
    .filter(({ outcome }) => outcome === 'applied')
    .flatMap(({ key }) => key ?? [])
    .filter((key) => {
      const isAgain = seen.has(key);
      seen.add(key);
      return isAgain;
    });
}

const EFFECTS: Readonly<Record<string, readonly string[]>> = {
  add_work: ['pending', 'claimed', 'running', 'completed'],
  claim_work: ['pending', 'claimed', 'completed'],
  complete_work: ['completed'],
};

function hasEffect({ type, data, outcome }: Acknowledged, items: Map<string, WorkItem>): boolean {
  if (outcome !== 'applied') return true;
  const item = items.get(String(data['work_id']));
  return item !== undefined && (EFFECTS[type] ?? []).includes(item.status);
}
