/**
 * Compares the tables of this node with those of the leader. When the leader takes a snapshot, it records the hash of
 * its tables in a `state_root` entry. Outcomes are compared every second, but a wrong row affects no outcome until a
 * command reads it.
 *
 * ```
 *  a state_root is applied ─▶ hash our tables at its index, in slices ── equal ─▶ agreed
 *     │ undo ring is too short             │ different
 *     ▼ skipped                            ▼
 *               replay from the newest snapshot before the index, then from older snapshots
 *                          ├─ a replay matches the root: a row was corrupt in memory ─▶ adopt the replayed tables
 *                          └─ no replay matches: the leader is wrong, our snapshots are wrong, or the builds
 *                             apply different rules ─▶ report it and continue
 * ```
 *
 * If a replay matches the root, it does not matter which snapshot it started from. The outcomes of the replay are not
 * recorded, because `digest-check.ts` checks outcomes.
 *
 * A difference never stops the node, because the root comes from one leader and not from a majority. If a wrong row
 * matters, an outcome will differ, and `digest-check.ts` then compares all voters.
 */
import { isDeepStrictEqual } from 'node:util';
import { Compacted } from '../../log/format/log-error.ts';
import type { Clock } from '../../base/time.ts';
import type { AppliedEntry, StateMachine } from '../../projections/state-machine/state-machine.ts';
import { rootsAt } from '../../projections/state-machine/past-roots.ts';
import type { ReadonlyTables } from '../../projections/state-machine/projection.ts';
import type { StateRootRow } from '../../projections/state-machine/rules.ts';
import type { SnapshotRoots } from '../../projections/state-machine/snapshot.ts';
import type { Engine } from '../engine.ts';
import type { DigestCheck, Verdict } from './digest-check.ts';
import type { Rebuilder } from './rebuild.ts';
import type { StateRestorer } from './restore.ts';
import type { Snapshots } from './snapshots.ts';

/** The ratio of sleep time to work time. */
const REST_SHARE = 2;

export interface RootCheckOptions {
  readonly machine: StateMachine;
  readonly clock: Clock;
  readonly yieldTurn: () => Promise<void>;
  readonly engine: () => Pick<Engine, 'status' | 'whilePaused'>;
  readonly rebuilding: Pick<Rebuilder, 'replay' | 'replace'>;
  readonly restoring: Pick<StateRestorer, 'bases'>;
  readonly snapshots: Pick<Snapshots, 'invalidate' | 'replaceWrong'>;
  readonly comparing: Pick<DigestCheck, 'report' | 'agreedRoot'>;
  readonly onError: (error: unknown) => void;
}

type Roots = SnapshotRoots['roots'];
type Encoding = Generator<unknown, SnapshotRoots>;

export class RootCheck {
  readonly #options: RootCheckOptions;
  #current: Promise<void> | undefined;
  /**
   * True after an unexplained difference was reported. Replays are expensive, so none is run until the roots match
   * again.
   */
  #isUnknown = false;
  #isAbandoned = false;
  #isMending = false;
  #stopped = false;

  constructor(options: RootCheckOptions) {
    this.#options = options;
  }

  /** Starts a check if the applied entry is a state root and this node is a follower. */
  note(applied: Pick<AppliedEntry, 'entry' | 'outcome'>): void {
    if (!isAgreedRoot(applied)) return;
    const { role, leader_id: leader } = this.#options.engine().status();
    if (role === 'leader' || leader === undefined) return;
    // The data was validated by its schema before it was proposed.
    this.#look(applied.entry.data as unknown as StateRootRow, leader);
  }

