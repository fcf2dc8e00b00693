/**
 * Fetches the entries before an installed snapshot from a peer, so that every node can serve every audit. The backfill
 * runs in the background, from the newest missing entry to the oldest, a few pages at a time.
 *
 * ```
 *   fetched from a peer        ◀── floor        log
 *   [ 1 … 256 ][ 257 … 512 ][ 513 … 700 ]│[ 701 …
 *
 *   request   ["history", group, incarnation, to]
 *   response  ["entries", first, term before, frames, outcome pages] | ["none"] | ["later"]
 *             an empty page is too large to send inline (`long-page.ts`)
 *
 *                      stored, and more is missing
 *                     ┌──────┐
 *   start, ──▶ copying ◀─────┘ ──── the log is complete ──▶ whole
 *   snapshot      ▲ │
 *   installed     │ ├── a peer cannot respond ──▶ waiting ── RETRY_MS ──────────┐
 *                 │ └── no peer has it ─────────▶ missing ── MISSING_RETRY_MS ──┤
 *                 └─────────────────────────────────────────────────────────────┘
 * ```
 *
 * Until the log is complete, peers may hold the only copies of the missing entries. `status` reports this state, and
 * `membership/history-holders.ts` prevents the removal of the last such peer. A node that trims its own log does not
 * backfill.
 *
 * A new store votes as soon as it has the state, before its history is complete, because an additional voter matters
 * more than an earlier audit. Each outcome page is verified against the digest in the next page.
 */
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { Loop } from '../../base/loop.ts';
import type { HistoryStatus } from '../engine.ts';
import type { Fields } from '../transport/fields.ts';
import type { Router } from '../transport/router.ts';
import { HISTORY_TOPIC } from './backfill-server.ts';
import { fetchLongPage } from './long-page.ts';
import {
  newestPageBelow,
  verifyPages,
  type HistoryBatch,
  parseHistoryBatch,
} from './backfill-check.ts';

/**
 * Pause between two requests. It leaves most of the time to other work, and allows some tens of thousands of entries
 * per second.
 */
const PAUSE_MS: Milliseconds = 10;
const RESPONSE_TIMEOUT_MS: Milliseconds = 5_000;
/** Delay before a retry after a peer could not respond. */
const RETRY_MS: Milliseconds = 1_000;
/** Delay before a retry after no peer had the entries. A peer may have obtained them in the meantime. */
const MISSING_RETRY_MS: Milliseconds = 10_000;

export interface BackfillerOptions {
  readonly log: Log;
  readonly group: GroupId;
  readonly exchange: Pick<Router, 'ask'>;
  readonly clock: Clock;
  /** Returns the other nodes in the order in which to try them. */
  readonly peers: () => readonly string[];
  /** Returns the digest that precedes an outcome page, or undefined if this node does not have it. */
  readonly digestBefore: (page: number) => Promise<Buffer | undefined>;
  /** Reports whether a snapshot is about to replace the log. */
  readonly host: { readonly isInstalling: boolean };
  /**
   * Whether this node keeps its entire log. Other nodes do not backfill, because they would trim the fetched entries.
   */
  readonly keepsHistory: boolean;
  readonly onError: (error: unknown) => void;
}

/** The result of one fetch attempt. */
type Result = Extract<HistoryStatus['state'], 'copying' | 'missing' | 'waiting'>;

const RETRY_DELAYS_MS = { waiting: RETRY_MS, missing: MISSING_RETRY_MS } as const;

export class Backfiller {
  readonly #options: BackfillerOptions;
  #last: Result = 'copying';
  #loop: Loop | undefined;
  #cancelRest: () => void = () => undefined;
  #stopped = false;

  constructor(options: BackfillerOptions) {
    this.#options = options;
  }

