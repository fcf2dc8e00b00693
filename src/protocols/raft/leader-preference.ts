/**
 * Applies the consensus mode to `main`. The log and its votes are Raft's in every mode, so a mode changes only who
 * campaigns first and whether a leader hands over.
 *
 * | mode | order of campaigns | hand-over |
 * |---|---|---|
 * | `raft` | random | none |
 * | `bully` | highest id first | to the highest voter that has been fit to lead for a lease |
 * | `hybrid` | random; highest id first after `fallbackAfterMs` without a leader | none |
 *
 * A hand-over needs the mode `bully` on both nodes, and goes to a lower id only from a drained leader. Nodes in
 * different modes therefore never pass leadership back and forth.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { NODES } from '../../projections/nodes/node-table.ts';
import type { ElectionReport } from '../engine.ts';
import type { ElectionOrder } from './core/input.ts';
import type { CoreStatus } from './core/status.ts';
import type { RaftEngine } from './raft-engine.ts';
import type { NodeRpc } from '../transport/router.ts';
import type { Check } from '../membership/checks.ts';
import { VoterFitness } from './voter-fitness.ts';

/** The reasons of a hand-over, which the next leader shows as the reason of its election. */
export const PREFERS_HIGHEST = 'the mode bully prefers the highest node id';
const IS_DRAINED = 'it is drained';
/** Matches the reason of an election that an operator requested, and captures the previous leader. */
const BY_OPERATOR = /^leadership was handed to it by (\S+): it was asked to/;
/** The number of committed entries that a successor may lack. The group accepts no proposals while it catches up. */
const LAG_MAX = 256;
/** The delay before retrying a failed hand-over. */
const PAUSE_MS: Milliseconds = 30_000;

export interface LeaderPreferenceOptions {
  readonly nodeId: string;
  readonly mode: 'raft' | 'bully' | 'hybrid';
  /** How long a voter must have been fit before it is preferred. */
  readonly leaseMs: Milliseconds;
  readonly fallbackAfterMs: Milliseconds;
  /** The clock of the engine. */
  readonly clock: Clock & { readonly isOff: boolean };
  readonly exchange: NodeRpc;
  /** Returns the engine of `main`. Not called before the first check. */
  readonly engine: () => Pick<RaftEngine, 'coreStatus' | 'report' | 'transfer'>;
  /** Returns the tables of `main`, or undefined while it is opening. */
  readonly tables: () => ReadonlyTables | undefined;
  /** A leader with a full disk refuses commands for the whole cluster. */
  readonly isDiskFull: () => boolean;
  readonly onHandOver: (to: string, why: string) => void;
}

export class LeaderPreference implements Check {
  readonly #options: LeaderPreferenceOptions;
  readonly #fitness: VoterFitness;
  #notBefore = Number.NEGATIVE_INFINITY;
  #led = false;

  constructor(options: LeaderPreferenceOptions) {
    this.#options = options;
    this.#fitness = new VoterFitness(options);
  }

  /** The order of campaigns, for the engine of `main`. */
  get order(): ElectionOrder | undefined {
    const { mode, fallbackAfterMs, clock, nodeId } = this.#options;
    const orders = {
      raft: undefined,
      bully: { after: 0, yields: (id: string) => this.#fitness.yields(id) },
      hybrid: { after: fallbackAfterMs, yields: (id: string) => id === nodeId && clock.isOff },
    };
    return orders[mode];
  }

  /** Whether the mode `hybrid` has found no leader in time, and campaigns in order now. */
  get isFallingBack(): boolean {
    return this.#options.mode === 'hybrid' && this.#status.ordered;
  }

  /** On a leader in the mode `bully`, returns the reason why each higher voter does not lead. */
  passedOver(): Readonly<Record<string, string>> {
    const { mode, nodeId } = this.#options;
    const status = this.#status;
    if (mode !== 'bully' || status.role !== 'leader') return {};
    const higher = votersOf(status).filter((id) => id > nodeId);
    return Object.fromEntries(
      higher.map((id) => [id, this.#obstacleTo(id, status) ?? 'it takes over next']),
    );
  }

  async check(): Promise<void> {
    if (this.#options.mode !== 'bully') return;
    await this.#fitness.poll(votersOf(this.#status), this.#impediment());
    const status = this.#status;
    const leads = status.role === 'leader';
    // A node that keeps losing leadership must not get it back at once.
    if (this.#led && !leads) this.#fitness.restartLease();
    this.#led = leads;
    await this.#handOver(this.#successor(status));
  }

  get #status(): CoreStatus {
    return this.#options.engine().coreStatus();
  }

  get #isDrained(): boolean {
    const { tables, nodeId } = this.#options;
    return tables()?.of(NODES).get(nodeId)?.is_drained === true;
  }

  /** Returns the reason why this node should not lead, or an empty string. */
  #impediment(): string {
    if (this.#isDrained) return IS_DRAINED;
    if (this.#options.clock.isOff) return 'its clock is wrong';
    return this.#diskImpediment();
  }

  #diskImpediment(): string {
    if (this.#options.isDiskFull()) return 'its disk is full';
    return this.#status.disk === 'working' ? '' : 'its disk does not answer';
  }

  #successor(status: CoreStatus): string | undefined {
    const { nodeId } = this.#options;
    if (status.role !== 'leader') return undefined;
    const rivals = votersOf(status).filter((id) => (this.#isDrained ? id !== nodeId : id > nodeId));
    return rivals.find((id) => this.#obstacleTo(id, status) === undefined);
  }

  async #handOver(to: string | undefined): Promise<void> {
    if (to === undefined) return;
    const { nodeId, engine, clock, onHandOver } = this.#options;
    const why = to > nodeId ? PREFERS_HIGHEST : IS_DRAINED;
    onHandOver(to, why);
    const change = await engine().transfer(to, why);
    if (change.kind === 'refused') this.#notBefore = clock.monotonic() + PAUSE_MS;
  }

  /** Returns the reason why this leader does not hand over to a voter, or undefined if it may. */
  #obstacleTo(id: string, status: CoreStatus): string | undefined {
    const { clock, leaseMs } = this.#options;
    if (this.#isChosenByOperator()) return 'an operator chose this leader';
    if (clock.monotonic() < this.#notBefore) return 'the last hand-over failed';
    return this.#fitness.obstacleTo(id, leaseMs) ?? lagOf(id, status);
  }

  /**
   * Reports whether an operator's transfer made this node the leader, and still holds. It ends when the previous leader
   * has restarted, so that a rolling restart ends with the highest voter.
   */
  #isChosenByOperator(): boolean {
    const { engine, clock } = this.#options;
    const { why, at } = engine().report()['last_election'] as Omit<ElectionReport, 'node_id'>;
    const [, previous] = BY_OPERATOR.exec(why) ?? [];
    return previous !== undefined && this.#fitness.uptimeOf(previous) > clock.now() - at;
  }
}

/** Returns the ids of the voters, the highest first. */
function votersOf({ configuration }: CoreStatus): readonly string[] {
  return configuration.voters
    .map(({ id }) => id)
    .sort()
    .reverse();
}

function lagOf(id: string, { peers, commit }: CoreStatus): string | undefined {
  const isCaughtUp = peers.some(
    (peer) => peer.id === id && peer.recent_active && commit - peer.match <= LAG_MAX,
  );
  return isCaughtUp ? undefined : 'it has not caught up';
}
