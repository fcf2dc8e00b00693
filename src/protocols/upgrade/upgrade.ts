/**
 * Coordinates a rolling upgrade, or the upgrade of a standalone node. Every node applies the active rules version, even
 * if its build supports a newer one. The upgrade finishes when a log entry activates the next version.
 *
 * ```
 *  nodes replaced one by one ─▶ all members support a newer version ─┬─ an operator finishes it ─┬─▶ raise_rules_version
 *       any node can be downgraded until then                        └─ the leader, after a day ─┘
 * ```
 *
 * A group that was founded during this node's current run has no previous release to return to, so its leader finishes
 * the upgrade immediately.
 */
import { sleep } from '../../base/sleep.ts';
import { Compacted } from '../../log/format/log-error.ts';
import { timestampOf } from '../../log/format/frame.ts';
import type { Members } from '../../log/format/members.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { RULES_VERSION, rulesInForce } from '../../projections/state-machine/rules.ts';
import type { Group } from '../group/group.ts';
import type { Check } from '../membership/checks.ts';
import { RulesSupport, type Support } from './rules-support.ts';
import type { NodeRpc } from '../transport/router.ts';

/** How long all nodes must run a newer build before the leader finishes the upgrade automatically. */
export const FINISHED_AFTER_MS: Milliseconds = 24 * 60 * 60 * 1000;
/** The actor of an upgrade that the leader finishes by itself. */
const UPGRADE_ACTOR = 'upgrade';
/** The polling interval and the attempt limit for querying the nodes of a new cluster. */
const BEGIN_MS: Milliseconds = 100;
const BEGINNINGS_MAX = 100;
/** The polling interval for querying peers during an upgrade. */
const ASK_MS: Milliseconds = 2_000;

export interface UpgradeNode {
  readonly node_id: string;
  readonly part: 'voter' | 'learner';
  /** The newest rules version that the node supports, or null if the node does not respond. */
  readonly rules_version: number | null;
  /** The node's build, or null if the node does not respond or runs the first release. */
  readonly build: string | null;
}

export interface UpgradeStatus {
  /** The active rules version, which all nodes apply. */
  readonly rules_version: number;
  /** The newest version that all nodes support, or null if a node does not respond. */
  readonly supported: number | null;
  /** The nodes that block the activation of a newer version. */
  readonly behind: readonly string[];
  /** When the leader will finish the upgrade automatically, in ms since the epoch. Null if no upgrade is ready. */
  readonly finishes_at: number | null;
  readonly nodes: readonly UpgradeNode[];
}

export type FinishResult =
  | { readonly kind: 'finished'; readonly status: UpgradeStatus }
  /** `reason` is a human-readable message. */
  | { readonly kind: 'refused'; readonly reason: string; readonly status: UpgradeStatus };

/** The part of the group `main` that an upgrade uses. */
export type UpgradedGroup = Pick<Group, 'machine' | 'propose' | 'members' | 'isLeader' | 'history'>;

export interface UpgradeOptions {
  readonly nodeId: string;
  /** The package version of this build. */
  readonly build: string;
  readonly clock: Clock;
  /** Returns `main`, or undefined while it is opening. */
  readonly group: () => UpgradedGroup | undefined;
  /** Queries the versions that a peer supports. Resolves with undefined if the peer does not respond. */
  readonly supportOf: (nodeId: string) => Promise<Support | undefined>;
  /** The newest rules version of this build. Upgrade tests override it. */
  readonly newest?: number;
}

export class Upgrade implements Check {
  readonly #options: UpgradeOptions;
  readonly #newest: number;
  /** The wall-clock time at which the process started, which is when the monotonic clock was zero. */
  readonly #startedAt: Milliseconds;
  #askedAt = Number.NEGATIVE_INFINITY;
  /** The monotonic time since which all nodes have supported a newer version. */
  #readySince: Milliseconds | undefined;
  /** The lowest version that any member has reported as its newest since this node started. */
  #lowestReported: number;

  constructor(options: UpgradeOptions) {
    this.#options = options;
    this.#newest = options.newest ?? RULES_VERSION;
    this.#lowestReported = this.#newest;
    this.#startedAt = options.clock.now() - options.clock.monotonic();
  }

