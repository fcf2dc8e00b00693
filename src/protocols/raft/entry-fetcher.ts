/**
 * Reads entries from disk for followers that need entries that are no longer in memory. Reads one chunk per follower at
 * a time, because the core requests the next chunk itself.
 */
import type { GroupId } from '../../log/format/group.ts';
import { Compacted } from '../../log/format/log-error.ts';
import type { Log } from '../../log/log.ts';
import { splitFrames } from '../../log/format/frame.ts';
import type { Entry } from './core/entry.ts';
import type { Fetch, Input } from './core/input.ts';
import { entryOf } from './frames.ts';

export interface EntryFetcherOptions {
  readonly log: Log;
  readonly group: GroupId;
  /** Whether this node keeps its entire log. */
  readonly keepsHistory: boolean;
  /** Reports whether a snapshot cannot be sent to the peer. The peer then gets log entries, as far as they exist. */
  readonly hasNoSnapshot: (peer: string) => boolean;
  readonly step: (input: Input) => void;
  readonly onFault: (fault: Error) => void;
}

export class EntryFetcher {
  readonly #options: EntryFetcherOptions;
  readonly #underWay = new Set<Promise<void>>();

  constructor(options: EntryFetcherOptions) {
    this.#options = options;
  }

  fetch(wanted: Fetch): void {
    const fetched = this.#fetch(wanted).catch((fault: unknown) =>
      this.#options.onFault(fault as Error),
    );
    this.#underWay.add(fetched);
    void fetched.then(() => this.#underWay.delete(fetched));
  }

  async stop(): Promise<void> {
    await Promise.all(this.#underWay);
  }

  async #fetch({ peer, from, bytes }: Fetch): Promise<void> {
    const isLong = !this.#options.hasNoSnapshot(peer) && (await this.#isLongerThanSnapshot(from));
    const entries = isLong ? [] : await this.#read(from, bytes);
    this.#options.step({ kind: 'fetched', peer, from, entries });
  }

  /**
   * Whether this node's own history is incomplete. The follower may have the missing entries, and installing a snapshot
   * would delete them there too.
   */
  get #isCopying(): boolean {
    const { log, group, keepsHistory } = this.#options;
    return keepsHistory && log.floor(group).index > 0;
  }

  /** Reads one chunk of entries. Returns an empty list if they are compacted, so that the follower gets a snapshot. */
  async #read(from: number, bytes: number): Promise<readonly Entry[]> {
    const { log, group } = this.#options;
    try {
      for await (const chunk of log.read(group, from, { bytes, uncommitted: true }))
        return splitFrames(chunk.frames).map(entryOf);
    } catch (error) {
      if (!(error instanceof Compacted)) throw error;
    }
    return [];
  }

  /**
   * Reports whether the entries from `from` to the newest snapshot are larger than that snapshot. If so, they are
   * treated as compacted and the snapshot is sent instead.
   */
  async #isLongerThanSnapshot(from: number): Promise<boolean> {
    const { log, group } = this.#options;
    if (this.#isCopying) return false;
    const [newest] = await log.snapshots(group).list();
    if (newest === undefined || newest.index <= from) return false;
    const above = await log.bytesFrom(group, newest.index);
    return (await log.bytesFrom(group, from)) - above > newest.bytes;
  }
}
