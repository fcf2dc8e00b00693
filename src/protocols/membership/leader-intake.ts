/**
 * Queries whether the leader of `main` accepts commands. A follower cannot determine this from its own state, because
 * the leader may be unreachable, its disk may be full, or a new cluster may still be upgrading to the newest rules
 * version.
 *
 *   request   ["intake", "intake", 0]    shaped like a group request, so older releases respond without logging an error
 *   response  ["leading", the rules version that is due, whether the disk is full] | ["following"]
 */
import type { Fields } from '../transport/fields.ts';
import { type NodeRpc, NOT_UNDERSTOOD, UNKNOWN_GROUP } from '../transport/router.ts';

const INTAKE_TOPIC = 'intake';
const REQUEST = [INTAKE_TOPIC, 0] as const;

export interface Intake {
  /** The rules version that is active on the leader, or that the leader will activate without operator action. */
  readonly rulesDue: number;
  readonly isDiskFull: boolean;
}

/** The status assumed for a leader of an older release, so that such a leader does not block a rolling upgrade. */
const OLDER_RELEASE: Intake = { rulesDue: 1, isDiskFull: false };

export interface LeaderIntakeOptions {
  readonly nodeId: string;
  readonly exchange: NodeRpc;
  readonly leader: () => string | undefined;
  readonly own: () => Promise<Intake>;
}

export class LeaderIntake {
  readonly #options: LeaderIntakeOptions;
  /** The request in flight. Concurrent callers share it, because `/readyz` is unauthenticated. */
  #pending: Promise<Intake | undefined> | undefined;

  constructor(options: LeaderIntakeOptions) {
    this.#options = options;
    options.exchange.handle(INTAKE_TOPIC, () => this.#respond());
  }

  /** Returns the leader's status, or undefined if no leader responds. */
  ask(): Promise<Intake | undefined> {
    this.#pending ??= this.#request()
      .catch(() => undefined)
      .finally(() => (this.#pending = undefined));
    return this.#pending;
  }

  async #request(): Promise<Intake | undefined> {
    const { nodeId, exchange, own } = this.#options;
    const leader = this.#options.leader();
    if (leader === undefined) return undefined;
    if (leader === nodeId) return own();
    return decodeIntake(await exchange.askNode({ nodeId: leader }, INTAKE_TOPIC, REQUEST));
  }

  async #respond(): Promise<readonly unknown[]> {
    const { nodeId, leader, own } = this.#options;
    if (leader() !== nodeId) return ['following'];
    const { rulesDue, isDiskFull } = await own();
    return ['leading', rulesDue, isDiskFull];
  }
}

function decodeIntake(response: Fields): Intake | undefined {
  const kind = response.text();
  if (kind === 'leading') return { rulesDue: response.uint(), isDiskFull: response.flag() };
  return [UNKNOWN_GROUP, NOT_UNDERSTOOD].includes(kind) ? OLDER_RELEASE : undefined;
}
