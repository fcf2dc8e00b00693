/**
 * Tracks which voters are fit to lead in the mode `bully`, and for how long. A voter is fit if it runs in that mode,
 * has no impediment, and reaches a majority. Without the last condition, a voter that reaches only the leader would be
 * handed an election that it cannot win.
 *
 *   request   ["fitness", "fitness", 0]    shaped like a group request, so older releases respond without logging an error
 *   response  ["fitness", impediment or "", milliseconds for which it has been fit, milliseconds since its start]
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { NodeRpc } from '../transport/router.ts';

const FITNESS_TOPIC = 'fitness';
const REQUEST = [FITNESS_TOPIC, 0] as const;
const IMPEDIMENT_CHARACTERS_MAX = 200;
const OTHER_MODE = 'it is not in the mode bully';

export interface VoterFitnessOptions {
  readonly nodeId: string;
  readonly mode: string;
  readonly clock: Pick<Clock, 'monotonic'>;
  readonly exchange: NodeRpc;
}

/** The last response of a voter. Times are on the local monotonic clock. */
interface Fitness {
  readonly impediment: string;
  /** The start of the time in which the voter was fit and responded to every request. */
  readonly since: Milliseconds;
  readonly startedAt: Milliseconds;
}

export class VoterFitness {
  readonly #options: VoterFitnessOptions;
  readonly #startedAt: Milliseconds;
  /** The other voters that responded to the last request. */
  #voters: ReadonlyMap<string, Fitness> = new Map();
  #impediment: string;
  /** The time since which this node has been fit, or undefined if it is not. */
  #fitSince: Milliseconds | undefined;

  constructor(options: VoterFitnessOptions) {
    this.#options = options;
    this.#startedAt = this.#now;
    this.#impediment = options.mode === 'bully' ? '' : OTHER_MODE;
    options.exchange.handle(FITNESS_TOPIC, () => Promise.resolve(this.#respond()));
  }

  /**
   * Queries the other voters, and updates this node's own fitness.
   * @param impediment the reason why this node should not lead, or an empty string
   */
  async poll(voters: readonly string[], impediment: string): Promise<void> {
    this.#impediment = impediment;
    const others = voters.filter((id) => id !== this.#options.nodeId);
    const responses = await Promise.all(others.map((id) => this.#request(id)));
    this.#voters = new Map(responses.flat());
    const isFit = impediment === '' && 2 * (this.#voters.size + 1) > voters.length;
    this.#fitSince = isFit ? (this.#fitSince ?? this.#now) : undefined;
  }

  restartLease(): void {
    this.#fitSince = undefined;
  }

  /** Reports whether a voter, or this node, is known to have an impediment. */
  yields(id: string): boolean {
    if (id === this.#options.nodeId) return this.#impediment !== '';
    return (this.#voters.get(id)?.impediment ?? '') !== '';
  }

  /** Returns the reason why another voter is not preferred, or undefined if it has been fit for the lease. */
  obstacleTo(id: string, lease: Milliseconds): string | undefined {
    const fitness = this.#voters.get(id);
    if (fitness === undefined) return 'it does not answer';
    if (fitness.impediment !== '') return fitness.impediment;
    const seconds = Math.ceil((fitness.since + lease - this.#now) / 1000);
    return seconds > 0 ? `it must stay in reach of a majority for ${seconds} s more` : undefined;
  }

  /** Returns the time since a voter started, or infinity if that is unknown. */
  uptimeOf(id: string): Milliseconds {
    return this.#now - (this.#voters.get(id)?.startedAt ?? Number.NEGATIVE_INFINITY);
  }

  get #now(): Milliseconds {
    return this.#options.clock.monotonic();
  }

  #respond(): readonly unknown[] {
    const now = this.#now;
    const times = [now - (this.#fitSince ?? now), now - this.#startedAt];
    return [FITNESS_TOPIC, this.#impediment, ...times.map(Math.floor)];
  }

  /** Returns the voter's entry for the map, or no entry if it does not respond. */
  async #request(nodeId: string): Promise<readonly (readonly [string, Fitness])[]> {
    try {
      const response = await this.#options.exchange.askNode({ nodeId }, FITNESS_TOPIC, REQUEST);
      const now = this.#now;
      if (response.text() !== FITNESS_TOPIC)
        return [[nodeId, { impediment: OTHER_MODE, since: now, startedAt: -Infinity }]];
      const impediment = response.text().slice(0, IMPEDIMENT_CHARACTERS_MAX);
      const since = Math.max(now - response.uint(), this.#sinceOf(nodeId));
      return [[nodeId, { impediment, since, startedAt: now - response.uint() }]];
    } catch {
      // The voter is unreachable, so its lease starts again with its next response.
      return [];
    }
  }

  #sinceOf(id: string): Milliseconds {
    return this.#voters.get(id)?.since ?? this.#now;
  }
}
