/** A single-node group on a disk that outlives it, so that tests can restart the group. */
import { onTestFinished } from 'vitest';
import { type Command, decodeEntry } from '../../../src/log/format/command.ts';
import type { Log } from '../../../src/log/log.ts';
import { openStore } from '../../../src/log/leveldb/open-store.ts';
import type { StoreFactory } from '../../../src/log/store/store.ts';
import { StateMachine } from '../../../src/projections/state-machine/state-machine.ts';
import type { Projection } from '../../../src/projections/state-machine/projection.ts';
import { MAIN_PROJECTIONS } from '../../../src/projections/registry.ts';
import type { ProposalResponse } from '../../../src/protocols/group/proposal-response.ts';
import { Group, type GroupOptions } from '../../../src/protocols/group/group.ts';
import { SoloEngine } from '../../../src/protocols/solo/solo-engine.ts';
import { yieldTurn } from '../../../src/base/real-clock.ts';
import { until } from '../condition.ts';
import { framesOf, MAIN, openedLog, temporaryDirectory } from '../log/fixtures.ts';
import { type Contents, memoryStore } from '../log/memory-store.ts';
import { Gate, GatedStore } from './gated-store.ts';
import { tally, TALLIES } from '../projections/tally.ts';
import { VirtualClock } from '../virtual-clock.ts';

export const PROJECTIONS: readonly Projection[] = [...MAIN_PROJECTIONS, tally];

export interface Disk {
  readonly directory: string;
  readonly contents: Contents;
  readonly store: StoreFactory;
}

export async function memoryDisk(): Promise<Disk> {
  const contents: Contents = new Map();
  return { directory: await temporaryDirectory(), contents, store: memoryStore(contents) };
}

/** Returns a disk with a real LevelDB, for tests that depend on it, such as those of size estimates. */
export async function levelDisk(): Promise<Disk> {
  return {
    directory: await temporaryDirectory(),
    contents: new Map(),
    store: openStore,
  };
}

export interface Hosted {
  readonly disk: Disk;
  readonly clock: VirtualClock;
  readonly gate: Gate;
  readonly log: Log;
  readonly group: Group;
  readonly faults: readonly Error[];
  readonly loopErrors: readonly unknown[];
  /** Stops the group and closes its log. The disk can then be opened again. */
  end(): Promise<void>;
}

type Changes = Partial<GroupOptions> & { readonly clock?: VirtualClock };

/** Opens the group `main` on a disk, and closes it when the test finishes. */
export async function hosted(disk: Disk, changes: Changes = {}): Promise<Hosted> {
  const { clock = new VirtualClock(), ...options } = changes;
  const gate = new Gate();
  const store: StoreFactory = async (directory) =>
    new GatedStore(await disk.store(directory), gate);
  const log = await openedLog(disk.directory, { store });
  const faults: Error[] = [];
  const loopErrors: unknown[] = [];
  const group = await Group.open({
    id: MAIN,
    log,
    clock,
    projections: PROJECTIONS,
    startEngine: (start) => SoloEngine.start({ log, nodeId: 'node-1', clock, ...start }),
    snapshotInterval: 60_000,
    retention: { kind: 'all' },
    historyBytes: 0,
    yieldTurn,
    onFault: (fault) => faults.push(fault),
    onLoopError: (_loop, error) => loopErrors.push(error),
    ...options,
  });
  const end = async (): Promise<void> => {
    gate.release();
    await group.stop();
    await log.close();
  };
  onTestFinished(end);
  return { disk, clock, gate, log, group, faults, loopErrors, end };
}

export function add(name: string, extras: Partial<Command> & { by?: number } = {}): Command {
  const { by = 1, ...rest } = extras;
  return { type: 'add', data: { name, by }, ...rest };
}

export function sumOf({ machine }: Group, name: string): number | undefined {
  return machine.tables.of(TALLIES).get(name)?.sum;
}

/** Adds 1 to each of `count` tallies, with concurrent proposals. */
export async function addMany(group: Group, count: number, timeout = 0): Promise<void> {
  const names = Array.from({ length: count }, (_, place) => `name ${place}`);
  await Promise.all(names.map((name) => asked(group, add(name), timeout)));
}

/** Replays the group's log up to `index` into a new state machine. */
export async function replayedTo({ log }: Hosted, index: number): Promise<StateMachine> {
  const machine = new StateMachine({ projections: PROJECTIONS });
  for (const frame of await framesOf(log, MAIN, 1, { to: index }))
    machine.apply(decodeEntry(frame));
  return machine;
}

/** Parses and proposes a command as the API does. `timeout` limits the wait for a leader. */
export function asked(group: Group, command: Command, timeout = 0): Promise<ProposalResponse> {
  const rule = group.machine.command(command.type);
  const data = rule === undefined ? command.data : rule.schema.parse(command.data);
  return group.propose({ ...command, data }, 'data', timeout);
}

/** Advances the clock in steps until `look` returns true. Real I/O can complete between the steps. */
export async function untilIn(
  clock: VirtualClock,
  step: number,
  { what, look }: { readonly what: string; readonly look: () => boolean },
): Promise<void> {
  await until(what, async () => {
    if (look()) return true;
    await clock.advance(step);
    return look();
  });
}
