/** Groups whose disks take longer for each flush than an election timeout: real logs and engines, time that the test moves. */
import { expect, onTestFinished, test } from 'vitest';
import type { Members } from '../../../src/log/format/members.ts';
import { yieldTurn } from '../../../src/base/real-clock.ts';
import { BOUNDS, timingOf } from '../../../src/protocols/raft/timing.ts';
import { Exchange } from '../../../src/protocols/raft/exchange.ts';
import { RaftEngine } from '../../../src/protocols/raft/raft-engine.ts';
import { MAIN, openedLog, temporaryDirectory } from '../../support/log/fixtures.ts';
import { memoryStore } from '../../support/log/memory-store.ts';
import { Gate, GatedStore } from '../../support/protocols/gated-store.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { LocalNetworks } from '../../support/protocols/local-network.ts';

/** Each write takes so long, one after another. */
class SlowGate extends Gate {
  flushMs = 0;
  readonly #clock: VirtualClock;
  #last: Promise<void> = Promise.resolve();

  constructor(clock: VirtualClock) {
    super();
    this.#clock = clock;
  }

  override passed(): Promise<void> {
    if (this.flushMs === 0) return this.#last;
    this.#last = this.#last.then(
      () => new Promise((resolve) => void this.#clock.after(this.flushMs, resolve)),
    );
    return this.#last;
  }
}

class Group {
  readonly clock = new VirtualClock();
  readonly gates: SlowGate[] = [];
  readonly engines: RaftEngine[] = [];

  static async of(count: number): Promise<Group> {
    const group = new Group();
    const networks = new LocalNetworks();
    const ids = Array.from({ length: count }, (_, place) => `n${place + 1}`);
    const stores = new Map<string, string>();
    for (const id of ids) stores.set(id, await group.#start(id, networks));
    const voters = ids.map((id) => ({ id, store: stores.get(id)!, addresses: [] }));
    const members: Members = { voters, outgoing: [], learners: [] };
    const founded = group.engines.map((engine) => engine.found(members));
    await group.#meanwhile(Promise.all(founded));
    return group;
  }

  async #start(nodeId: string, networks: LocalNetworks): Promise<string> {
    const { clock } = this;
    const gate = new SlowGate(clock);
    const contents = new Map();
    const opening = openedLog(await temporaryDirectory(), {
      store: async (directory) => new GatedStore(await memoryStore(contents)(directory), gate),
    });
    const log = await this.#meanwhile(opening);
    const exchange = new Exchange({ nodeId, clock, yieldTurn, onNoise: () => undefined });
    const { storeId } = log.identity;
    exchange.use(networks.join({ nodeId, storeId, clusterId: undefined }, exchange));
    const place = this.engines.length;
    const engine = await RaftEngine.start({
      log,
      clock,
      group: MAIN,
      nodeId,
      // Drawn apart, and the same in every run.
      random: () => (place * 0.37 + 0.1) % 1,
      applied: 0,
      appliedAt: 0,
      timing: timingOf({ tickMs: 10, heartbeatMs: 80, electionMs: 250 }),
      bounds: BOUNDS,
      exchange,
      sink: {
        install: () => Promise.resolve(0),
        leaderChanged: () => undefined,
        committed: () => undefined,
      },
      takeSnapshot: () => Promise.reject(new Error('nobody needs one')),
      yieldTurn,
      digestAt: () => Promise.resolve(''),
      digestBefore: () => Promise.resolve(undefined),
      keepsHistory: true,
      onTrace: () => undefined,
      onError: () => undefined,
      onFault: (fault) => {
        throw fault;
      },
    });
    this.gates.push(gate);
    this.engines.push(engine);
    onTestFinished(async () => {
      gate.flushMs = 0;
      await this.#meanwhile(engine.stop());
    });
    return storeId;
  }

  /** Time goes on until it is done. */
  async #meanwhile<Value>(work: Promise<Value>): Promise<Value> {
    const open = new Set([work]);
    const close = (): unknown => open.delete(work);
    void work.then(close, close);
    while (open.size > 0) await this.clock.advance(10);
    return work;
  }

  get leader(): RaftEngine | undefined {
    return this.engines.find(({ isLeader }) => isLeader);
  }
}

test.each([
  [1, 600],
  [1, 2_000],
  [3, 300],
  [3, 2_000],
])(
  '%i voters whose disks flush in %i ms have a leader within 15 s, and keep it',
  async (count, flush) => {
    const group = await Group.of(count);
    for (const gate of group.gates) gate.flushMs = flush;
    const until = group.clock.monotonic() + 15_000;
    while (group.leader === undefined && group.clock.monotonic() < until)
      await group.clock.advance(100);
    const { leader } = group;
    expect(leader).toBeDefined();
    const { term } = leader!.status();
    await group.clock.advance(10_000);
    expect(group.leader).toBe(leader);
    expect(leader!.status().term).toBe(term);
  },
);
