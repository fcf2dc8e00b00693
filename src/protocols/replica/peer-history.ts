/**
 * Keeps the history of a group complete on its nodes. A node fetches missing entries (`catch-up/backfill.ts`) and
 * serves entries to others (`catch-up/backfill-server.ts`). A node with the only copy of some entries cannot be removed
 * (`membership/history-holders.ts`).
 */
import type { HistoryStatus } from '../engine.ts';
import { Backfiller, type BackfillerOptions } from '../catch-up/backfill.ts';
import type { Milliseconds } from '../../base/time.ts';
import type { RequestHandler } from '../transport/router.ts';
import { HELD_TOPIC, HistoryHolders } from '../membership/history-holders.ts';
import { HISTORY_TOPIC, serveHistory } from '../catch-up/backfill-server.ts';
import { PAGE_TOPIC, servePageSlice } from '../catch-up/long-page.ts';

export interface PeerHistoryOptions extends BackfillerOptions {
  readonly nodeId: string;
  /** Returns the time since a peer last responded to this leader, or undefined if that is unknown. */
  readonly silenceOf: (id: string) => Milliseconds | undefined;
}

export class PeerHistory {
  readonly #options: PeerHistoryOptions;
  readonly #backFilling: Backfiller;
  readonly #holders: HistoryHolders;

  constructor(options: PeerHistoryOptions) {
    this.#options = options;
    this.#backFilling = new Backfiller(options);
    this.#holders = new HistoryHolders({
      ...options,
      status: () => this.status(),
      last: () => options.log.bounds(options.group).last,
      newestSnapshot: () => this.#newestSnapshot(),
    });
  }

  /** Starts fetching if entries are missing and no fetch is running. */
  fetchMissing(): void {
    this.#backFilling.fetchMissing();
  }

  status(): HistoryStatus {
    return this.#backFilling.status();
  }

  /**
   * Returns a human-readable reason why the `leaving` nodes must not be removed now, or undefined if no history would
   * be lost.
   */
  objectionTo(leaving: readonly string[], staying: readonly string[]): Promise<string | undefined> {
    return this.#holders.checkRemoval(leaving, staying);
  }

  stop(): Promise<void> {
    return this.#backFilling.stop();
  }

  async #newestSnapshot(): Promise<number> {
    const { log, group } = this.#options;
    const [newest] = await log.snapshots(group).list();
    return newest?.index ?? 0;
  }

  /** Handlers for requests from other nodes, by topic. */
  readonly topics: Readonly<Record<string, RequestHandler>> = {
    [HISTORY_TOPIC]: (_from, question) =>
      serveHistory(this.#options.log, this.#options.group, question.uint()),
    [PAGE_TOPIC]: (_from, question) =>
      servePageSlice(this.#options.log, this.#options.group, question),
    [HELD_TOPIC]: () => Promise.resolve(this.#holders.respond()),
  };
}