  /**
   * Queries all members and returns the upgrade status.
   * @throws if `main` is not open yet.
   */
  async status(): Promise<UpgradeStatus> {
    const { group } = this.#options;
    const main = group();
    if (main === undefined) throw new Error('the group main is still opening');
    const nodes = await this.#nodes(main.members());
    const reported = nodes.flatMap(({ rules_version }) => rules_version ?? []);
    this.#lowestReported = Math.min(this.#lowestReported, ...reported);
    const status = this.#statusOf(rulesInForce(main.machine.tables), nodes);
    LAST_BEHIND.set(main.machine, status.behind);
    return status;
  }

  /**
   * Returns the active version. In a new cluster, returns the version that the leader will activate once all members
   * respond.
   */
  async rulesDue(): Promise<number> {
    const main = this.#options.group();
    if (main === undefined) return this.#newest;
    const inForce = rulesInForce(main.machine.tables);
    const isRising = inForce < this.#lowestReported && (await this.#mayBeNew(main));
    return isRising ? this.#lowestReported : inForce;
  }

  /**
   * Activates the newest version that all nodes support.
   * @param actor the operator who asks for it
   */
  async finish(actor?: string): Promise<FinishResult> {
    const status = await this.status();
    const reason = obstacleTo(status, this.#newest);
    if (reason !== undefined) return { kind: 'refused', reason, status };
    await this.#raise(status, actor);
    return finishResultOf(await this.status());
  }

  /**
   * Called when this node becomes the leader. Polls rapidly, because a new cluster should get the newest rules before
   * its first use, and some nodes may not be listening yet. If this gives up, the periodic check continues.
   */
  async begin(): Promise<void> {
    try {
      for (let tries = 0; tries < BEGINNINGS_MAX && (await this.#isBeginning()); tries += 1) {
        this.#askedAt = Number.NEGATIVE_INFINITY;
        await this.check();
        await sleep(this.#options.clock, BEGIN_MS);
      }
    } catch {
      // The group is being closed.
    }
  }

  async #isBeginning(): Promise<boolean> {
    const main = this.#options.group();
    if (main === undefined || !main.isLeader) return false;
    return !this.#isRaised(main) && (await this.#mayBeNew(main));
  }

  /** Reports whether the group may be new. Its age is unknown until the first entry is applied. */
  async #mayBeNew(main: UpgradedGroup): Promise<boolean> {
    return main.machine.position.index === 0 || this.#isNew(main);
  }

  #isRaised({ machine }: UpgradedGroup): boolean {
    return rulesInForce(machine.tables) >= this.#newest;
  }

  /**
   * Finishes the upgrade if this node is the leader and the upgrade is due. Followers also track the waiting time, so
   * it survives a leader change.
   */
  async check(): Promise<void> {
    const main = this.#options.group();
    if (main === undefined || !this.#isToAsk(main)) return;
    const status = await this.status();
    if (await this.#isDue(main, status)) await this.#raise(status);
  }

  #isToAsk(main: UpgradedGroup): boolean {
    const now = this.#options.clock.monotonic();
    if (this.#isRaised(main) || now - this.#askedAt < ASK_MS) return false;
    this.#askedAt = now;
    return true;
  }

  async #isDue(main: UpgradedGroup, { finishes_at }: UpgradeStatus): Promise<boolean> {
    if (finishes_at === null || !main.isLeader) return false;
    return finishes_at <= this.#options.clock.now() || (await this.#isNew(main));
  }

  /** Reports whether the group was founded during this node's current run. */
  async #isNew({ history }: UpgradedGroup): Promise<boolean> {
    return (await foundedAt(history)) >= this.#startedAt;
  }

