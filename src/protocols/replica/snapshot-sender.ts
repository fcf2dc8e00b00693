/**
 * Sends a snapshot to a follower that needs entries that are no longer in the log. The leader offers the snapshot, and
 * resumes from the offset where the last attempt ended. If the follower does not accept the snapshot, or it cannot be
 * read, the leader verifies the file. A damaged snapshot is replaced by a new one, which the next attempt sends.
 *
 * ```
 *  leader                                            follower
 *    │── request: snapshot_offer, index, sha ───────────▶│  starts a transfer, or resumes the current one
 *    │◀───────────────────── ["from", offset] ───────────│
 *    │── separate connection: header, chunks ───────────▶│  written, sha verified, held
 *    │◀───────────────────── ["taken"] ──────────────────│──▶ its engine installs it
 *
 *  header  [group, incarnation, leader's term, offset, term, index, members]
 * ```
 */
import { isNotFound } from '../../log/store/directory.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import { isDamage, type LogError } from '../../log/format/log-error.ts';
import type { SnapshotReader, SnapshotStore } from '../../log/snapshots/snapshot-file.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { readManifest, type SnapshotManifest } from '../../projections/state-machine/snapshot.ts';
import { DialFailed } from '../transport/network.ts';
import { OFFER_TOPIC } from './snapshot-receiver.ts';
import { isMembers, isUint } from '../transport/fields.ts';
import type { Router } from '../transport/router.ts';

const OFFER_MS: Milliseconds = 5_000;
/** Delay before a retry, so that an unreachable or rejecting peer is not retried on every heartbeat. */
const RETRY_MS: Milliseconds = 1_000;
/** Time for which a snapshot that was verified as intact is not verified again, even if peers reject it. */
const VERIFY_INTERVAL_MS: Milliseconds = 10 * 60_000;
/** Bytes read from the file at a time, which is also the most unsent data held in memory. */
const CHUNK_BYTES = 256 * 1024;

const NOTHING = { index: 0, at: 0 };

export interface SnapshotSenderOptions {
  readonly log: Log;
  readonly group: GroupId;
  readonly exchange: Pick<Router, 'ask' | 'stream'>;
  readonly clock: Clock;
  readonly takeSnapshot: () => Promise<number>;
  readonly host: { status(): { readonly term: number } };
  /** Called when an attempt has ended. A failure is reported after a pause, so the engine may retry at once. */
  readonly onSent: (result: SnapshotSent) => void;
  readonly onError: (error: unknown) => void;
}

export interface SnapshotSent {
  readonly peer: string;
  /** The index of the snapshot, or 0 after a failure. */
  readonly index: number;
  readonly ok: boolean;
}

interface Wanted {
  readonly atLeast: number;
  /** The leader's term when the snapshot was requested. */
  readonly term: number;
}

interface Sent {
  readonly index: number;
  readonly offset: number;
  readonly term: number;
}

export class SnapshotSender {
  readonly #options: SnapshotSenderOptions;
  /**
   * Peers with a transfer in progress or waiting for a retry. Each has at most one, so the group's size bounds the set.
   */
  readonly #peers = new Set<string>();
  /** Functions that cancel the retry timers, by peer. */
  readonly #resting = new Map<string, () => void>();
  /** Peers that could not be dialled since their link last came up. */
  readonly #undialled = new Set<string>();
  /** The index of the snapshot last verified as intact, and the time of that check. */
  #whole = NOTHING;
  /** The verification in progress. Concurrent callers share it. */
  #examining: Promise<void> | undefined;
  #stopped = false;

  constructor(options: SnapshotSenderOptions) {
    this.#options = options;
  }

