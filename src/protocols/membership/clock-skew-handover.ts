/**
 * Transfers leadership from a leader with a skewed clock to a voter with a correct clock. The leader timestamps entries
 * with the median of all clocks, but that correction works only while it can reach its peers. Its log lines are also
 * misleading when compared with those of other nodes. If no other voter is eligible, the leader stays.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { MemberEngine } from '../engine.ts';
import type { PeerClocks } from './peer-clocks.ts';

/** A voter is eligible as successor only if it responded within this time. */
const ANSWERED_MS: Milliseconds = 1_000;
/** The delay before retrying a failed transfer. The group accepts no proposals while a transfer is in progress. */
const PAUSE_MS: Milliseconds = 30_000;

export interface ClockSkewHandoverOptions {
  readonly engine: () => Pick<MemberEngine, 'status' | 'silenceOf' | 'transfer'>;
  readonly clocks: Pick<PeerClocks, 'isOff' | 'isRight'>;
  readonly clock: Pick<Clock, 'monotonic'>;
  readonly onHandOver: (to: string) => void;
}

export class ClockSkewHandover {
  readonly #options: ClockSkewHandoverOptions;
  #notBefore: Milliseconds = Number.NEGATIVE_INFINITY;

  constructor(options: ClockSkewHandoverOptions) {
    this.#options = options;
  }

  /** Transfers leadership if this node is a leader with a skewed clock and an eligible successor exists. */
  async check(): Promise<void> {
    const { engine, clock, onHandOver } = this.#options;
    const successor = this.#shouldHandOver() ? this.#successor() : undefined;
    if (successor === undefined) return;
    onHandOver(successor);
    const change = await engine().transfer(successor, 'its clock is wrong');
    if (change.kind === 'refused') this.#notBefore = clock.monotonic() + PAUSE_MS;
  }

  #shouldHandOver(): boolean {
    const { engine, clocks, clock } = this.#options;
    if (!clocks.isOff || clock.monotonic() < this.#notBefore) return false;
    return engine().status().role === 'leader';
  }

  /**
   * Returns the eligible voter that responded most recently, since a voter that has just died may still appear alive.
   */
  #successor(): string | undefined {
    const { engine, clocks } = this.#options;
    const right = engine()
      .status()
      .voters.filter((id) => clocks.isRight(id));
    const [latest] = right.sort((one, other) => this.#silenceOf(one) - this.#silenceOf(other));
    return latest !== undefined && this.#silenceOf(latest) < ANSWERED_MS ? latest : undefined;
  }

  #silenceOf(id: string): Milliseconds {
    return this.#options.engine().silenceOf(id) ?? Number.MAX_VALUE;
  }
}
