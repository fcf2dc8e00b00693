/**
 * A leader whose clock is wrong hands leadership to a voter whose clock is right. It stamps entries by the median of
 * all clocks, but only while it hears the others; and its log lines mislead a person who compares them with those of
 * other nodes. Where no other voter can lead, it stays.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { MemberEngine } from '../engine.ts';
import type { PeerClocks } from './peer-clocks.ts';

/** A voter that answered so recently can take over. */
const ANSWERED_MS: Milliseconds = 1_000;
/** After a transfer that failed. The group accepts nothing while one is under way. */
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

  /** Hands over, if there is reason to and a successor. */
  async look(): Promise<void> {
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

  /** The voter that answered last: one that died a moment ago may still seem to be there. */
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