  /**
   * Sends a snapshot at index `atLeast` or later, and reports the result to the engine, which retries if necessary.
   */
  send(peer: string, atLeast: number): void {
    if (this.#stopped || this.#peers.has(peer)) return;
    this.#peers.add(peer);
    // Capture the term now, because the leader may change before the snapshot arrives.
    const { term } = this.#options.host.status();
    void this.#send(peer, { atLeast, term })
      .catch((error: unknown) => this.#failed(peer, error))
      .then((index) => (index === undefined ? this.#retryLater(peer) : this.#sent(peer, index)));
  }

  /** Reports whether a snapshot cannot be sent to the peer, because dialling the separate connection failed. */
  cannotReach(peer: string): boolean {
    return this.#undialled.has(peer);
  }

  linkUp(peer: string): void {
    this.#undialled.delete(peer);
  }

  /** Stops sending. A transfer in progress ends at its next chunk, or when its connection closes. */
  stop(): void {
    this.#stopped = true;
    for (const cancel of this.#resting.values()) cancel();
    this.#resting.clear();
  }

  #failed(peer: string, error: unknown): undefined {
    if (error instanceof DialFailed) this.#undialled.add(peer);
    if (!this.#stopped) this.#options.onError(error);
    return undefined;
  }

  #sent(peer: string, index: number): void {
    this.#peers.delete(peer);
    this.#options.onSent({ peer, index, ok: true });
  }

  #retryLater(peer: string): void {
    if (this.#stopped) return;
    const again = (): void => {
      this.#resting.delete(peer);
      this.#peers.delete(peer);
      this.#options.onSent({ peer, index: 0, ok: false });
    };
    this.#resting.set(peer, this.#options.clock.after(RETRY_MS, again));
  }

  /**
   * Returns the index of the snapshot that was sent, or undefined if the follower did not accept it or it was
   * unreadable.
   */
  async #send(peer: string, { atLeast, term }: Wanted): Promise<number | undefined> {
    const index = await this.#indexOf(atLeast);
    const sent = this.#transfer(peer, index, term).catch((error: unknown) =>
      this.#handleReadError(error),
    );
    if (await sent) return index;
    if (!this.#stopped) await this.#verifyIfDue(index);
    return undefined;
  }

  /**
   * Clears the last verification result after a damage error, so that the snapshot is verified again. Rethrows other
   * errors.
   */
  #handleReadError(error: unknown): false {
    if (!isDamage(error)) throw error;
    this.#whole = NOTHING;
    return false;
  }

  async #transfer(peer: string, index: number, term: number): Promise<boolean> {
    const { log, group } = this.#options;
    const reader = await log.snapshots(group).open(index);
    try {
      const offset = await this.#offer(peer, index, reader);
      return await this.#stream(peer, reader, { index, offset, term });
    } finally {
      await reader.close();
    }
  }

  /**
   * Verifies the snapshot unless it was verified recently. Verification reads and hashes the entire file, and a peer
   * may reject a snapshot for other reasons.
   */
  #verifyIfDue(index: number): Promise<void> {
    const { index: whole, at } = this.#whole;
    if (index === whole && this.#options.clock.monotonic() - at < VERIFY_INTERVAL_MS)
      return Promise.resolve();
    this.#examining ??= this.#verify(index).finally(() => {
      this.#examining = undefined;
    });
    return this.#examining;
  }

  /** Verifies the snapshot and replaces it if it is damaged. Followers would otherwise reject it forever. */
  async #verify(index: number): Promise<void> {
    const { log, group, clock, onError } = this.#options;
    const damage = await damageOf(log.snapshots(group), index);
    if (damage === undefined) {
      this.#whole = { index, at: clock.monotonic() };
      return;
    }
    const path = await this.#replace(index);
    onError(new Error(`${damage.message}: it was moved to ${path}, and another one is sent`));
  }

  /**
   * Takes a new snapshot before it discards the damaged one, because the log may not reach back to an older snapshot.
   * Returns the path to which the damaged file was moved.
   */
  async #replace(index: number): Promise<string> {
    const { log, group, takeSnapshot } = this.#options;
    const another = await takeSnapshot();
    const path = await log.snapshots(group).discard(index, 'damaged');
    // Nothing was applied since the damaged snapshot, so the first call returned that snapshot instead of a new one.
    if (another === index) await takeSnapshot();
    return path;
  }

  async #indexOf(atLeast: number): Promise<number> {
    const { log, group, takeSnapshot } = this.#options;
    const [newest] = await log.snapshots(group).list();
    return newest !== undefined && newest.index >= atLeast ? newest.index : takeSnapshot();
  }

  async #offer(peer: string, index: number, reader: SnapshotReader): Promise<number> {
    const { exchange, group } = this.#options;
    const question = { group, topic: OFFER_TOPIC, values: [index, reader.digest] };
    const answer = await exchange.ask(peer, question, OFFER_MS);
    return answer.text() === 'from' ? answer.uint() : 0;
  }

  async #stream(
    peer: string,
    reader: SnapshotReader,
    { index, offset, term }: Sent,
  ): Promise<boolean> {
    const { exchange, group } = this.#options;
    const manifest = await manifestOf(reader);
    if (manifest === undefined) return false;
    const values = [term, offset, manifest.position.term, index, manifest.configuration];
    const verdict = await exchange.stream(peer, { group, values }, this.#chunks(reader, offset));
    return verdict.text() === 'taken';
  }

  async *#chunks(reader: SnapshotReader, from: number): AsyncGenerator<Buffer> {
    for (let offset = from; offset < reader.bytes; offset += CHUNK_BYTES) {
      // Throw instead of returning. The receiver would treat a normal end as complete, and discard the partial file.
      if (this.#stopped) throw new Error('this group stops here');
      yield await reader.readAt(offset, CHUNK_BYTES);
    }
  }
}

/** Returns the manifest, or undefined if it is invalid. A damaged file can start with arbitrary bytes. */
async function manifestOf(reader: SnapshotReader): Promise<SnapshotManifest | undefined> {
  const read = readManifest((from, length) => reader.readAt(from, length));
  const manifest = await read.catch((error: unknown) => {
    if (isDamage(error)) throw error;
    return undefined;
  });
  return isUsable(manifest) ? manifest : undefined;
}

/** Reports whether the manifest has the term and the configuration that a follower needs. */
function isUsable(manifest: SnapshotManifest | undefined): manifest is SnapshotManifest {
  const { position, configuration } = Object(manifest) as Partial<SnapshotManifest>;
  const { term } = Object(position) as Partial<SnapshotManifest['position']>;
  return isUint(term) && isMembers(configuration);
}

/** Reads the entire snapshot. Returns the damage error, or undefined if the snapshot is intact or no longer exists. */
async function damageOf(snapshots: SnapshotStore, index: number): Promise<LogError | undefined> {
  try {
    for await (const slice of await snapshots.open(index)) void slice;
    return undefined;
  } catch (error) {
    return damageIn(error);
  }
}

/** Returns a damage error unchanged, and undefined if the file no longer exists. Rethrows other errors. */
function damageIn(error: unknown): LogError | undefined {
  if (isDamage(error)) return error;
  if (isNotFound(error)) return undefined;
  throw error;
}
