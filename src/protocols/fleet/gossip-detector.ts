/**
 * The failure detector for the `swim` and `hybrid` modes. It assesses nodes from the leader's gossip view.
 *
 * | state of the node in gossip | `swim` | `hybrid` |
 * |---|---|---|
 * | one of its processes is alive | alive | alive |
 * | suspect | no change | no change |
 * | dead | dead after the restart grace period | the same, once a heartbeat is also overdue |
 * | unknown, left, or dead but has reported since | dead after `PEER_TIMEOUT` | heartbeats decide |
 * | dead with only one observer, or gossip has not started | heartbeats decide | heartbeats decide |
 *
 * Suspicions are not written to the log, because most are refuted within a second. In every mode, heartbeat reports are
 * the source for load, for the death of individual processes and for graceful shutdowns.
 */
import type { Milliseconds } from '../../base/time.ts';
import type { NodeLevel, NodeRow } from '../../projections/nodes/node-table.ts';
import { NO_GOSSIP_ROLE } from '../../projections/work-queue/machine-tokens.ts';
import type { FailureDetector, Assessment } from './failure-detector.ts';
import { type Heartbeats, type HeartbeatsOptions, isFlapping } from './heartbeats.ts';
import { isLiving } from '../swim/core/messages.ts';
import type { MemberView } from '../swim/core/swim.ts';

/** The time allowed for a supervisor to restart a crashed process before its node is declared dead. */
const RESTART_GRACE_MS: Milliseconds = 3_000;
/** The number of heartbeat intervals after which a heartbeat is overdue. */
const OVERDUE = 1.2;

export interface GossipView {
  readonly mode: 'swim' | 'hybrid';
  /** Returns the known gossip members, or undefined if gossip has not started. */
  members(): readonly MemberView[] | undefined;
}

export interface GossipDetectorOptions extends HeartbeatsOptions {
  readonly gossip: GossipView;
  readonly heartbeats: Heartbeats;
  /** The heartbeat interval. */
  readonly interval: Milliseconds;
}

/** Picks one process to represent each node, preferring alive, then suspect, then the most recently dead or left. */
export function pickMemberPerNode(members: readonly MemberView[]): ReadonlyMap<string, MemberView> {
  const rank = { alive: 2, suspect: 1, dead: 0, left: 0 };
  const bestLast = members.toSorted(
    (one, other) => rank[one.state] - rank[other.state] || other.age_ms - one.age_ms,
  );
  return new Map(bestLast.map((member) => [member.node_id, member]));
}

export class GossipDetector implements FailureDetector {
  readonly #options: GossipDetectorOptions;
  #nodes: ReadonlyMap<string, MemberView> = new Map();
  #living = 0;
  /** The time since which this node has been both leader and a gossip member. */
  #watchesSince: Milliseconds = 0;

  constructor(options: GossipDetectorOptions) {
    this.#options = options;
  }

  onBecameLeader(): void {
    this.#options.heartbeats.onBecameLeader();
    this.#watchesSince = this.#options.clock.monotonic();
  }

  refresh(): void {
    const { gossip, clock } = this.#options;
    if (this.#nodes.size === 0) this.#watchesSince = clock.monotonic();
    this.#nodes = pickMemberPerNode(gossip.members() ?? []);
    this.#living = [...this.#nodes.values()].filter(isLiving).length;
  }

  assess(row: NodeRow, now: number): Assessment | undefined {
    const reported = this.#options.heartbeats.assess(row, now);
    return this.#nodes.size === 0 || reported?.event === 'left'
      ? reported
      : this.#assessByGossip(row, now);
  }

  isProcessGone(row: NodeRow, process: number, now: number): boolean {
    return this.#options.heartbeats.isProcessGone(row, process, now);
  }

  isProcessKnownGone(row: NodeRow, process: number, now: number): boolean {
    return this.#options.heartbeats.isProcessKnownGone(row, process, now);
  }

  levelOf(row: NodeRow): NodeLevel | undefined {
    return this.#options.heartbeats.levelOf(row);
  }

  #assessByGossip(row: NodeRow, now: number): Assessment | undefined {
    const member = this.#nodes.get(row.node_id);
    if (member === undefined) return this.#assessAbsent(row, Number.POSITIVE_INFINITY, now);
    if (member.state === 'left') return this.#assessAbsent(row, member.age_ms, now);
    return isLiving(member)
      ? this.#assessLiving(row, member, now)
      : this.#assessDead(row, member, now);
  }

  #assessLiving(row: NodeRow, member: MemberView, now: number): Assessment | undefined {
    // A new leader's gossip view may not yet include a death or a leave that the previous leader logged.
    const isCurrent =
      this.#watched >= this.#options.peerTimeout || member.age_ms < now - row.state_since;
    return member.state === 'alive' && isCurrent
      ? createAssessment('alive', row, { ...member, observers: [this.#options.nodeId] })
      : undefined;
  }

  #assessDead(row: NodeRow, member: MemberView, now: number): Assessment | undefined {
    const { heartbeats } = this.#options;
    // Require a second observer for a death, unless fewer than two nodes are alive.
    if (member.observers.length < Math.min(2, this.#living)) return heartbeats.assess(row, now);
    const hasReportedSince = heartbeats.silenceOf(row.node_id) < member.age_ms;
    return hasReportedSince
      ? this.#assessAbsent(row, member.age_ms, now)
      : this.#afterGrace(row, member, now);
  }

  #afterGrace(row: NodeRow, member: MemberView, now: number): Assessment | undefined {
    const grace = isFlapping(row, now)
      ? this.#options.heartbeats.timeoutFor(row, now)
      : RESTART_GRACE_MS;
    return member.age_ms >= grace && this.#mayDeclare(row)
      ? createAssessment('dead', row, member)
      : undefined;
  }

  #mayDeclare({ node_id }: NodeRow): boolean {
    const { heartbeats, interval, peerTimeout } = this.#options;
    if (this.#watched < peerTimeout) return false;
    return !this.#countsHeartbeats || heartbeats.silenceOf(node_id) >= OVERDUE * interval;
  }

  #assessAbsent(row: NodeRow, absence: Milliseconds, now: number): Assessment | undefined {
    const { heartbeats, nodeId } = this.#options;
    if (this.#countsHeartbeats || row.roles.includes(NO_GOSSIP_ROLE))
      return heartbeats.assess(row, now);
    const waited = Math.min(absence, this.#watched, now - row.state_since);
    return waited >= heartbeats.timeoutFor(row, now)
      ? createAssessment('dead', row, { incarnation: 0, observers: [nodeId] })
      : undefined;
  }

  /**
   * Whether heartbeats are also consulted. A leader alone in gossip may be partitioned and must not declare all nodes
   * dead.
   */
  get #countsHeartbeats(): boolean {
    return this.#options.gossip.mode === 'hybrid' || this.#living < 2;
  }

  get #watched(): Milliseconds {
    return this.#options.clock.monotonic() - this.#watchesSince;
  }
}

function createAssessment(
  event: Assessment['event'],
  row: NodeRow,
  { incarnation, observers }: Pick<MemberView, 'incarnation' | 'observers'>,
): Assessment {
  // Every process starts at incarnation 0, and the state machine ignores an incarnation below the stored one.
  return { event, source: 'swim', incarnation: Math.max(row.incarnation, incarnation), observers };
}
