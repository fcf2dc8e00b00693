/**
 * A simulated etcd with its connections and faults. Calls may be reordered. A failed call may have been applied, or may
 * be applied long after its caller has given up.
 */
import { MemoryEtcd, unavailable, type Way } from '../../memory-etcd.ts';
import type { EtcdStore } from '../../../../src/protocols/etcd/etcd-store.ts';
import type { PlanInCommon } from '../plan-in-common.ts';
import type { Chance } from '../raft-core/chance.ts';
import type { Story } from '../story.ts';
import type { EventLoop } from './event-loop.ts';
import type { Life } from './life.ts';

export const ETCD_FAULTS = [
  'lost_answers',
  'late_requests',
  'cut_from_etcd',
  'etcd_down',
  'watches_end',
  'silent_watches',
  'nearly_full',
  'no_space',
] as const;
export type EtcdFault = (typeof ETCD_FAULTS)[number];

export const ETCD_SETTINGS = { prefix: '/quorate/', leaseMs: 3_000, quotaBytes: 1_000_000_000 };
const DEADLINE_MS = 1_000;
/** The share of calls that `lost_answers` and `late_requests` affect. */
const SPOILED = 0.25;

/** The parts of the cluster that the simulated etcd uses. */
interface EtcdContext {
  readonly loop: EventLoop;
  readonly story: Story;
  readonly plan: PlanInCommon;
  readonly chance: Chance;
  note(text: () => string): void;
}

export class SimulatedEtcd {
  readonly server: MemoryEtcd;
  readonly #cluster: EtcdContext;
  readonly #chance: Chance;
  /** The faults in force, each with the node that it hits. */
  readonly #faults = new Set<{ readonly fault: EtcdFault; readonly node: string }>();

  constructor(cluster: EtcdContext, faults: readonly EtcdFault[]) {
    const { loop, plan } = cluster;
    this.#cluster = cluster;
    this.#chance = cluster.chance.named('etcd');
    this.server = new MemoryEtcd({ monotonic: () => loop.now });
    this.server.quotaBytes = ETCD_SETTINGS.quotaBytes;
    for (const fault of faults) {
      const chance = this.#chance.named(fault);
      const lasts = chance.pick([150, 600, 2_000, 5_000]);
      const node = `n${1 + chance.below(plan.voters)}`;
      const at = chance.whole(600, Math.max(600, plan.milliseconds - lasts));
      loop.after(at, () => this.afflict(fault, node, lasts));
    }
  }

  connect(node: string, life: Life): EtcdStore {
    let lastNews = 0;
    const { loop } = this.#cluster;
    const way: Way = {
      call: (run) => this.#call(node, life, run),
      notify: (task) => {
        // A frozen member holds its messages back, and a frozen process reads them later.
        const delay = this.#has('silent_watches', node) ? 4_000 : this.#delay();
        lastNews = Math.max(lastNews + 0.001, loop.now + delay);
        life.later(lastNews - loop.now, task);
      },
    };
    return this.server.connect(way);
  }

  afflict(fault: EtcdFault, node: string, lasts: number): void {
    const { loop, story } = this.#cluster;
    const injection = { fault, node };
    story.figures.count(`fault ${fault}`);
    this.#cluster.note(() => `── ${fault} at ${node} for ${lasts} ms`);
    this.#faults.add(injection);
    const end = this.#begin[fault]?.();
    loop.after(lasts, () => {
      this.#faults.delete(injection);
      end?.();
    });
  }

  /** Starts a fault on the server, and returns a function that ends it. */
  readonly #begin: { readonly [Fault in EtcdFault]?: () => () => void } = {
    etcd_down: () => {
      this.server.endWatches();
      return () => this.server.renewLeases();
    },
    // A watch that has fallen behind a compaction ends.
    watches_end: () => {
      this.server.compact();
      this.server.endWatches();
      return () => this.server.endWatches();
    },
    nearly_full: () => this.#fill(0.8),
    no_space: () => this.#fill(1),
  };

  #fill(share: number): () => void {
    this.server.foreignBytes = share * ETCD_SETTINGS.quotaBytes;
    return () => {
      this.server.foreignBytes = 0;
      this.server.compact();
      this.server.disarm();
    };
  }

  #has(wanted: EtcdFault, at?: string): boolean {
    return [...this.#faults].some(({ fault, node }) => fault === wanted && node === (at ?? node));
  }

  #spoils(fault: EtcdFault): boolean {
    const isSpoiled = this.#has(fault) && this.#chance.happens(SPOILED);
    if (isSpoiled) this.#cluster.story.figures.count(`call with ${fault}`);
    return isSpoiled;
  }

  #delay(): number {
    return this.#chance.between(0.2, 3);
  }

  #call<Result>(node: string, life: Life, run: () => Result): Promise<Result> {
    return new Promise((resolve, reject) => {
      const giveUp = (): void =>
        life.later(this.#chance.pick([5, DEADLINE_MS]), () =>
          reject(unavailable('does not answer')),
        );
      const answer = (): void => life.later(this.#delay(), settlement(run, resolve, reject));
      const [delay, arrive] = this.#fate(node, { giveUp, answer, run });
      this.#cluster.loop.after(delay, arrive);
    });
  }

  /** Returns when a call arrives, and what happens then. */
  #fate(node: string, { giveUp, answer, run }: Call): readonly [number, () => void] {
    const unheard = (): void => void settlement(run, ignore, ignore);
    if (this.#isCut(node)) return [0, giveUp];
    if (this.#spoils('late_requests')) {
      giveUp();
      return [this.#chance.pick([20, 500, 7_000]), unheard];
    }
    if (!this.#spoils('lost_answers')) return [this.#delay(), answer];
    giveUp();
    return [this.#delay(), unheard];
  }

  #isCut(node: string): boolean {
    return this.#has('etcd_down') || this.#has('cut_from_etcd', node);
  }
}

interface Call {
  readonly giveUp: () => void;
  readonly answer: () => void;
  readonly run: () => unknown;
}

function ignore(): void {
  // The caller has already given up.
}

/** Runs a call on the server now. Returns a function that delivers the result. */
function settlement<Result>(
  run: () => Result,
  resolve: (result: Result) => void,
  reject: (error: unknown) => void,
): () => void {
  try {
    const result = run();
    return () => resolve(result);
  } catch (error) {
    return () => reject(error);
  }
}
