/**
 * Makes this node the leader of a group that has none. A voter that has applied the whole log appends the first entries
 * of a new term, on the condition that the former leader's lease is gone. Of several such voters, etcd lets one win.
 *
 * The first leader of a group creates its head in the same way. The head then begins where the local log ends, which is
 * how a restored backup moves into an empty prefix.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { GroupId } from '../../log/format/group.ts';
import { includesMember } from '../../log/format/members.ts';
import type { Log } from '../../log/log.ts';
import type { ElectionReport, TermOpening } from '../engine.ts';
import { encodeMembers } from '../replica/configuration-entry.ts';
import { encodeNoOp } from '../term-entry.ts';
import type { Condition } from './etcd-store.ts';
import type { Follower } from './follower.ts';
import type { HeadChange, HeadWriter } from './head-writer.ts';
import { type Head, headAt, type HeadFields } from './layout.ts';
import type { LocalLog } from './local-log.ts';
import { lostError } from './mismatch.ts';
import type { EtcdRuntime } from './runtime.ts';
import { isLive } from './sweeper.ts';

/** How long the other voters wait for the successor that a leader chose. */
const SUCCESSOR_MS: Milliseconds = 1_500;
const NOT_FOUNDED =
  'ETCD_PREFIX holds no log, and fewer than a majority of the voters have appeared under it; check that all nodes have the same ETCD_ENDPOINTS and ETCD_PREFIX';

export interface ElectionOptions {
  readonly runtime: EtcdRuntime;
  readonly log: Log;
  readonly group: GroupId;
  readonly nodeId: string;
  readonly clock: Clock;
  readonly local: LocalLog;
  readonly follower: Follower;
  readonly writer: HeadWriter;
  readonly opening: TermOpening;
  readonly rules?: () => number;
}

export class Election {
  readonly #options: ElectionOptions;
  /** The head that named a successor, and when this node first saw it. */
  #handOver = { version: -1, at: 0 };
  #last: Omit<ElectionReport, 'node_id'> | null = null;
  #stopped = false;

  constructor(options: ElectionOptions) {
    this.#options = options;
  }

  /** The last election that this node started. */
  get last(): Omit<ElectionReport, 'node_id'> | null {
    return this.#last;
  }

  get isVoter(): boolean {
    const { local, log, nodeId: id } = this.#options;
    return includesMember(local.members().voters, { id, store: log.identity.storeId });
  }

  /** Takes over if the head has no living leader, and this node may lead. */
  async consider(head: Head): Promise<void> {
    const { local } = this.#options;
    if (!this.#isVacant(head.fields) || local.tail.index !== head.fields.index) return;
    // The opening of a term depends on the state.
    if (await local.whenApplied(head.fields.index)) await this.#takeOver(head);
  }

  /**
   * Creates the head, which a linearizable read did not find.
   * @throws LogError if the head should exist
   */
  async found(): Promise<void> {
    const { local, log } = this.#options;
    if (local.isFromEtcd) return this.#failIfLost();
    const why = 'the group has no log in etcd yet';
    const from = { ...headAt(log.identity.clusterId, local.tail), why };
    const conditions = await this.#foundingConditions();
    if (conditions !== undefined) await this.#campaign({ expected: undefined, from, conditions });
  }

  stop(): void {
    this.#stopped = true;
  }

  /** The head is lost if it is absent, and was not deleted at the end of its group. */
  async #failIfLost(): Promise<void> {
    const { follower, group, local } = this.#options;
    // The local entries may have arrived after the caller's read.
    if ((await follower.read()) !== undefined) return;
    if (group.incarnation === 0 || (await this.#whileNotSwept()) !== undefined)
      throw lostError(group, local.tail);
  }

  /** Returns the conditions under which the group may be founded, or undefined if it may not be now. */
  async #foundingConditions(): Promise<readonly Condition[] | undefined> {
    if (this.#options.group.incarnation > 0) return this.#whileNotSwept();
    if (this.#seesMajority) return [];
    this.#options.runtime.noteObstacle(NOT_FOUNDED);
    return undefined;
  }

  /** Founders whose settings name different prefixes or different etcds would otherwise each begin a log. */
  get #seesMajority(): boolean {
    const { runtime, local } = this.#options;
    const { voters } = local.members();
    const seen = voters.filter(({ store }) =>
      runtime.session.alive.some((alive) => alive.store === store),
    );
    return 2 * seen.length > voters.length;
  }

  /** Returns a condition that holds until the group's keys may have been deleted, or undefined if they may be now. */
  async #whileNotSwept(): Promise<readonly Condition[] | undefined> {
    const { runtime, group } = this.#options;
    const { index, unchanged } = await runtime.sweeper.swept();
    const { main } = runtime;
    return main !== undefined && main.position.index >= index && isLive(main, group)
      ? [unchanged]
      : undefined;
  }

  #isVacant(head: HeadFields): boolean {
    return !this.#options.runtime.session.isAlive(head.lease) && !this.#awaitsSuccessor(head);
  }

  #awaitsSuccessor({ successor, version }: HeadFields): boolean {
    const { nodeId, clock } = this.#options;
    if (successor === '' || successor === nodeId) return false;
    if (this.#handOver.version !== version) this.#handOver = { version, at: clock.monotonic() };
    return clock.monotonic() - this.#handOver.at < SUCCESSOR_MS;
  }

  get #mayLead(): boolean {
    const { runtime, log } = this.#options;
    const isFit = runtime.session.mayCampaign && !log.usage().disk_is_silent;
    return isFit && this.isVoter && !this.#stopped;
  }

  #takeOver({ fields, value }: Head): Promise<void> {
    const why = fields.why || `the lease of ${fields.leader} ended`;
    return this.#campaign({ expected: value, from: { ...fields, why }, conditions: [] });
  }

  /** Any node may send a snapshot, so a node that joins must learn the first members from the log. */
  #firstMembers(head: Buffer | undefined): readonly Buffer[] {
    return head === undefined ? [encodeMembers(this.#options.local.members())] : [];
  }

  async #campaign({
    expected,
    from,
    conditions,
  }: Omit<HeadChange, 'set' | 'frames'>): Promise<void> {
    const { runtime, nodeId, clock, writer, opening, rules } = this.#options;
    const { session } = runtime;
    const { lease } = session;
    if (lease === undefined || !this.#mayLead) return;
    const term = from.term + 1;
    this.#last = { term, why: from.why, at: clock.now() };
    const result = await writer.write({
      expected,
      from,
      set: { term, leader: nodeId, lease, successor: '', why: '' },
      frames: [
        ...opening(from.index),
        encodeNoOp(nodeId, from.why, rules),
        ...this.#firstMembers(expected),
      ],
      conditions: [...conditions, ...session.takeOver(lease, from.lease)],
    });
    if (result !== 'written') await session.refresh();
  }
}