  /** Captures the rows immediately and hashes them in the background. Roots that arrive during a check are skipped. */
  #look(agreed: StateRootRow, leader: string): void {
    const { machine, onError } = this.#options;
    const encoding = this.#isIdle ? rootsAt(machine, agreed.at_index) : undefined;
    if (encoding === undefined) return;
    const { at_index: index, roots } = agreed;
    const agreement = { index, other: leader, agreed: roots, tables: machine.tables };
    this.#current = this.#check(agreement, encoding)
      .catch(onError)
      .finally(() => {
        this.#current = undefined;
        this.#isAbandoned = false;
        this.#isMending = false;
      });
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.settled();
  }

  /**
   * Cancels the check in progress, which keeps its rows in memory. Does not wait for a repair, because the repair may
   * be waiting for the caller to unpause the engine.
   */
  async abandon(): Promise<void> {
    this.#isAbandoned = this.#current !== undefined;
    if (!this.#isMending) await this.settled();
  }

  /** Resolves when the check in progress has finished. */
  async settled(): Promise<void> {
    await this.#current;
  }

  get #isIdle(): boolean {
    return !this.#stopped && this.#current === undefined;
  }

  async #check(agreement: ExpectedRoots, encoding: Encoding): Promise<void> {
    const own = await this.#hash(encoding, agreement.tables);
    if (isDeepStrictEqual(own, agreement.agreed)) this.#agree(agreement.index);
    else if (own !== undefined && !this.#isUnknown) await this.#judge({ ...agreement, own });
  }

  #agree(index: number): void {
    this.#options.comparing.agreedRoot = index;
    this.#isUnknown = false;
  }

  async #judge(difference: Difference): Promise<void> {
    let why = MESSAGES.trimmed;
    for await (const again of this.#replays(difference)) {
      if (isDeepStrictEqual(again.roots, difference.agreed)) return this.#repair(difference, again);
      why = isDeepStrictEqual(again.roots, difference.own) ? MESSAGES.same : MESSAGES.others;
    }
    this.#giveUp(difference, why);
  }

  /**
   * Yields replays from the newest snapshot and then from older ones. Yields nothing if the log reaches back to no
   * snapshot.
   */
  async *#replays(difference: Difference): AsyncGenerator<ReplayResult> {
    for (const from of await this.#options.restoring.bases(difference.index)) {
      if (this.#isOver(difference)) return;
      const again = await this.#replayFrom(from, difference);
      if (again !== undefined) yield again;
    }
  }

  async #replayFrom(from: number, difference: Difference): Promise<ReplayResult | undefined> {
    const { index: to, tables } = difference;
    const { rebuilding } = this.#options;
    const machine = await rebuilding.replay({ from, to }, this.#pace(difference));
    if (machine === undefined) return undefined;
    // The replayed machine is exactly at the index, so `rootsAt` needs no undo ring and cannot return undefined.
    const roots = await this.#hash(rootsAt(machine, to) as Encoding, tables);
    return roots && { from, machine, roots };
  }

  #giveUp(difference: Difference, why: string): void {
    if (this.#isOver(difference)) return;
    this.#isUnknown = true;
    this.#report(difference, 'unknown', why);
  }

  /**
   * Adopts the replayed tables, and replaces the snapshots after the replay's starting point, which contain the wrong
   * tables.
   */
  async #repair(difference: Difference, { from: above, machine }: ReplayResult): Promise<void> {
    const { snapshots, engine } = this.#options;
    if (this.#isAbandoned) return;
    this.#isMending = true;
    let upTo: number | undefined;
    await engine().whilePaused(async () => {
      if (!this.#isOver(difference)) upTo = await this.#replaceTables(difference, machine);
    });
    if (upTo !== undefined) await snapshots.replaceWrong({ above, upTo });
  }

  /** Adopts the replayed tables and returns their index, or undefined on failure. */
  async #replaceTables(difference: Difference, again: StateMachine): Promise<number | undefined> {
    const { machine, snapshots } = this.#options;
    const obstacle = await this.#tryAdopt(again);
    if (obstacle !== undefined) {
      this.#giveUp(difference, obstacle);
      return undefined;
    }
    snapshots.invalidate();
    this.#report(difference, 'wrong', MESSAGES.wrong);
    return machine.position.index;
  }

  /**
   * Tries to adopt the replayed tables. Returns the reason for a failure, or undefined on success. Never throws, so the
   * node keeps running.
   */
  async #tryAdopt(again: StateMachine): Promise<string | undefined> {
    try {
      return (await this.#options.rebuilding.replace(again)) ? undefined : MESSAGES.outcomes;
    } catch (error) {
      return error instanceof Compacted ? MESSAGES.trimmed : String(error);
    }
  }

  /**
   * Reports whether the check is obsolete: it was stopped, or the tables were replaced by an installed snapshot or a
   * rebuild.
   */
  #isOver({ tables }: Pick<ExpectedRoots, 'tables'>): boolean {
    return this.#stopped || this.#isAbandoned || this.#options.machine.tables !== tables;
  }

  #report({ index, other, own, agreed }: Difference, verdict: Verdict, why: string): void {
    const { comparing, clock } = this.#options;
    const names = Object.keys(agreed).filter((name) => own[name] !== agreed[name]);
    comparing.report(
      { index, verdict, other, at: clock.now() },
      `the tables ${names.join(', ')} at entry ${index} differ from those that ${other} recorded; ${why}`,
    );
  }

  /** Hashes the tables in slices. Returns undefined if the check becomes obsolete. */
  async #hash(encoding: Encoding, tables: ReadonlyTables): Promise<Roots | undefined> {
    const rest = this.#pace({ tables });
    do {
      const step = encoding.next();
      if (step.done === true) return step.value.roots;
    } while (await rest());
    return undefined;
  }

  /**
   * Returns a function that sleeps in proportion to the time worked since its last call, and then resolves with whether
   * to continue.
   */
  #pace(agreement: Pick<ExpectedRoots, 'tables'>): () => Promise<boolean> {
    const { clock, yieldTurn } = this.#options;
    let began = clock.monotonic();
    return async () => {
      await yieldTurn();
      await this.#rest(clock.monotonic() - began);
      began = clock.monotonic();
      return !this.#isOver(agreement);
    };
  }

  async #rest(spent: number): Promise<void> {
    if (spent <= 0) return;
    await new Promise<void>((resolve) => {
      this.#options.clock.after(spent * REST_SHARE, resolve);
    });
  }
}

function isAgreedRoot({ entry, outcome }: Pick<AppliedEntry, 'entry' | 'outcome'>): boolean {
  return entry.type === 'state_root' && outcome.kind === 'applied';
}

/** The leader's table hashes at an index, and the local tables that must match them. */
interface ExpectedRoots {
  readonly index: number;
  readonly other: string;
  readonly agreed: Roots;
  readonly tables: ReadonlyTables;
}

interface Difference extends ExpectedRoots {
  readonly own: Roots;
}

/** A replayed state machine and its hashes. `from` is the index of the snapshot that the replay started from. */
interface ReplayResult {
  readonly from: number;
  readonly machine: StateMachine;
  readonly roots: Roots;
}

const MESSAGES = {
  wrong: 'a replay of the log confirms it, so this node rebuilds them',
  trimmed: 'the log was trimmed, so a replay cannot tell which are right',
  same: 'a replay gives the tables of this node again: the other node is wrong, or the builds differ',
  others: 'a replay gives a third result, so it cannot tell which are right',
  outcomes: 'the outcomes differ, too, and are compared first',
};
