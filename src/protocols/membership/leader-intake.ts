/**
 * Asks the leader of `main` whether it takes commands. A follower cannot tell from its own state: the leader's disk may be
 * full, a new cluster may be on its way to the newest rules, or the leader may be out of reach.
 *
 *   request   ["intake", "intake", 0]    has the form of a request about a group, which older releases answer quietly
 *   response  ["leading", the rules version that is due, whether the disk is full] | ["following"]
 */
import type { Fields } from '../transport/fields.ts';
import { type NodeQuestions, NOT_UNDERSTOOD, UNKNOWN_GROUP } from '../transport/router.ts';

const INTAKE_TOPIC = 'intake';
const REQUEST = [INTAKE_TOPIC, 0] as const;

export interface Intake {
  /** The rules version that is in force at the leader, or that it puts in force without waiting for an operator. */
  readonly rulesDue: number;
  readonly isDiskFull: boolean;
}

/** A leader of an older release reports nothing, so it holds up no rolling upgrade. */
const OLDER_RELEASE: Intake = { rulesDue: 1, isDiskFull: false };

export interface LeaderIntakeOptions {
  readonly nodeId: string;
  readonly exchange: NodeQuestions;
  readonly leader: () => string | undefined;
  readonly own: () => Promise<Intake>;
}

export class LeaderIntake {
  readonly #options: LeaderIntakeOptions;
  /** Callers share one request: anybody may call `/readyz`. */
  #pending: Promise<Intake | undefined> | undefined;

  constructor(options: LeaderIntakeOptions) {
    this.#options = options;
    options.exchange.answer(INTAKE_TOPIC, () => this.#respond());
  }

  /** @returns undefined if no leader answers */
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
  if (kind === 'leading') return { rulesDue: response.whole(), isDiskFull: response.flag() };
  return [UNKNOWN_GROUP, NOT_UNDERSTOOD].includes(kind) ? OLDER_RELEASE : undefined;
}
