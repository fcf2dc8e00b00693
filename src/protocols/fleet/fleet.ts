/**
 * Handles the fleet's heartbeats on one node. Every node accepts heartbeats, but only the leader records them. A
 * follower forwards them to the leader.
 *
 * ```
 *  report ─▶ on the leader ─▶ Heartbeats ─▶ MembershipDuty ─▶ log entries
 *     └────▶ on a follower ─▶ forward ──▲
 *
 *  request   ["heartbeat", node, report as JSON]
 *  response  ["heard", drained] | ["taken", machine] | ["unknown-node"] | ["unheard"]
 * ```
 *
 * Lease extensions and registrations also count as heartbeats. They need no forwarding, because the leader applies
 * every entry.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { AppliedEntry } from '../../projections/state-machine/state-machine.ts';
import type { ReadonlyTables } from '../../projections/state-machine/projection.ts';
import { NODES, type NodeRow } from '../../projections/nodes/node-table.ts';
import { processOf } from '../../projections/work-queue/holders/claim-processes.ts';
import { WORK } from '../../projections/work-queue/items/work-table.ts';
import { Loop, type LoopStatus } from '../../base/loop.ts';
import type { Fields } from '../transport/fields.ts';
import type { NodeRpc } from '../transport/router.ts';
import { MembershipDuty, type MembershipGroup } from './membership-duty.ts';
import { GossipDetector, type GossipView } from './gossip-detector.ts';
import { Heartbeats } from './heartbeats.ts';
import { type Load, REPORT, type Report } from './report.ts';

const HEARTBEAT_TOPIC = 'heartbeat';
/** The interval at which the leader checks for nodes that have timed out. */
const CHECK_INTERVAL_MS: Milliseconds = 1_000;

/** The result of submitting a heartbeat report. */
export type HeartbeatResult =
  | { readonly kind: 'heard'; readonly is_drained: boolean }
  /** Another machine already uses the same node name. */
  | { readonly kind: 'taken'; readonly by: string }
  /** The node must register first. */
  | { readonly kind: 'unknown-node' }
  /** The report did not reach a leader. */
  | { readonly kind: 'unheard' };

export interface FleetGroup extends MembershipGroup {
  readonly leader: string | undefined;
  propose(
    command: {
      readonly type: string;
      readonly data: Readonly<Record<string, unknown>>;
      readonly actor: string;
    },
    traffic: 'control',
  ): Promise<unknown>;
}

export interface FleetOptions {
  readonly nodeId: string;
  readonly clock: Clock;
  readonly group: FleetGroup;
  /** Sends requests to other nodes. Undefined if this node runs standalone. */
  readonly exchange: NodeRpc | undefined;
  readonly interval: Milliseconds;
  readonly peerTimeout: Milliseconds;
  /** The load, in percent, above which a node is overloaded. */
  readonly loadMax: number;
  /** The gossip view. If undefined, failures are detected by heartbeats alone. */
  readonly gossip?: GossipView | undefined;
  readonly onError: (error: unknown) => void;
}

/** The identifying fields in the facts of `extend_work` and `register_node`. */
interface ActivityFact {
  readonly work_id?: string;
  readonly node_id?: string;
}

/** The node and process from which an entry originated. */
interface ActivitySource {
  readonly node_id: string;
  /** The process id, or undefined if the sender did not provide one. */
  readonly process?: number | undefined;
}

/** Maps each entry type that counts as a heartbeat to a function that finds its sender. */
const ACTIVITY_SOURCES: Readonly<
  Record<string, (fact: ActivityFact, tables: ReadonlyTables) => ActivitySource>
> = {
  extend_work: ({ work_id = '' }, tables) => ({
    node_id: tables.of(WORK).get(work_id)?.claimed_by ?? '',
    process: processOf(tables, work_id),
  }),
  register_node: ({ node_id = '' }) => ({ node_id }),
};

export class Fleet {
  readonly #options: FleetOptions;
  readonly #heartbeats: Heartbeats;
  readonly #loop: Loop;

