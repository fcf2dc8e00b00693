/**
 * Fetches the entries that etcd no longer holds from another node.
 *
 * ```
 *  request   ["etcd-entries", group, incarnation, from]
 *  response  ["block", block as in etcd] | ["snapshot"] | ["later"]
 *
 *  request   ["etcd-snapshot", group, incarnation, least index]    the receiver sends one (`snapshot-sender.ts`)
 * ```
 *
 * Installing a snapshot drops the local log, so a node takes one only if no peer offers the entries. An empty store has
 * nothing to drop, and starts from a snapshot if the log is long.
 */
import type { Milliseconds } from '../../base/time.ts';
import { splitFrames } from '../../log/format/frame.ts';
import type { GroupId } from '../../log/format/group.ts';
import { Compacted } from '../../log/format/log-error.ts';
import type { Log } from '../../log/log.ts';
import type { SnapshotSender } from '../replica/snapshot-sender.ts';
import type { RequestHandler, Router } from '../transport/router.ts';
import { type Block, decodeBlock, encodeBlock, hashOf, UNKNOWN_HASH } from './layout.ts';

const ENTRIES_TOPIC = 'etcd-entries';
const SNAPSHOT_TOPIC = 'etcd-snapshot';
const RESPONSE_BYTES = 256 * 1024;
const RESPONSE_MS: Milliseconds = 5_000;
/** An empty store is sent a snapshot if that replaces at least this many entries. */
const LONG_LOG_ENTRIES = 10_000;

export interface PeerEntriesOptions {
  readonly log: Log;
  readonly group: GroupId;
  readonly exchange: Pick<Router, 'ask'>;
  readonly sender: SnapshotSender;
  /** Returns the other nodes in the order in which to try them. */
  readonly peers: () => readonly string[];
}

/** `snapshot`: a peer will send one. `none`: no peer can help at the moment. */
export type Fetched = Block | 'snapshot' | 'none';

export class PeerEntries {
  readonly #options: PeerEntriesOptions;

  constructor(options: PeerEntriesOptions) {
    this.#options = options;
  }

  /** Handlers for requests from other nodes, by topic. */
  readonly topics: Readonly<Record<string, RequestHandler>> = {
    [ENTRIES_TOPIC]: ({ nodeId }, question) => this.#serve(nodeId, question.uint()),
    [SNAPSHOT_TOPIC]: ({ nodeId }, question) => {
      this.#options.sender.send(nodeId, question.uint());
      return Promise.resolve([]);
    },
  };

  async fetch(from: number): Promise<Fetched> {
    const withSnapshot: string[] = [];
    for (const peer of this.#options.peers()) {
      const fetched = await this.#ask(peer, from).catch(() => 'none' as const);
      if (typeof fetched !== 'string') return fetched;
      if (fetched === 'snapshot') withSnapshot.push(peer);
    }
    return this.#askForSnapshot(withSnapshot[0], from);
  }

  async #ask(peer: string, from: number): Promise<Fetched> {
    const { exchange, group } = this.#options;
    const question = { group, topic: ENTRIES_TOPIC, values: [from] };
    const answer = await exchange.ask(peer, question, RESPONSE_MS);
    const word = answer.text();
    // Copy the bytes out of the socket's buffer, because the log retains frames.
    if (word === 'block') return decodeBlock(Buffer.from(answer.bytes()));
    return word === 'snapshot' ? word : 'none';
  }

  async #askForSnapshot(peer: string | undefined, from: number): Promise<Fetched> {
    const { exchange, group } = this.#options;
    if (peer === undefined) return 'none';
    return exchange.ask(peer, { group, topic: SNAPSHOT_TOPIC, values: [from] }, RESPONSE_MS).then(
      () => 'snapshot',
      () => 'none',
    );
  }

  async #serve(peer: string, from: number): Promise<readonly unknown[]> {
    if (from === 1 && (await this.#prefersSnapshot(peer))) return ['snapshot'];
    return this.#read(from).catch((error: unknown) => {
      if (error instanceof Compacted) return ['snapshot'];
      throw error;
    });
  }

  async #prefersSnapshot(peer: string): Promise<boolean> {
    const { log, group, sender } = this.#options;
    const [newest] = await log.snapshots(group).list();
    return newest !== undefined && newest.index >= LONG_LOG_ENTRIES && !sender.cannotReach(peer);
  }

  async #read(from: number): Promise<readonly unknown[]> {
    const { log, group } = this.#options;
    if (from <= log.floor(group).index) return ['snapshot'];
    const before = await log.frame(group, from - 1);
    const previous = before === undefined ? UNKNOWN_HASH : hashOf(before);
    for await (const { frames } of log.read(group, from, { bytes: RESPONSE_BYTES }))
      return ['block', encodeBlock({ previous, frames: splitFrames(frames) })];
    return ['later'];
  }
}