  async #raise({ rules_version, supported }: UpgradeStatus, actor = UPGRADE_ACTOR): Promise<void> {
    const { group, build } = this.#options;
    for (let version = rules_version + 1; version <= Number(supported); version += 1) {
      const command = { type: 'raise_rules_version', data: { version, build }, actor };
      await group()?.propose(command, 'control', TIMEOUT_MS);
    }
  }

  #nodes({ voters, outgoing, learners }: Members): Promise<readonly UpgradeNode[]> {
    const voting = voters.map(({ id }) => id);
    const others = [...outgoing, ...learners].map(({ id }) => id);
    const following = new Set(others.filter((id) => !voting.includes(id)));
    return Promise.all([
      ...voting.map((id) => this.#node(id, 'voter')),
      ...[...following].map((id) => this.#node(id, 'learner')),
    ]);
  }

  async #node(node_id: string, part: UpgradeNode['part']): Promise<UpgradeNode> {
    const { nodeId, build, supportOf } = this.#options;
    const own = { rules_version: this.#newest, build };
    const support = node_id === nodeId ? own : await supportOf(node_id);
    return { node_id, part, rules_version: null, build: null, ...support };
  }

  #statusOf(rules_version: number, nodes: readonly UpgradeNode[]): UpgradeStatus {
    const known = nodes.map((node) => node.rules_version ?? 0);
    const lowest = Math.min(this.#newest, ...known);
    const newest = Math.max(this.#newest, ...known);
    const behind = nodes.filter((_, place) => (known[place] as number) < newest);
    return {
      rules_version,
      supported: lowest === 0 ? null : lowest,
      behind: behind.map(({ node_id }) => node_id),
      finishes_at: this.#finishesAt(lowest > rules_version),
      nodes,
    };
  }

  #finishesAt(isReady: boolean): number | null {
    const { clock } = this.#options;
    this.#readySince = isReady ? (this.#readySince ?? clock.monotonic()) : undefined;
    if (this.#readySince === undefined) return null;
    return Math.round(clock.now() + this.#readySince + FINISHED_AFTER_MS - clock.monotonic());
  }
}

const LAST_BEHIND = new WeakMap<UpgradedGroup['machine'], readonly string[]>();

/** Returns the nodes that were behind at the last poll. Polls run every few seconds during an upgrade. */
export function nodesBehind({ machine }: Pick<UpgradedGroup, 'machine'>): readonly string[] {
  return LAST_BEHIND.get(machine) ?? [];
}

/** How long a proposal waits for a leader. */
const TIMEOUT_MS: Milliseconds = 5_000;

/** Derives the result from the status after the proposal, which is lost if there is no leader or the leader changes. */
function finishResultOf(status: UpgradeStatus): FinishResult {
  if (status.finishes_at === null) return { kind: 'finished', status };
  return { kind: 'refused', reason: 'no leader has confirmed it yet; try again', status };
}

/** Returns the reason why the upgrade cannot finish, or undefined if it can finish or has already finished. */
function obstacleTo(status: UpgradeStatus, newest: number): string | undefined {
  const { rules_version, supported, behind } = status;
  if (supported === null)
    return `${silentIn(status)} does not answer; start it or remove it from the members, then try again`;
  if (supported > rules_version || rules_version >= newest) return undefined;
  return `${behind.join(', ')} still runs the last release; replace it with this build, then try again`;
}

function silentIn({ nodes }: UpgradeStatus): string {
  const silent = nodes.filter(({ rules_version }) => rules_version === null);
  return silent.map(({ node_id }) => node_id).join(', ');
}

/** Returns the log time of the first entry, or negative infinity if that entry was trimmed. */
function foundedAt(history: UpgradedGroup['history']): Promise<Milliseconds> {
  return stampOfFirst(history).catch((error: unknown) => {
    if (error instanceof Compacted) return Number.NEGATIVE_INFINITY;
    throw error;
  });
}

async function stampOfFirst(history: UpgradedGroup['history']): Promise<Milliseconds> {
  const stamps: Milliseconds[] = [];
  for await (const chunk of history.read(1, { to: 1 }))
    stamps.push(...chunk.map(({ frame }) => timestampOf(frame)));
  return Math.max(...stamps);
}

// Factories for a cluster node, which queries its peers, and for a standalone node.

interface ClusterUpgradeOptions extends Omit<UpgradeOptions, 'supportOf'> {
  readonly exchange: NodeRpc;
}

export function createClusterUpgrade({ exchange, ...options }: ClusterUpgradeOptions): Upgrade {
  const { build } = options;
  const support = new RulesSupport(exchange, { rules_version: RULES_VERSION, build });
  return new Upgrade({ ...options, supportOf: (nodeId) => support.of(nodeId) });
}

interface SoloUpgradeOptions extends Omit<UpgradeOptions, 'supportOf' | 'group'> {
  readonly group: UpgradedGroup;
}

/** One instance per group, so that the background loop and status requests use the same deadline. */
const SOLO_UPGRADES = new WeakMap<UpgradedGroup, Upgrade>();

export function getSoloUpgrade({ group, ...options }: SoloUpgradeOptions): Upgrade {
  const known = SOLO_UPGRADES.get(group);
  if (known !== undefined) return known;
  const supportOf = (): Promise<undefined> => Promise.resolve(undefined);
  const upgrade = new Upgrade({ ...options, group: () => group, supportOf });
  SOLO_UPGRADES.set(group, upgrade);
  return upgrade;
}
