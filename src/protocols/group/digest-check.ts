/**
 * Compares the outcomes of this node with those of its peers. Each digest covers all outcomes up to an index, so two
 * nodes that differ at one entry differ at all later entries. A binary search finds the first difference. The outcome
 * of a majority of the voters counts as correct.
 *
 * ```
 *  every second, at the previous round's index: same digest?  (a follower checks the leader, the leader all voters)
 *    │ yes, or no peer has a digest ─▶ wait
 *    ▼ no
 *  binary search for the first differing entry ─▶ report its index ─▶ collect the voters' digests at that index
 *    │
 *    ├─ a majority has our digest: right ─▶ the other node repairs itself
 *    ├─ no majority: unknown ─▶ rebuild once ─▶ continue, and check again every second
 *    └─ a majority has another digest: wrong ─▶ transfer leadership ─▶ rebuild from an older snapshot and the log
 *                                               ─▶ still wrong?  yes ─▶ the node stops
 * ```
 *
 * This repairs a flipped bit in memory. It cannot repair a build that computes different outcomes, so such a node
 * stops. An index that has matched is not compared again, so an idle group sends no requests. The comparison lags by
 * one second to give the peers time to apply the entry.
 *
 * The majority decides instead of the leader, because a leader with corrupt memory would otherwise stop all other
 * nodes.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Engine, EngineStatus } from '../engine.ts';
import { Loop, type LoopStatus } from '../../base/loop.ts';

const INTERVAL_MS = 1_000;

/**
 * Whether this node agrees with the majority. `unknown` means that no digest has a majority, because too few voters
 * responded or too many differ.
 */
export type Verdict = 'right' | 'wrong' | 'unknown';

export interface FoundDivergence {
  /** The index of the first entry whose outcome differs. */
  readonly index: number;
  /** The verdict on this node. */
  readonly verdict: Verdict;
  /** The id of the node that this node differs from. */
  readonly other: string;
  readonly at: Milliseconds;
}

export interface DivergencesStatus {
  /** The number of divergences since the group was opened. Repeated detections of the same divergence count once. */
  readonly found: number;
  readonly last: FoundDivergence | null;
  /** The newest index at which this node's tables matched a leader's state root, or 0 if there is none yet. */
  readonly agreed_root: number;
}

/** The part of an engine that the digest check uses. */
export interface ComparedEngine extends Pick<Engine, 'digestOf' | 'whilePaused'> {
  status(): Pick<EngineStatus, 'voters' | 'leader_id'>;
  transfer(to: undefined, why: string): Promise<unknown>;
}

export interface DigestCheckOptions {
  readonly name: string;
  readonly self: string;
  readonly clock: Clock;
  readonly engine: () => ComparedEngine;
  /** Returns the last applied index. */
  readonly position: () => number;
  /** Returns the index up to which the log is trimmed, or 0 if the log is complete. */
  readonly floor: () => number;
  /** Returns this node's digest at an index, in hex. */
  readonly digestAt: (index: number) => Promise<string>;
  /** Rebuilds the tables from a snapshot below the given index and the log. */
  readonly rebuild: (below: number) => Promise<void>;
  /** Called if this node still diverges after a rebuild. The node must stop. */
  readonly onFault: (fault: Error) => void;
  /** Called with divergences and errors that should be logged. */
  readonly onError: (error: unknown) => void;
}

/** This node's outcome for an entry differs from the majority's, even after a rebuild. */
export class DivergenceError extends Error {
  constructor(index: number) {
    super(
      `this node decides entry ${index} differently from a majority, even when it replays its log, so it stops; ` +
        `compare the builds and the output of \`quorate log dump --from ${index} --to ${index}\` on both nodes`,
    );
  }
}

interface PeerDigest {
  readonly id: string;
  readonly digest: string;
}

export class DigestCheck {
  readonly #options: DigestCheckOptions;
  readonly #loop: Loop;
  /** The applied index at the previous round, which the next round compares. */
  #due = 0;
  #agreed = 0;
  /** The index for which the tables were last rebuilt. Cleared when the digests match again. */
  #rebuilt: number | undefined;
  /** The last message reported for each peer. Cleared when the digests match again. */
  readonly #said = new Map<string, string>();
  #found = 0;
  #last: FoundDivergence | null = null;
  /** The newest index at which `root-check.ts` found matching tables. */
  agreedRoot = 0;
  /**
   * A hook that is awaited before this node stops on a divergence, which its peers may not have detected. Must settle
   * quickly.
   */
  beforeFault: () => Promise<void> = () => Promise.resolve();

  constructor(options: DigestCheckOptions) {
    this.#options = options;
    const { name, clock, onError } = options;
    const run = (): Promise<void> => this.#round();
    this.#loop = new Loop({ name, clock, interval: INTERVAL_MS, run, onError });
  }

