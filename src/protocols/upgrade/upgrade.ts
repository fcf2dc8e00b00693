/**
 * Upgrades a cluster node by node. Every node decides by the rules version in force, whatever its build knows
 * besides, until the next version is put in force by an entry: that finishes the upgrade.
 *
 * ```
 *  nodes replaced one by one ─▶ all voters and learners know a newer version ─┬─ an operator finishes it ─┬─▶ raise_rules_version
 *       any of them can go back to the last release until then                └─ its leader, after a day ─┘
 * ```
 *
 * A group that was founded while this node ran has no last release to go back to, so its leader finishes at once.
 */
import { Compacted } from '../../log/format/fault.ts';
import { stampOf } from '../../log/format/frame.ts';
import type { Members } from '../../log/format/members.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import { RULES_VERSION, rulesInForce } from '../../projections/machine/rules.ts';
import type { Group } from '../group/group.ts';
import type { Check } from '../membership/checks.ts';
import { RulesSupport, type Support } from './rules-support.ts';
import type { NodeQuestions } from '../transport/router.ts';

/** How long every node has to run a newer build before the leader finishes by itself. */
export const FINISHED_AFTER_MS: Milliseconds = 24 * 60 * 60 * 1000;
/** How often the nodes of a new cluster are asked, and how many times. */
const BEGIN_MS: Milliseconds = 100;
const BEGINNINGS_MAX = 100;
/** How often the others are asked while an upgrade is under way. */
const ASK_MS: Milliseconds = 2_000;

export interface UpgradeNode {
  readonly node_id: string;
  readonly part: 'voter' | 'learner';
  /** The newest rules version it can decide by; null: it does not answer. */
  readonly rules_version: number | null;
  /** Null: it does not answer, or is of the first release. */
  readonly build: string | null;
}

export interface UpgradeStatus {
  /** The version in force: all nodes decide by it. */
  readonly rules_version: number;
  /** The newest version that every node can decide by; null while a node does not answer. */
  readonly supported: number | null;
  /** Nodes that keep a version newer than the one in force from being put in force. */
  readonly behind: readonly string[];
  /** When the leader finishes the upgrade by itself, ms since the epoch; null: nothing to finish yet. */
  readonly finishes_at: number | null;
  readonly nodes: readonly UpgradeNode[];
}

export type Finished =
  | { readonly kind: 'finished'; readonly status: UpgradeStatus }
  /** `reason` is for people. */
  | { readonly kind: 'refused'; readonly reason: string; readonly status: UpgradeStatus };

/** What an upgrade needs of the group `main`. */
export type UpgradedGroup = Pick<Group, 'machine' | 'propose' | 'members' | 'isLeader' | 'history'>;

export interface UpgradeOptions {
  readonly nodeId: string;
  /** The version of this build, as packages name it. */
  readonly build: string;
  readonly clock: Clock;
  /** Undefined while it is opened. */
  readonly group: () => UpgradedGroup | undefined;
  /** What another node can decide by; undefined: it does not answer. */
  readonly supportOf: (nodeId: string) => Promise<Support | undefined>;
  /** The newest version of this build; tests of upgrades have others. */
  readonly newest?: number;
}

export class Upgrade implements Check {
  readonly #options: UpgradeOptions;
  readonly #newest: number;
  /** By the wall clock: the monotonic one begins with the process. */
  readonly #startedAt: Milliseconds;
  #askedAt = Number.NEGATIVE_INFINITY;
  /** Since when every node was seen to know a newer version, by the monotonic clock. */
  #readySince: Milliseconds | undefined;
  /** The lowest version that any member has reported as its newest since this node started. */
  #lowestReported: number;

  constructor(options: UpgradeOptions) {
    this.#options = options;
    this.#newest = options.newest ?? RULES_VERSION;
    this.#lowestReported = this.#newest;
    this.#startedAt = options.clock.now() - options.clock.monotonic();
  }

  /** Asks every node. @throws where the group is not open yet */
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

  /** The version in force; in a new cluster, the version that its leader puts in force as soon as all members answer. */
  async rulesDue(): Promise<number> {
    const main = this.#options.group();
    if (main === undefined) return this.#newest;
    const inForce = rulesInForce(main.machine.tables);
    const isRising = inForce < this.#lowestReported && (await this.#mayBeNew(main));
    return isRising ? this.#lowestReported : inForce;
  }

