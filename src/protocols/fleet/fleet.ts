/**
 * The heartbeats of the fleet on one node. Any node takes them, and only the leader counts them.
 *
 * ```
 *  report ─▶ this node leads ─▶ heartbeats ─▶ the leader's duty ─▶ entries
 *     └────▶ another leads ───▶ question to it ──▲
 *
 *  question  ["heartbeat", node, report as JSON]
 *  answer    ["heard", drained] | ["taken", machine] | ["unknown-node"] | ["unheard"]
 * ```
 *
 * Extending a lease and registering count as heartbeats. The leader applies every entry, so it sees them by itself.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { AppliedEntry } from '../../projections/machine/machine.ts';
import type { ReadonlyTables } from '../../projections/machine/projection.ts';
import { NODES, type NodeRow } from '../../projections/nodes/node-table.ts';
import { processOf } from '../../projections/work-queue/claim-processes.ts';
import { WORK } from '../../projections/work-queue/work-table.ts';
import { Loop, type LoopStatus } from '../../base/loop.ts';
import type { Fields } from '../transport/fields.ts';
import type { NodeQuestions } from '../transport/router.ts';
import { MembershipDuty, type MembershipGroup } from './membership-duty.ts';
import { GossipDetector, type GossipView } from './gossip-detector.ts';
import { Heartbeats } from './heartbeats.ts';
import { type Load, REPORT, type Report } from './report.ts';

const HEARTBEAT_TOPIC = 'heartbeat';
/** How often the leader looks whether somebody is silent for too long. */
const LOOK_MS: Milliseconds = 1_000;

/** What became of a report. */
export type Heard =
  | { readonly kind: 'heard'; readonly is_drained: boolean }
  /** Another machine uses the same name. */
  | { readonly kind: 'taken'; readonly by: string }
  /** The node has to register first. */
  | { readonly kind: 'unknown-node' }
  /** No leader was there to hear it. */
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
  /** Undefined: there are no other nodes. */
  readonly exchange: NodeQuestions | undefined;
  readonly interval: Milliseconds;
  readonly peerTimeout: Milliseconds;
  /** In percent. */
  readonly loadMax: number;
  /** Undefined: heartbeats alone decide. */
  readonly gossip?: GossipView | undefined;
  readonly onError: (error: unknown) => void;
}

/** The fields that facts of `extend_work` and `register_node` name things by. */
interface SignFact {
  readonly work_id?: string;
  readonly node_id?: string;
}

/** Who gave a sign of life. */
interface Sign {
  readonly node_id: string;
  /** Undefined: it did not say so. */
  readonly process?: number | undefined;
}

/** Who an entry of a type came from. */
const SIGNS: Readonly<Record<string, (fact: SignFact, tables: ReadonlyTables) => Sign>> = {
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
      interval: LOOK_MS,
      run: () => duty.look(),
      onError: options.onError,
    });
    exchange?.answer(HEARTBEAT_TOPIC, (_from, question) => Promise.resolve(this.#answer(question)));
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

  /** How often nodes are to report. */
  get intervalMs(): Milliseconds {
    return this.#options.interval;
  }

  /** Takes the report of a node, here or at the leader. */
  report(node_id: string, report: Report): Promise<Heard> {
    const { group } = this.#options;
    return group.isLeader
      ? Promise.resolve(this.#hear(node_id, report))
      : this.#forward(node_id, report);
  }

  async #forward(node_id: string, report: Report): Promise<Heard> {
    const { group, exchange } = this.#options;
    if (group.leader === undefined || exchange === undefined) return { kind: 'unheard' };
    try {
      const values = [node_id, JSON.stringify(report)];
      return heardIn(await exchange.askNode({ nodeId: group.leader }, HEARTBEAT_TOPIC, values));
    } catch {
      // The leader is gone, or its build is older: the node reports again, here or elsewhere.
      return { kind: 'unheard' };
    }
  }

  /** The last load that a node reported; undefined where this node does not lead, or has not heard it. */
  loadOf(node_id: string): Load | undefined {
    return this.#options.group.isLeader ? this.#heartbeats.loadOf(node_id) : undefined;
  }

  /** Takes an applied entry for a sign of life of the node that it came from, where it is one. */
  note({ entry, outcome }: Pick<AppliedEntry, 'entry' | 'outcome'>): void {
    const signOf = SIGNS[entry.type];
    if (signOf === undefined || outcome.kind !== 'applied') return;
    const { tables } = this.#options.group.machine;
    const signs = (outcome.facts as readonly SignFact[]).map((fact) => signOf(fact, tables));
    const known = signs.filter(({ node_id }) => this.#rowOf(node_id) !== undefined);
    for (const { node_id, process } of known) this.#heartbeats.seen(node_id, process);
  }

  #hear(node_id: string, report: Report): Heard {
    const row = this.#rowOf(node_id);
    if (row === undefined) return { kind: 'unknown-node' };
    const by = this.#heartbeats.heard(row, report);
    // One that stops need not wait for the next look.
    if (report.leaves) this.#loop.poke();
    return by === undefined ? { kind: 'heard', is_drained: row.is_drained } : { kind: 'taken', by };
  }

  /** One that was registered by hand does not report, until it does. */
  #rowOf(node_id: string): NodeRow | undefined {
    const row = this.#options.group.machine.tables.of(NODES).get(node_id);
    return row?.reports === true ? row : undefined;
  }

  #answer(question: Fields): readonly unknown[] {
    const [node_id, text] = [question.text(), question.text()];
    if (!this.#options.group.isLeader) return ['unheard'];
    const report = REPORT.parse(JSON.parse(text));
    const heard = this.#hear(node_id, report);
    return ANSWERS[heard.kind](heard as never);
  }
}

const ANSWERS: {
  readonly [Kind in Heard['kind']]: (
    heard: Extract<Heard, { readonly kind: Kind }>,
  ) => readonly unknown[];
} = {
  heard: ({ is_drained }) => ['heard', is_drained],
  taken: ({ by }) => ['taken', by],
  'unknown-node': () => ['unknown-node'],
  unheard: () => ['unheard'],
};

const READERS: Readonly<Record<string, (answer: Fields) => Heard>> = {
  heard: (answer) => ({ kind: 'heard', is_drained: answer.flag() }),
  taken: (answer) => ({ kind: 'taken', by: answer.text() }),
  'unknown-node': () => ({ kind: 'unknown-node' }),
};

/** A node of the last release does not know the topic, and answers something else. */
function heardIn(answer: Fields): Heard {
  const read = READERS[answer.text()];
  return read === undefined ? { kind: 'unheard' } : read(answer);
}
