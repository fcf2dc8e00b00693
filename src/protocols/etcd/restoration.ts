/**
 * Continues a group after etcd was lost or restored from an older copy. It runs on nodes that were started with
 * `--restored`, before they read or write the group in etcd.
 *
 * ```
 *  a member already serves ────────────────────────────────────────────────▶ settled
 *  all voters answer ─┬─ the head is not behind any node ──────────────────▶ settled
 *                     └─ otherwise the longest log becomes the head ───────▶ settled
 * ```
 *
 * Entries that were acknowledged but had reached no disk are lost with etcd. The next leader therefore begins a new
 * history, as after any start with `--restored`, so that fencing tokens keep rising.
 */
import { type GroupId, groupName } from '../../log/format/group.ts';
import type { Log } from '../../log/log.ts';
import type { HeadWriter } from './head-writer.ts';
import { decodeHead, type Head, headAt, nameOf, UNKNOWN_HASH } from './layout.ts';
import type { LocalLog } from './local-log.ts';
import { assertCluster } from './mismatch.ts';
import type { Answer, Progress } from './progress.ts';
import type { EtcdRuntime } from './runtime.ts';
import { isLive } from './sweeper.ts';

const NO_ENTRY = { index: 0, term: 0, hash: UNKNOWN_HASH };

export interface RestorationOptions {
  readonly runtime: EtcdRuntime;
  readonly log: Pick<Log, 'identity'>;
  readonly group: GroupId;
  readonly nodeId: string;
  readonly local: LocalLog;
  readonly progress: Progress;
  readonly writer: HeadWriter;
}

export class Restoration {
  readonly #options: RestorationOptions;
  #isSettled = false;

  constructor(options: RestorationOptions) {
    this.#options = options;
  }

  /** Whether the group may follow etcd. */
  get isSettled(): boolean {
    const { runtime, group } = this.#options;
    this.#isSettled ||= !runtime.isUnsettled(group);
    return this.#isSettled;
  }

  /** Makes one attempt to settle the group. */
  async attempt(): Promise<void> {
    const { runtime, group, progress } = this.#options;
    if (!this.#isWanted) return;
    const answers = (await progress.poll()).filter(({ phase }) => phase !== 'starting');
    if (!answers.some(isServing) && !(await this.#settleWithAll(answers))) return;
    // A restore revives leases. The nodes that answered have revoked theirs.
    await runtime.session.refresh();
    runtime.markSettled(group);
    this.#isSettled = true;
  }

  /** The head of a group that has ended must stay deleted. */
  get #isWanted(): boolean {
    const { runtime, group } = this.#options;
    const { main } = runtime;
    return group.incarnation === 0 || (main !== undefined && isLive(main, group));
  }

  async #settleWithAll(answers: readonly Answer[]): Promise<boolean> {
    const { runtime, group, local } = this.#options;
    const ids = local.members().voters.map(({ id }) => id);
    const silent = ids.filter((voter) => !answers.some(({ id }) => id === voter));
    if (silent.length === 0) return this.#settle(answers.toSorted(byLength)[0]);
    const waiting = `after --restored, ${groupName(group)} waits for ${silent.join(', ')}, because any voter may have the longest log`;
    runtime.noteObstacle(
      `${waiting}; if one is gone for good, use \`quorate recover\` and a new ETCD_PREFIX`,
    );
    return false;
  }

  async #settle(longest: Answer | undefined): Promise<boolean> {
    const head = await this.#readHead();
    if (longest === undefined || longest.durable <= indexOf(head)) return true;
    return longest.id === this.#options.nodeId && this.#resetHead(head);
  }

  async #readHead(): Promise<Head | undefined> {
    const { runtime, group, log } = this.#options;
    const [found] = await runtime.store.range({ key: runtime.keys.head(nameOf(group)) });
    const head = found && decodeHead(found.value);
    if (head !== undefined) assertCluster(head.fields, log.identity.clusterId);
    return head;
  }

  async #resetHead(head: Head | undefined): Promise<boolean> {
    const { log, local, writer } = this.#options;
    const { clusterId } = log.identity;
    const { fields: from, value: expected } = head ?? { fields: headAt(clusterId, NO_ENTRY) };
    const set = {
      ...headAt(clusterId, local.tail),
      term: Math.max(from.term, local.tail.term),
      why: 'etcd was restored',
    };
    return (await writer.write({ expected, from, set, frames: [], conditions: [] })) === 'written';
  }
}

function isServing({ phase }: Answer): boolean {
  return phase === 'serving';
}

function indexOf(head: Head | undefined): number {
  return head === undefined ? 0 : head.fields.index;
}

/** Every node must choose the same one of equally long logs. */
function byLength(one: Answer, other: Answer): number {
  return other.durable - one.durable || (one.id < other.id ? -1 : 1);
}