  /** Puts the newest version in force that every node knows. */
  async finish(): Promise<Finished> {
    const status = await this.status();
    const reason = obstacleTo(status, this.#newest);
    if (reason !== undefined) return { kind: 'refused', reason, status };
    await this.#raise(status);
    return finishedAs(await this.status());
  }

  /**
   * Told of a new leader. A new cluster is to have the newest rules before anybody uses it, but some of its nodes may not
   * listen yet. The loop that calls `look` goes on where this gives up.
   */
  async begin(): Promise<void> {
    try {
      for (let tries = 0; tries < BEGINNINGS_MAX && (await this.#isBeginning()); tries += 1) {
        this.#askedAt = Number.NEGATIVE_INFINITY;
        await this.look();
        await new Promise<void>((resolve) => void this.#options.clock.after(BEGIN_MS, resolve));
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

  /** It is not known before the first entry is applied. */
  async #mayBeNew(main: UpgradedGroup): Promise<boolean> {
    return main.machine.position.index === 0 || this.#isNew(main);
  }

  #isRaised({ machine }: UpgradedGroup): boolean {
    return rulesInForce(machine.tables) >= this.#newest;
  }

  /** Finishes by itself, if this node leads and it is time. Every node notes since when, so a new leader knows. */
  async look(): Promise<void> {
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

  /** Whether the group was founded while this node ran. */
  async #isNew({ history }: UpgradedGroup): Promise<boolean> {
    return (await foundedAt(history)) >= this.#startedAt;
  }

  async #raise({ rules_version, supported }: UpgradeStatus): Promise<void> {
    const { group, build } = this.#options;
    for (let version = rules_version + 1; version <= (supported ?? 0); version += 1) {
      const command = { type: 'raise_rules_version', data: { version, build }, actor: 'upgrade' };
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

/** The nodes that were behind when all were last asked, which happens every few seconds during an upgrade. */
export function nodesBehind({ machine }: Pick<UpgradedGroup, 'machine'>): readonly string[] {
  return LAST_BEHIND.get(machine) ?? [];
}

/** How long a change of leaders is waited out. */
const TIMEOUT_MS: Milliseconds = 5_000;

/** What was proposed is lost where nobody leads, or where a leader goes. */
function finishedAs(status: UpgradeStatus): Finished {
  if (status.finishes_at === null) return { kind: 'finished', status };
  return { kind: 'refused', reason: 'no leader has confirmed it yet; try again', status };
}

/** Why nothing newer can be put in force; undefined where it can, or where the newest is. */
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

/** When the first entry was written, in log time; one that was trimmed is as old as can be. */
function foundedAt(history: UpgradedGroup['history']): Promise<Milliseconds> {
  return stampOfFirst(history).catch((error: unknown) => {
    if (error instanceof Compacted) return Number.NEGATIVE_INFINITY;
    throw error;
  });
}

async function stampOfFirst(history: UpgradedGroup['history']): Promise<Milliseconds> {
  const stamps: Milliseconds[] = [];
  for await (const chunk of history.read(1, { to: 1 }))
    stamps.push(...chunk.map(({ frame }) => stampOf(frame)));
  return Math.max(...stamps);
}

/* The upgrade of a node in a cluster, which has to ask the others, and of one that is alone. */

interface TogetherOptions extends Omit<UpgradeOptions, 'supportOf'> {
  readonly exchange: NodeQuestions;
}

export function upgradeTogether({ exchange, ...options }: TogetherOptions): Upgrade {
  const { build } = options;
  const support = new RulesSupport(exchange, { rules_version: RULES_VERSION, build });
  return new Upgrade({ ...options, supportOf: (nodeId) => support.of(nodeId) });
}

interface AloneOptions extends Omit<UpgradeOptions, 'supportOf' | 'group'> {
  readonly group: UpgradedGroup;
}

/** One for each group: the loop that finishes it and whoever asks go by the same time. */
const ALONE = new WeakMap<UpgradedGroup, Upgrade>();

export function upgradeAlone({ group, ...options }: AloneOptions): Upgrade {
  const known = ALONE.get(group);
  if (known !== undefined) return known;
  const supportOf = (): Promise<undefined> => Promise.resolve(undefined);
  const upgrade = new Upgrade({ ...options, group: () => group, supportOf });
  ALONE.set(group, upgrade);
  return upgrade;
}