  start(): void {
    this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  status(): LoopStatus {
    return this.#loop.status();
  }

  get divergences(): DivergencesStatus {
    return { found: this.#found, last: this.#last, agreed_root: this.agreedRoot };
  }

  /** Reports whether a majority of the voters has this node's digest at an applied index. */
  async isSharedByMajority(index: number): Promise<boolean> {
    const { voters } = this.#options.engine().status();
    if (voters.length === 1 && voters[0] === this.#options.self) return true;
    return (await this.#verdict(index)) === 'right';
  }

  async #round(): Promise<void> {
    const index = this.#due;
    this.#due = this.#options.position();
    // An installed snapshot may have replaced the entries up to this index.
    if (index <= this.#agreed || index < this.#options.floor()) return;
    await this.#compare(index).catch((error: unknown) => {
      // A snapshot may also be installed during the comparison and remove the outcomes being read.
      if (index >= this.#options.floor()) throw error;
    });
  }

  async #compare(index: number): Promise<void> {
    const own = await this.#options.digestAt(index);
    const told = await this.#fetchDigests(this.#peersToCompare(), index);
    const others = told.filter(({ digest }) => digest !== own);
    if (others.length > 0) await this.#judgeAll(others, index);
    else if (told.length > 0) this.#agree(index);
  }

  #agree(index: number): void {
    this.#agreed = index;
    this.#rebuilt = undefined;
    this.#said.clear();
  }

  /**
   * Returns the peers to compare with. A follower uses the leader. The leader uses all voters, so that it detects its
   * own errors.
   */
  #peersToCompare(): readonly string[] {
    const { voters, leader_id: leader } = this.#options.engine().status();
    if (leader === this.#options.self) return this.#others(voters);
    return leader === undefined ? [] : [leader];
  }

  #others(voters: readonly string[]): readonly string[] {
    return voters.filter((id) => id !== this.#options.self);
  }

  /** Fetches the peers' digests at an index, and skips peers that return none. */
  async #fetchDigests(ids: readonly string[], index: number): Promise<readonly PeerDigest[]> {
    const asked = ids.map(async (id) => ({
      id,
      digest: await this.#options.engine().digestOf(id, index),
    }));
    const answers = await Promise.all(asked);
    return answers.filter((answer): answer is PeerDigest => answer.digest !== undefined);
  }

  /**
   * Judges each differing peer. Stops at the first verdict other than `right`, because the rebuild that follows changes
   * this node's digests.
   */
  async #judgeAll(others: readonly PeerDigest[], index: number): Promise<void> {
    for (const { id } of others) if ((await this.#judge(id, index)) !== 'right') return;
  }

  async #judge(other: string, differs: number): Promise<Verdict> {
    const index = await this.#firstDifference(other, differs);
    const verdict = await this.#verdict(index);
    const found = { index, verdict, other, at: this.#options.clock.now() };
    this.report(found, MESSAGES[verdict](found));
    if (verdict === 'unknown') await this.#rebuildOnce(index);
    if (verdict === 'wrong') await this.#repair(index);
    return verdict;
  }

  /**
   * Finds the first differing index by binary search.
   * @param differs an index at which the digests are known to differ.
   */
  async #firstDifference(other: string, differs: number): Promise<number> {
    let [agrees, first] = [this.#options.floor(), differs];
    while (agrees + 1 < first) {
      const middle = Math.floor((agrees + first) / 2);
      if (await this.#agreesWith(other, middle)) agrees = middle;
      else first = middle;
    }
    return first;
  }

  /** Reports whether a peer has the same digest at an index. A missing digest counts as a match. */
  async #agreesWith(other: string, index: number): Promise<boolean> {
    const theirs = await this.#options.engine().digestOf(other, index);
    return theirs === undefined || theirs === (await this.#options.digestAt(index));
  }

  /**
   * Compares this node's digest with that of the majority of voters. Leadership has no weight, and learners do not
   * count.
   */
  async #verdict(index: number): Promise<Verdict> {
    const { self, digestAt, engine } = this.#options;
    const { voters } = engine().status();
    const told = await this.#fetchDigests(this.#others(voters), index);
    const own = await digestAt(index);
    const digests = told.map(({ digest }) => digest);
    const most = majorityOf(voters.includes(self) ? [...digests, own] : digests, voters.length);
    if (most === undefined) return 'unknown';
    return most === own ? 'right' : 'wrong';
  }

  /** Reports a divergence, unless the same message was already reported for that peer. */
  report(found: FoundDivergence, words: string): void {
    const { other } = found;
    if (this.#said.get(other) === words) return;
    this.#said.set(other, words);
    this.#found += 1;
    this.#last = found;
    this.#options.onError(new Error(words));
  }

  /**
   * Rebuilds the tables, and stops the node if they still diverge. A leader first transfers leadership, so that the
   * majority can continue in the meantime.
   */
  async #repair(index: number): Promise<void> {
    const { self, engine, onError, onFault } = this.#options;
    // If the transfer fails, this node rebuilds while it is still the leader.
    if (engine().status().leader_id === self)
      await engine().transfer(undefined, 'it decided otherwise').catch(onError);
    await this.#rebuildOnce(index);
    if ((await this.#verdict(index)) !== 'wrong') return;
    await this.beforeFault().catch(onError);
    onFault(new DivergenceError(index));
  }

  /** Rebuilds at most once per index, because another replay would give the same result. */
  async #rebuildOnce(index: number): Promise<void> {
    if (this.#rebuilt === index) return;
    this.#rebuilt = index;
    const { engine, rebuild, onError } = this.#options;
    // A rebuild fails if the snapshot is missing or the log was trimmed. The tables then stay unchanged.
    await engine().whilePaused(() => rebuild(index).catch(onError));
  }
}

/** Returns the digest that a majority of the voters share, if there is one. */
function majorityOf(digests: readonly string[], voters: number): string | undefined {
  const quorum = Math.floor(voters / 2) + 1;
  return digests.find((digest) => digests.filter((other) => other === digest).length >= quorum);
}

const MESSAGES: Readonly<Record<Verdict, (found: FoundDivergence) => string>> = {
  right: ({ index, other }) =>
    `${other} decided entry ${index} differently; a majority agrees with this node`,
  wrong: ({ index }) => `this node decided entry ${index} differently from a majority`,
  unknown: ({ index, other }) =>
    `this node and ${other} decided entry ${index} differently, and no majority agrees with either`,
};
