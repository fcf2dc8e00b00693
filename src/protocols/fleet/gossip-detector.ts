/**
 * Turns the leader's view of gossip into opinions for the log, in the modes `swim` and `hybrid`.
 *
 * | gossip says of the node | `swim` | `hybrid` |
 * |---|---|---|
 * | one of its processes is alive | alive | alive |
 * | suspected | no change | no change |
 * | dead | dead after the restart grace | the same, once a heartbeat is overdue too |
 * | nothing; or dead, but it has reported since | dead after `PEER_TIMEOUT` | heartbeats decide |
 * | dead by one observer only; or gossip has not started | heartbeats decide | heartbeats decide |
 *
 * Suspicions stay out of the log, because most are refuted within a second. Load, the end of single processes and a node's
 * own word that it leaves come from its reports in every mode.
 */
import type { Milliseconds } from '../../base/time.ts';
import type { NodeLevel, NodeRow } from '../../projections/nodes/node-table.ts';
import type { Detector, Opinion } from './detector.ts';
import { type Heartbeats, type HeartbeatsOptions, isFlapping } from './heartbeats.ts';
import { isLiving } from '../swim/core/messages.ts';
import type { MemberView } from '../swim/core/swim.ts';

/** A supervisor starts a crashed process again within this time. */
const RESTART_GRACE_MS: Milliseconds = 3_000;
/** A heartbeat is overdue after so many intervals. */
const OVERDUE = 1.2;

export interface GossipView {
  readonly mode: 'swim' | 'hybrid';
  /** Undefined while gossip has not started. */
  members(): readonly MemberView[] | undefined;
}

export interface GossipDetectorOptions extends HeartbeatsOptions {
  readonly gossip: GossipView;
  readonly heartbeats: Heartbeats;
  /** Between heartbeats. */
  readonly interval: Milliseconds;
}

/** For each node the process that stands for it: one that is alive, or else suspected, or else the last one that went. */
export function byNode(members: readonly MemberView[]): ReadonlyMap<string, MemberView> {
  const rank = { alive: 2, suspect: 1, dead: 0, left: 0 };
  const bestLast = members.toSorted(
    (one, other) => rank[one.state] - rank[other.state] || other.age_ms - one.age_ms,
  );
  return new Map(bestLast.map((member) => [member.node_id, member]));
}

export class GossipDetector implements Detector {
  readonly #options: GossipDetectorOptions;
  #nodes: ReadonlyMap<string, MemberView> = new Map();
  #living = 0;
  /** Since then this node has both led and gossiped. */
  #watchesSince: Milliseconds = 0;

  constructor(options: GossipDetectorOptions) {
    this.#options = options;
  }

  led(): void {
    this.#options.heartbeats.led();
    this.#watchesSince = this.#options.clock.monotonic();
  }

  refresh(): void {
    const { gossip, clock } = this.#options;
    if (this.#nodes.size === 0) this.#watchesSince = clock.monotonic();
    this.#nodes = byNode(gossip.members() ?? []);
    this.#living = [...this.#nodes.values()].filter(isLiving).length;
  }

  opinionOf(row: NodeRow, now: number): Opinion | undefined {
    const reported = this.#options.heartbeats.opinionOf(row, now);
    return this.#nodes.size === 0 || reported?.event === 'left'
      ? reported
      : this.#byGossip(row, now);
  }

  isProcessGone(row: NodeRow, process: number, now: number): boolean {
    return this.#options.heartbeats.isProcessGone(row, process, now);
  }

  levelOf(row: NodeRow): NodeLevel | undefined {
    return this.#options.heartbeats.levelOf(row);
  }

  #byGossip(row: NodeRow, now: number): Opinion | undefined {
    const member = this.#nodes.get(row.node_id);
    if (member === undefined) return this.#ofAbsent(row, Number.POSITIVE_INFINITY, now);
    if (member.state === 'left') return this.#ofAbsent(row, member.age_ms, now);
    return isLiving(member) ? this.#ofLiving(row, member, now) : this.#ofDead(row, member, now);
  }

  #ofLiving(row: NodeRow, member: MemberView, now: number): Opinion | undefined {
    // A new leader may not have heard yet of a death or a farewell that the last one logged.
    const isCurrent =
      this.#watched >= this.#options.peerTimeout || member.age_ms < now - row.state_since;
    return member.state === 'alive' && isCurrent
      ? opinion('alive', row, { ...member, observers: [this.#options.nodeId] })
      : undefined;
  }

  #ofDead(row: NodeRow, member: MemberView, now: number): Opinion | undefined {
    const { heartbeats } = this.#options;
    // A death needs a second observer, if there is a second node.
    if (member.observers.length < Math.min(2, this.#living)) return heartbeats.opinionOf(row, now);
    const hasReportedSince = heartbeats.silenceOf(row.node_id) < member.age_ms;
    return hasReportedSince
      ? this.#ofAbsent(row, member.age_ms, now)
      : this.#afterGrace(row, member, now);
  }

  #afterGrace(row: NodeRow, member: MemberView, now: number): Opinion | undefined {
    const grace = isFlapping(row, now)
      ? this.#options.heartbeats.timeoutFor(row, now)
      : RESTART_GRACE_MS;
    return member.age_ms >= grace && this.#mayDeclare(row)
      ? opinion('dead', row, member)
      : undefined;
  }

  #mayDeclare({ node_id }: NodeRow): boolean {
    const { heartbeats, interval, peerTimeout } = this.#options;
    if (this.#watched < peerTimeout) return false;
    return !this.#countsHeartbeats || heartbeats.silenceOf(node_id) >= OVERDUE * interval;
  }

  #ofAbsent(row: NodeRow, absence: Milliseconds, now: number): Opinion | undefined {
    const { heartbeats, nodeId } = this.#options;
    if (this.#countsHeartbeats) return heartbeats.opinionOf(row, now);
    const waited = Math.min(absence, this.#watched, now - row.state_since);
    return waited >= heartbeats.timeoutFor(row, now)
      ? opinion('dead', row, { incarnation: 0, observers: [nodeId] })
      : undefined;
  }

  /** A leader that is alone in gossip may be the one that is cut off. It must not bury the fleet. */
  get #countsHeartbeats(): boolean {
    return this.#options.gossip.mode === 'hybrid' || this.#living < 2;
  }

  get #watched(): Milliseconds {
    return this.#options.clock.monotonic() - this.#watchesSince;
  }
}

function opinion(
  event: Opinion['event'],
  row: NodeRow,
  { incarnation, observers }: Pick<MemberView, 'incarnation' | 'observers'>,
): Opinion {
  // Each process counts from 0, and the log ignores an incarnation below the one that it has.
  return { event, source: 'swim', incarnation: Math.max(row.incarnation, incarnation), observers };
}
