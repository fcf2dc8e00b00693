/** Disks that outlive the engines started on them, for the suite of all engines. */
import { cp } from 'node:fs/promises';
import { decodeEntry, type Entry } from '../../src/log/format/command.ts';
import type { Log } from '../../src/log/log.ts';
import { openStore } from '../../src/log/leveldb/open-store.ts';
import { storeDirectory } from '../../src/log/recovery/open.ts';
import type { StoreFactory } from '../../src/log/store/store.ts';
import type { Engine, EngineSink } from '../../src/protocols/engine.ts';
import { openedLog, temporaryDirectory } from '../support/log/fixtures.ts';
import { type Contents, memoryStore } from '../support/log/memory-store.ts';
import { type EngineWorld, type Life, releasedAtTheEnd, type Start } from './engine-contract.ts';
import { Gate, GatedStore } from '../support/protocols/gated-store.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

interface Disk {
  readonly directory: string;
  readonly store: StoreFactory;
  /** Another disk with what this one holds now. */
  copy(): Promise<Disk>;
}

export async function memoryDisk(contents: Contents = new Map()): Promise<Disk> {
  const directory = await temporaryDirectory();
  return {
    directory,
    store: memoryStore(contents),
    copy: () => memoryDisk(new Map(contents)),
  };
}

export async function levelDisk(directory?: string): Promise<Disk> {
  const here = directory ?? (await temporaryDirectory());
  return {
    directory: here,
    store: openStore,
    copy: async () => {
      const there = await temporaryDirectory();
      await cp(storeDirectory(here), storeDirectory(there), { recursive: true });
      return levelDisk(there);
    },
  };
}

/** What an engine is started with. */
export interface Around {
  readonly log: Log;
  readonly clock: VirtualClock;
  readonly sink: EngineSink;
  readonly applied: number;
  readonly appliedAt: number;
}

/** Resolves when the engine leads, and has committed what begins its term. */
export type StartEngine = (around: Around) => Promise<Engine>;

export function worldOn(disk: Disk, startEngine: StartEngine): EngineWorld {
  const clock = new VirtualClock();
  const gate = new Gate();
  const started = async (start: Start): Promise<Life> => {
    const store: StoreFactory = async (directory) =>
      new GatedStore(await disk.store(directory), gate);
    const log = await openedLog(disk.directory, { store });
    releasedAtTheEnd(gate);
    if (start.held === true) gate.hold();
    const delivered: Entry[] = [];
    const sink: EngineSink = {
      install: () => Promise.resolve(0),
      leaderChanged: () => undefined,
      committed: (frames) => void delivered.push(...frames.map(decodeEntry)),
    };
    const { applied = 0, appliedAt = 0 } = start;
    const engine = await startEngine({ log, clock, sink, applied, appliedAt });
    const end = async (): Promise<void> => {
      await engine.stop();
      await log.close();
    };
    return { engine, delivered, end };
  };
  return {
    clock,
    gate,
    start: (start = {}) => started(start),
    crashed: async () => worldOn(await disk.copy(), startEngine),
  };
}