  constructor(options: FleetOptions) {
    this.#options = options;
    const { group, exchange, clock, gossip } = options;
    const heartbeats = new Heartbeats(options);
    this.#heartbeats = heartbeats;
    const duty = new MembershipDuty({
      group,
      detector:
        gossip === undefined ? heartbeats : new GossipDetector({ ...options, gossip, heartbeats }),
      propose: (type, data) => group.propose({ type, data, actor: 'duty' }, 'control'),
    });
    this.#loop = new Loop({
      name: 'membership',
      clock,
      interval: CHECK_INTERVAL_MS,
      run: () => duty.reconcile(),
      onError: options.onError,
    });
    exchange?.handle(HEARTBEAT_TOPIC, (_from, question) =>
      Promise.resolve(this.#handleRequest(question)),
    );
  }

  start(): void {
    this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  loops(): readonly LoopStatus[] {
    return [this.#loop.status()];
  }

  /** The interval at which nodes should send heartbeats. */
  get intervalMs(): Milliseconds {
    return this.#options.interval;
  }

  /** Records a node's report, or forwards it to the leader if this node is a follower. */
  report(node_id: string, report: Report): Promise<HeartbeatResult> {
    const { group } = this.#options;
    return group.isLeader
      ? Promise.resolve(this.#recordReport(node_id, report))
      : this.#forward(node_id, report);
  }

  async #forward(node_id: string, report: Report): Promise<HeartbeatResult> {
    const { group, exchange } = this.#options;
    if (group.leader === undefined || exchange === undefined) return { kind: 'unheard' };
    try {
      const values = [node_id, JSON.stringify(report)];
      return decodeResult(
        await exchange.askNode({ nodeId: group.leader }, HEARTBEAT_TOPIC, values),
      );
    } catch {
      // The leader is unreachable or runs an older build. The sender will report again, possibly to another node.
      return { kind: 'unheard' };
    }
  }

  /** Returns the load that a node last reported, or undefined if this node is a follower or has no recent report. */
  loadOf(node_id: string): Load | undefined {
    return this.#options.group.isLeader ? this.#heartbeats.loadOf(node_id) : undefined;
  }

  /** Counts an applied lease extension or registration as a heartbeat of the node that sent it. */
  note({ entry, outcome }: Pick<AppliedEntry, 'entry' | 'outcome'>): void {
    const signOf = ACTIVITY_SOURCES[entry.type];
    if (signOf === undefined || outcome.kind !== 'applied') return;
    const { tables } = this.#options.group.machine;
    const signs = (outcome.facts as readonly ActivityFact[]).map((fact) => signOf(fact, tables));
    const known = signs.filter(({ node_id }) => this.#rowOf(node_id) !== undefined);
    for (const { node_id, process } of known) this.#heartbeats.recordActivity(node_id, process);
  }

  #recordReport(node_id: string, report: Report): HeartbeatResult {
    const row = this.#rowOf(node_id);
    if (row === undefined) return { kind: 'unknown-node' };
    const by = this.#heartbeats.recordReport(row, report);
    // Record a graceful shutdown immediately instead of at the next periodic check.
    if (report.leaves) this.#loop.poke();
    return by === undefined ? { kind: 'heard', is_drained: row.is_drained } : { kind: 'taken', by };
  }

  /** Returns the row of a node that sends heartbeats. A manually registered node is not monitored until it reports. */
  #rowOf(node_id: string): NodeRow | undefined {
    const row = this.#options.group.machine.tables.of(NODES).get(node_id);
    return row?.reports === true ? row : undefined;
  }

  #handleRequest(question: Fields): readonly unknown[] {
    const [node_id, text] = [question.text(), question.text()];
    if (!this.#options.group.isLeader) return ['unheard'];
    const report = REPORT.parse(JSON.parse(text));
    const heard = this.#recordReport(node_id, report);
    return RESPONSE_ENCODERS[heard.kind](heard as never);
  }
}

const RESPONSE_ENCODERS: {
  readonly [Kind in HeartbeatResult['kind']]: (
    heard: Extract<HeartbeatResult, { readonly kind: Kind }>,
  ) => readonly unknown[];
} = {
  heard: ({ is_drained }) => ['heard', is_drained],
  taken: ({ by }) => ['taken', by],
  'unknown-node': () => ['unknown-node'],
  unheard: () => ['unheard'],
};

const RESPONSE_DECODERS: Readonly<Record<string, (answer: Fields) => HeartbeatResult>> = {
  heard: (answer) => ({ kind: 'heard', is_drained: answer.flag() }),
  taken: (answer) => ({ kind: 'taken', by: answer.text() }),
  'unknown-node': () => ({ kind: 'unknown-node' }),
};

/** Decodes the leader's response. An older release does not support the topic, and its response maps to `unheard`. */
function decodeResult(answer: Fields): HeartbeatResult {
  const read = RESPONSE_DECODERS[answer.text()];
  return read === undefined ? { kind: 'unheard' } : read(answer);
}
