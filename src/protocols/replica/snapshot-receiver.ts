/**
 * Receives a snapshot from the leader. `snapshot-sender.ts` describes the protocol. The snapshot is written as it
 * arrives, verified against the offered digest, and held until the engine installs it. It is removed if the engine does not
 * install it. An interrupted transfer resumes at its offset, unless the process has restarted.
 */
import type { GroupId } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import type { SnapshotWriter } from '../../log/snapshots/snapshot-file.ts';
import type { PeerIdentity } from '../transport/network.ts';
import type { Members } from '../../log/format/members.ts';
import type { Position } from '../../log/store/floor.ts';
import type { Fields } from '../transport/fields.ts';
import type { RequestHandler } from '../transport/router.ts';

export interface ReceivedSnapshot {
  readonly from: PeerIdentity;
  /** The sender's term. */
  readonly term: number;
  readonly snapshot: Position & { readonly configuration: Members };
}

export interface SnapshotReceiverOptions {
  readonly log: Log;
  readonly group: GroupId;
  /** Called with a complete snapshot. If the engine installs it, `floor` must show that when the call returns. */
  readonly onReceived: (received: ReceivedSnapshot) => void;
  /** `floor` shows which snapshot the engine installed last. A snapshot at or below `commit` is not needed. */
  readonly host: { status(): { readonly floor: Position; readonly commit: number } };
}

/** The snapshot being received. There is at most one, because a follower has one leader. */
interface Incoming {
  readonly index: number;
  readonly digest: Buffer;
  readonly writer: SnapshotWriter;
}

/** The topic on which a leader offers a snapshot. The response is the byte offset from which to send. */
export const OFFER_TOPIC = 'snapshot_offer';

/** The response that makes the sender offer the snapshot again. */
const AGAIN = ['begin again'] as const;

export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  #incoming: Incoming | undefined;
  #isBusy = false;

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options;
  }

  /** Handlers for requests from other nodes, by topic. */
  readonly topics: Readonly<Record<string, RequestHandler>> = {
    [OFFER_TOPIC]: (_from, offer) => this.handleOffer(offer),
  };

  /** Handles a snapshot offer. Responds with the byte offset from which the leader should send. */
  handleOffer(offer: Fields): Promise<readonly unknown[]> {
    return this.#exclusively(() => this.#begin(offer));
  }

  /** Receives the content of a snapshot, and passes the snapshot to the engine once it is complete. */
  receive(
    from: PeerIdentity,
    header: Fields,
    chunks: AsyncIterable<Buffer>,
  ): Promise<readonly unknown[]> {
    return this.#exclusively(() => this.#receive(from, header, chunks));
  }

  /**
   * Runs one offer or transfer at a time, because they share one file. A concurrent request gets the response `AGAIN`.
   */
  async #exclusively(work: () => Promise<readonly unknown[]>): Promise<readonly unknown[]> {
    if (this.#isBusy) return AGAIN;
    this.#isBusy = true;
    try {
      return await work();
    } finally {
      this.#isBusy = false;
    }
  }

  async #begin(offer: Fields): Promise<readonly unknown[]> {
    const [index, digest] = [offer.uint(), Buffer.from(offer.bytes())];
    const known = this.#incoming;
    if (known !== undefined && isSame(known, index, digest)) return ['from', known.writer.bytes];
    await this.stop();
    const { log, group } = this.#options;
    const writer = await log.snapshots(group).write(index);
    this.#incoming = { index, digest, writer };
    return ['from', 0];
  }

  async #receive(
    from: PeerIdentity,
    header: Fields,
    chunks: AsyncIterable<Buffer>,
  ): Promise<readonly unknown[]> {
    const [term, offset] = [header.uint(), header.uint()];
    const place = { term: header.uint(), index: header.uint() };
    const snapshot = { ...place, configuration: header.members() };
    const incoming = this.#incoming;
    if (incoming === undefined || !fits(incoming, place.index, offset)) return AGAIN;
    if (!(await this.#take(incoming, chunks))) return AGAIN;
    this.#options.onReceived({ from, term, snapshot });
    await this.#dropUnlessInstalled(snapshot.index);
    return ['taken'];
  }

  /**
   * Removes the held snapshot unless the engine installed it. The engine does not install a snapshot whose entries it
   * already has, or one from a leader of an earlier term.
   */
  async #dropUnlessInstalled(index: number): Promise<void> {
    const { log, group, host } = this.#options;
    if (host.status().floor.index !== index) await log.snapshots(group).dropHeld(index);
  }

  /** Abandons the snapshot being received. */
  async stop(): Promise<void> {
    const incoming = this.#incoming;
    this.#incoming = undefined;
    await incoming?.writer.abandon();
  }

  /**
   * Writes the chunks, and holds the snapshot if it is ahead of the commit index. Returns false if its digest does not
   * match.
   */
  async #take(incoming: Incoming, chunks: AsyncIterable<Buffer>): Promise<boolean> {
    for await (const chunk of chunks) await this.#write(incoming, chunk);
    this.#incoming = undefined;
    if (incoming.index > this.#options.host.status().commit)
      return incoming.writer.hold(incoming.digest);
    await incoming.writer.abandon();
    return true;
  }

  /**
   * Writes a chunk. After a write error the file's length is unknown, so the transfer is abandoned and must restart.
   */
  async #write({ writer }: Incoming, chunk: Buffer): Promise<void> {
    try {
      await writer.write(chunk);
    } catch (fault) {
      await this.stop();
      throw fault;
    }
  }
}

function isSame(incoming: Incoming, index: number, digest: Buffer): boolean {
  return incoming.index === index && incoming.digest.equals(digest);
}

function fits({ index, writer }: Incoming, place: number, offset: number): boolean {
  return index === place && writer.bytes === offset;
}
