/**
 * Fetches the reason for the last election. Only the candidate records why it started an election, so each follower
 * requests the reason from its leader once per term.
 *
 *   request   ["election"]
 *   response  [term, reason, wall-clock time of the election]   term is 0 if the node has not campaigned since startup
 */
import type { ElectionReport } from '../engine.ts';
import type { NodeRpc } from '../transport/router.ts';

const ELECTION_TOPIC = 'election';
/** The length at which a received reason is truncated. All valid reasons are shorter. */
const REASON_CHARACTERS_MAX = 200;
const NEVER = [0, '', 0] as const;

export interface LeaderReasonOptions {
  readonly nodeId: string;
  readonly exchange: NodeRpc;
  readonly leadership: () => { readonly term: number; readonly leader_id: string | undefined };
  /** Returns the last election that this node started. */
  readonly own: () => Omit<ElectionReport, 'node_id'> | null;
}

export class LeaderReason {
  readonly #options: LeaderReasonOptions;
  #heard: ElectionReport | undefined;

  constructor(options: LeaderReasonOptions) {
    this.#options = options;
    options.exchange.handle(ELECTION_TOPIC, () => Promise.resolve(this.#respond()));
  }

  /** The most recent election started by the leader or by this node. If the terms are equal, the leader's is used. */
  get lastElection(): ElectionReport | null {
    const { nodeId, own } = this.#options;
    const known = own();
    const mine = known === null ? [] : [{ ...known, node_id: nodeId }];
    const heard = this.#heard === undefined ? [] : [this.#heard];
    return [...heard, ...mine].sort((one, other) => other.term - one.term)[0] ?? null;
  }

  /** Requests the reason from the leader, unless it was already received in this term. */
  async check(): Promise<void> {
    const { nodeId, leadership } = this.#options;
    const { term, leader_id: leader } = leadership();
    const isKnown = leader === nodeId || this.#isHeard(term);
    if (leader !== undefined && !isKnown) await this.#ask(leader);
  }

  #isHeard(term: number): boolean {
    return this.#heard?.term === term;
  }

  async #ask(nodeId: string): Promise<void> {
    try {
      const answer = await this.#options.exchange.askNode({ nodeId }, ELECTION_TOPIC, []);
      const [term, reason, at] = [answer.uint(), answer.text(), answer.uint()];
      const why = reason.slice(0, REASON_CHARACTERS_MAX);
      if (term > 0) this.#heard = { term, why, at, node_id: nodeId };
    } catch {
      // The leader is unreachable or too old to support the request. The next check retries.
    }
  }

  #respond(): readonly unknown[] {
    const known = this.#options.own();
    return known === null ? NEVER : [known.term, known.why, Math.round(known.at)];
  }
}
