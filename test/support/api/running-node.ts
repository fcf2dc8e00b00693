/**
 * An in-process node with a real log, a single-voter engine and the HTTP server. It opens no port: tests call it with
 * `inject` and `injectWS`.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import type { FastifyInstance } from 'fastify';
import type { Access } from '../../../src/api/access/access.ts';
import { PastReader } from '../../../src/api/past/past-reader.ts';
import { ENDPOINTS } from '../../../src/api/server/endpoints.ts';
import { buildServer } from '../../../src/api/server/server.ts';
import { localView, ViewHost } from '../../../src/api/server/view-host.ts';
import type { ServedNode } from '../../../src/api/state/served-node.ts';
import { Log } from '../../../src/log/log.ts';
import type { BatchReport } from '../../../src/log/write/usage.ts';
import { Activity } from '../../../src/projections/history/activity.ts';
import { MAIN_PROJECTIONS } from '../../../src/projections/registry.ts';
import { Group } from '../../../src/protocols/group/group.ts';
import { Fleet } from '../../../src/protocols/fleet/fleet.ts';
import { SoloEngine } from '../../../src/protocols/solo/solo-engine.ts';
import { Checkpoints } from '../../../src/protocols/checkpoints/checkpoints.ts';
import { derivePrivateKey } from '../../../src/log/proofs/note.ts';
import { realClock } from '../../../src/base/real-clock.ts';

export { until } from '../condition.ts';

const NO_GOSSIP: ServedNode['swim'] = {
  config: {
    mode: 'http',
    host: undefined,
    port: undefined,
    addresses: [],
    preferPublic: false,
    relayPeers: [],
    timing: { interval_ms: 400, suspicion_ms: 1500 },
  },
  gossip: undefined,
  port: undefined,
  invitation: undefined,
  trouble: undefined,
};

const MAIN = { id: 'main', incarnation: 0 } as const;
/** The minimum length of a timeout, so that a busy machine does not trigger it. */
const PATIENCE_MS = 120_000;

export interface RunningNode {
  readonly node: ServedNode & { isStopping: boolean };
  readonly group: Group;
  readonly log: Log;
  readonly server: FastifyInstance;
  readonly directory: string;
  /** Stops everything and removes the directory. Idempotent. */
  stop(): Promise<void>;
}

export interface NodeChanges {
  /** Overrides fields of the node that the server receives. */
  readonly served?: Partial<ServedNode>;
  /** If set, `stop` does not throw the errors that the node reported. */
  readonly mayFail?: boolean;
  /** The access rules. Default: every caller may do everything. */
  readonly access?: Access;
  readonly retention?: Parameters<typeof Group.open>[0]['retention'];
}

/** Timers of at least this length are treated as timeouts. */
const TIME_OUT_MS = 5_000;

/** Like `realClock.after`, but extends timeouts to `PATIENCE_MS`. */
function afterLong(delay: number, task: () => void): () => void {
  return realClock.after(delay < TIME_OUT_MS ? delay : Math.max(delay, PATIENCE_MS), task);
}

function startView() {
  return Promise.resolve(localView(new ViewHost(ENDPOINTS)));
}

export async function startNode(changes: NodeChanges = {}): Promise<RunningNode> {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-api-'));
  const clock = realClock;
  const patient = { ...realClock, after: afterLong };
  const listeners = new Set<(batch: BatchReport) => void>();
  const faults: Error[] = [];
  const log = await Log.open({
    directory,
    nodeId: 'n1',
    clusterId: undefined,
    drawId: () => 'cluster-of-the-test',
    clock,
    onPoison: (fault) => faults.push(fault),
    onBatch: (batch) => listeners.forEach((listener) => listener(batch)),
  });
  const group = await Group.open({
    id: MAIN,
    log,
    clock,
    projections: MAIN_PROJECTIONS,
    startEngine: (start) => SoloEngine.start({ log, nodeId: 'n1', clock, ...start }),
    snapshotInterval: 3_600_000,
    retention: changes.retention ?? { kind: 'all' },
    historyBytes: 64 * 1024 * 1024,
    yieldTurn: () => setImmediate(),
    onFault: (fault) => faults.push(fault),
    onLoopError: (_loop, error) => faults.push(error as Error),
  });
  const fleet = new Fleet({
    nodeId: 'n1',
    clock,
    group,
    exchange: undefined,
    interval: 5_000,
    peerTimeout: 15_000,
    loadMax: 80,
    onError: (error) => faults.push(error as Error),
  });
  const checkpoints = new Checkpoints({
    log,
    clock,
    dataDir: directory,
    main: group,
    groups: { inMemory: () => undefined, group: () => Promise.resolve(undefined) },
    rpc: undefined,
    key: () => Promise.resolve(derivePrivateKey('test', Buffer.alloc(32))),
    yieldTurn: () => setImmediate(),
    onError: (error) => faults.push(error as Error),
  });
  const node = {
    nodeId: 'n1',
    version: '0.0.0-test',
    startedAt: clock.monotonic(),
    clock: patient,
    log,
    main: group,
    groups: () => [group],
    group: (id: string) => (id === 'main' ? group : undefined),
    wake: (id: string): Promise<Group | undefined> =>
      Promise.resolve(id === 'main' ? group : undefined),
    hosting: undefined,
    loops: [{ name: 'main', loops: () => group.loops() }],
    fleet,
    checkpoints,
    swim: NO_GOSSIP,
    consensus: { mode: 'raft', isChosen: false, leaseMs: 30_000, fallbackAfterMs: 10_000 } as const,
    past: new PastReader({ clock: patient, startView }),
    activity: () => new Activity(),
    peering: undefined,
    sections: {},
    isStopping: false,
    onBatch: (listener: (batch: BatchReport) => void) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    ...changes.served,
  };
  const server = buildServer(node, changes.access === undefined ? {} : { access: changes.access });
  await server.ready();
  let stopped: Promise<void> | undefined;
  const stop = async (): Promise<void> => {
    node.isStopping = true;
    await node.past?.stop();
    await server.close();
    await checkpoints.stop();
    await group.stop();
    await log.close();
    await rm(directory, { recursive: true, force: true });
    if (faults.length > 0 && changes.mayFail !== true)
      throw new AggregateError(faults, 'the node had faults');
  };
  return { node, group, log, server, directory, stop: () => (stopped ??= stop()) };
}