  /** Starts fetching if entries are missing and no fetch is running. */
  fetchMissing(): void {
    if (!this.#needsBackfill || this.#isFetching) return;
    this.#cancelRest();
    this.#loop = new Loop({
      name: `history ${this.#options.group.id}`,
      clock: this.#options.clock,
      interval: PAUSE_MS,
      run: () => this.#fetch(),
      onError: this.#options.onError,
    }).start();
  }

  status(): HistoryStatus {
    const { log, group, keepsHistory } = this.#options;
    const missing = this.#floor;
    // A new store is still empty, and may receive a snapshot next.
    if (log.bounds(group).last === 0) return { state: 'waiting', missing };
    if (missing === 0) return { state: 'whole', missing };
    return { state: keepsHistory ? this.#last : 'trimmed', missing };
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#cancelRest();
    await this.#loop?.stop();
  }

  get #isFetching(): boolean {
    return this.#loop !== undefined && this.#loop.status().status !== 'stopped';
  }

  get #needsBackfill(): boolean {
    return this.#floor > 0 && this.#options.keepsHistory && !this.#stopped;
  }

  get #floor(): number {
    return this.#options.log.floor(this.#options.group).index;
  }

  async #fetch(): Promise<void> {
    const to = this.#floor;
    // The log is complete, so stop the loop.
    if (to === 0) return void this.#loop?.stop();
    const result = await this.#fetchFromPeers(to);
    this.#recordResult(result, to);
    if (result !== 'copying') this.#retryAfter(RETRY_DELAYS_MS[result]);
  }

  /**
   * Whether a request may be sent. Backfill is not urgent, so it pauses while the write queue or the disk is under
   * pressure, while a snapshot is being installed, and after `stop`.
   */
  get #mayFetch(): boolean {
    const { log, host } = this.#options;
    return log.level() === 'none' && !host.isInstalling && !this.#stopped;
  }

  /** Stops the fetch loop and schedules a restart, so that only one timer is set during the delay. */
  #retryAfter(milliseconds: Milliseconds): void {
    // The backfill may have been stopped during the request.
    if (!this.#isFetching) return;
    void this.#loop?.stop();
    this.#cancelRest = this.#options.clock.after(milliseconds, () => this.fetchMissing());
  }

  /** Records the result. Reports an error once, when the state changes to `missing`. */
  #recordResult(result: Result, to: number): void {
    const { group, onError } = this.#options;
    const isNew = result !== this.#last;
    this.#last = result;
    if (isNew && result === 'missing')
      onError(new Error(`no member of ${group.id} has its entries 1 to ${to} any more`));
  }

  /** Tries the peers in order, and stores the first response that has the entries ending at `to`. */
  async #fetchFromPeers(to: number): Promise<Result> {
    const results = new Set<Result>();
    for (const peer of this.#options.peers()) {
      results.add(await this.#fetchFromPeer(peer, to));
      if (results.has('copying')) return 'copying';
    }
    return results.has('waiting') ? 'waiting' : 'missing';
  }

  async #fetchFromPeer(peer: string, to: number): Promise<Result> {
    const { exchange, group, onError } = this.#options;
    const question = { group, topic: HISTORY_TOPIC, values: [to] };
    if (!this.#mayFetch) return 'waiting';
    try {
      return await this.#takeFrom(peer, await exchange.ask(peer, question, RESPONSE_TIMEOUT_MS));
    } catch (error) {
      onError(error);
      return 'waiting';
    }
  }

  async #takeFrom(peer: string, answer: Fields): Promise<Result> {
    const word = answer.text();
    if (word === 'none') return 'missing';
    if (word !== 'entries') return 'waiting';
    await this.#take(peer, answer);
    return 'copying';
  }

  async #take(peer: string, answer: Fields): Promise<void> {
    const { log, group, digestBefore } = this.#options;
    const below = log.floor(group);
    const newest = newestPageBelow(below.index);
    const past = await this.#withLongPages(peer, parseHistoryBatch(answer, below), newest);
    const digest = await digestBefore(newest + 1);
    if (this.#options.host.isInstalling) return;
    const { chunks, floor } = past;
    await log.prepend(group, {
      chunks,
      floor,
      pages: verifyPages(past, newest, digest ?? Buffer.alloc(0)),
    });
  }

  async #withLongPages(peer: string, past: HistoryBatch, newest: number): Promise<HistoryBatch> {
    const { exchange, group } = this.#options;
    const pages: Buffer[] = [];
    for (const [place, bytes] of past.pages.entries()) {
      const wanted = { exchange, group, peer, page: newest - place };
      pages.push(bytes.length === 0 ? await fetchLongPage(wanted) : bytes);
    }
    return { ...past, pages };
  }
}
