/**
 * The failure detector for the `swim` and `hybrid` modes. It assesses nodes from the leader's gossip view.
 *
 * | state of the node in gossip | `swim` | `hybrid` |
 * |---|---|---|
 * | one of its processes is alive | alive | alive |
 * | suspect | suspect, since rules version 3 | the same |
 * | dead | dead after the restart grace period | the same, once a heartbeat is also overdue |
 * | unknown, left, or dead but has reported since | dead after `PEER_TIMEOUT` | heartbeats decide |
 * | dead with only one observer, or gossip has not started | heartbeats decide | heartbeats decide |
 *
 * Suspicions are logged at a bounded rate (`suspicion-limit.ts`), and never decide a death. In every mode, heartbeat
 * reports are the source for load, for the death of individual processes and for graceful shutdowns.
 */
import type { Milliseconds } from '../../base/time.ts';
import {
  NO_GOSSIP_ROLE,
  type NodeLevel,
  type NodeRow,
} from '../../projections/nodes/node-table.ts';
import type { FailureDetector, Assessment } from './failure-detector.ts';
import { type Heartbeats, type HeartbeatsOptions, isFlapping } from './heartbeats.ts';
import { SuspicionLimit } from './suspicion-limit.ts';
import { isLiving, type MemberClaim } from '../swim/core/messages.ts';
import type { MemberView } from '../swim/core/swim.ts';

/** The time allowed for a supervisor to restart a crashed process before its node is declared dead. */
const RESTART_GRACE_MS: Milliseconds = 3_000;
/** The number of heartbeat intervals after which a heartbeat is overdue. */
const OVERDUE = 1.2;

export interface GossipView {
  readonly mode: 'swim' | 'hybrid';
  /** Returns the known gossip members, or undefined if gossip has not started. */
  members(): readonly MemberView[] | undefined;
  /** Returns the suspicions that began since the last call. Most are refuted before `members` shows them. */
  takeSuspicions?(): readonly MemberClaim[];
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
  /** The suspicions since the last round, by node. Leaves out nodes that had another process alive. */
  #suspicions: ReadonlyMap<string, MemberClaim> = new Map();
  readonly #limit = new SuspicionLimit();
  /** The time since which this node has been both leader and a gossip member. */
  #watchesSince: Milliseconds = 0;

  constructor(options: GossipDetectorOptions) {
    this.#options = options;
  }

  onBecameLeader(): void {
    this.#options.heartbeats.onBecameLeader();
    // Earlier suspicions were for the previous leader to log.
    this.#options.gossip.takeSuspicions?.();
    this.#watchesSince = this.#options.clock.monotonic();
  }

  refresh(): void {
    const { gossip, clock } = this.#options;
    if (this.#nodes.size === 0) this.#watchesSince = clock.monotonic();
    const members = gossip.members() ?? [];
    this.#nodes = pickMemberPerNode(members);
    this.#suspicions = suspicionsOfNodes(gossip, members);
    this.#living = [...this.#nodes.values()].filter(isLiving).length;
  }

  assess(row: NodeRow, now: number): Assessment | undefined {
    const reported = this.#options.heartbeats.assess(row, now);
    return this.#nodes.size === 0 || reported?.event === 'left'
      ? reported
      : this.#assessByGossip(row, now);
  }

  takeSuspicion(row: NodeRow): readonly Assessment[] {
    const member = this.#nodes.get(row.node_id);
    const claim = member && this.#suspicionOf(member);
    if (member === undefined || claim === undefined) return [];
    const suspected = this.#admit(row, claim);
    const refuted = createAssessment('alive', row, {
      ...member,
      observers: [this.#options.nodeId],
    });
    return suspected.flatMap((event) => (member.state === 'alive' ? [event, refuted] : [event]));
  }

  #suspicionOf(member: MemberView): MemberClaim | undefined {
    return member.state === 'suspect' ? member : this.#suspicions.get(member.node_id);
  }

  #admit(row: NodeRow, claim: MemberClaim): readonly Assessment[] {
    const suspicion = `${claim.id}/${claim.incarnation}`;
    const skipped = this.#limit.admit(row.node_id, suspicion, this.#options.clock.monotonic());
    if (skipped === undefined) return [];
    return [{ ...createAssessment('suspect', row, claim), ...(skipped > 0 && { skipped }) }];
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
    return member.state === 'alive' && this.#isCurrent(row, member, now)
      ? createAssessment('alive', row, { ...member, observers: [this.#options.nodeId] })
      : undefined;
  }

  /** A new leader's gossip view may not yet include a death or a leave that the previous leader logged. */
  #isCurrent(row: NodeRow, member: MemberView, now: number): boolean {
    if (row.state === 'suspect') return true;
    return this.#watched >= this.#options.peerTimeout || member.age_ms < now - row.state_since;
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

/** Returns the new suspicions by node, without those of a process whose node has another process alive. */
function suspicionsOfNodes(
  gossip: GossipView,
  members: readonly MemberView[],
): ReadonlyMap<string, MemberClaim> {
  const claims = gossip.takeSuspicions?.() ?? [];
  const suspicions = new Map(claims.map((claim) => [claim.node_id, claim]));
  const suspects = new Set(claims.map(({ id }) => id));
  const unsuspected = members.filter(({ id, state }) => state === 'alive' && !suspects.has(id));
  for (const { node_id } of unsuspected) suspicions.delete(node_id);
  return suspicions;
}

function createAssessment(
  event: Assessment['event'],
  row: NodeRow,
  { incarnation, observers }: Pick<MemberView, 'incarnation' | 'observers'>,
): Assessment {
  // Every process starts at incarnation 0, and the state machine ignores an incarnation below the stored one.
  return { event, source: 'swim', incarnation: Math.max(row.incarnation, incarnation), observers };
}
