/** Raft with a single voter promises what every engine promises: the suite of all engines runs on it. */
import type { Engine } from '../../../src/protocols/engine.ts';
import { Exchange } from '../../../src/protocols/raft/exchange.ts';
import { RaftEngine } from '../../../src/protocols/raft/raft-engine.ts';
import { yieldTurn } from '../../../src/base/real-clock.ts';
import { until } from '../../support/condition.ts';
import { MAIN } from '../../support/log/fixtures.ts';
import { engineContract } from '../engine-contract.ts';
import { type Around, levelDisk, memoryDisk, worldOn } from '../engine-disk.ts';
import { LocalNetworks } from '../../support/protocols/local-network.ts';

const NODE = 'node-1';
const MIB = 1024 * 1024;

/** Founds its group where the disk is empty, and lets time go by until it leads. */
async function raft({ log, clock, sink, ...around }: Around): Promise<Engine> {
  const faults: Error[] = [];
  const exchange = new Exchange({ nodeId: NODE, clock, yieldTurn, onNoise: () => undefined });
  const { storeId } = log.identity;
  exchange.use(new LocalNetworks().join({ nodeId: NODE, storeId, clusterId: undefined }, exchange));
  let applied = 0;
  const engine = await RaftEngine.start({
    ...around,
    log,
    clock,
    group: MAIN,
    nodeId: NODE,
    random: () => 0.5,
    timing: {
      heartbeat: 50,
      election: { least: 150, most: 300 },
      disk_timeout: 3_000,
      quorum_timeout: 600,
      news: 10,
      stall: 300,
      quiesce_after: Number.POSITIVE_INFINITY,
      absence: Number.POSITIVE_INFINITY,
      ease_after: Number.POSITIVE_INFINITY,
    },
    bounds: {
      in_flight_messages: 64,
      in_flight_bytes: 2 * MIB,
      eager_messages: 2,
      message_bytes: MIB / 8,
      message_entries: 1_000,
      // Less than as many small entries as the queue in front of a disk holds.
      uncommitted_bytes: 256 * 1024,
      cache_bytes: MIB,
      reads: 10_000,
      promotion_lag: 256,
    },
    exchange,
    sink: {
      ...sink,
      committed: (frames) => {
        applied += frames.length;
        sink.committed(frames);
      },
    },
    takeSnapshot: () => Promise.reject(new Error('nobody needs one')),
    yieldTurn,
    digestAt: () => Promise.resolve(''),
    digestBefore: () => Promise.resolve(undefined),
    keepsHistory: true,
    onTrace: () => undefined,
    onError: (error) => faults.push(error as Error),
    onFault: (fault) => faults.push(fault),
  });
  const isEmpty = engine.members().voters.length === 0;
  const self = { id: NODE, store: storeId, addresses: [] };
  if (isEmpty) await engine.found({ voters: [self], outgoing: [], learners: [] });
  const before = applied;
  await until('it leads, or cannot', async () => {
    await clock.advance(10);
    return (engine.isLeader && applied > before) || faults.length > 0;
  });
  if (faults.length > 0) throw new AggregateError(faults, 'the engine does not start');
  return engine;
}

engineContract('Raft with one voter, on a store in memory', async () =>
  worldOn(await memoryDisk(), raft),
);
engineContract('Raft with one voter, on LevelDB', async () => worldOn(await levelDisk(), raft));
