/**
 * Opens the groups of a real node (`main` and the host of all other groups), and applies the configured queue limits.
 */
import type { Logger } from 'pino';
import type { Config } from '../config/config.ts';
import type { Log } from '../log/log.ts';
import { GROUP_PROJECTIONS, MAIN_PROJECTIONS } from '../projections/registry.ts';
import { Group, type GroupOptions } from '../protocols/group/group.ts';
import { Groups, HOSTING_TIMES } from '../protocols/hosting/groups.ts';
import { NO_DIRECTORY } from '../protocols/hosting/hosted-group.ts';
import { NodeMemory } from '../protocols/group/node-memory.ts';
import type { ClusterRuntime } from './engines/cluster-runtime.ts';
import type { Emitter } from '../base/emitter.ts';
import { HeapGauge, realHeap, stateShare } from './heap-gauge.ts';
import type { NewHistories } from './new-histories.ts';
import { realClock, yieldTurn } from '../base/real-clock.ts';
import { startSoloEngine } from './engines/solo.ts';
import { isDeepStrictEqual } from 'node:util';
import { queueRow } from '../projections/work-queue/items/queues.ts';

const MAIN = { id: 'main', incarnation: 0 } as const;

export interface MainParts {
  readonly config: Config;
  readonly logger: Logger;
  readonly log: Log;
  readonly faults: Emitter<Error>;
  readonly histories: NewHistories;
}

interface OpenMain extends MainParts {
  readonly cluster: ClusterRuntime | undefined;
}

export async function openMain(parts: OpenMain): Promise<Group> {
  const { histories } = parts;
  const main = await openGroup(parts, {
    id: MAIN,
    projections: MAIN_PROJECTIONS,
    undo: parts.config.undo,
    memory: new NodeMemory(stateShare(), new HeapGauge(realHeap(), realClock).level),
    startEngine: parts.cluster?.startEngine ?? startSoloEngine(parts),
    newHistory: histories.ofMain,
  });
  await histories.follow(main);
  return main;
}

/** Creates the host for all groups except `main`. */
export function hostGroups(parts: OpenMain, main: Group): Groups {
  const { config, logger, log, cluster } = parts;
  return new Groups({
    nodeId: config.nodeId,
    main,
    log,
    clock: realClock,
    times: { ...HOSTING_TIMES, rest: config.groupRestMs },
    exchange: cluster?.groupDirectory ?? NO_DIRECTORY,
    questions: cluster?.groupDirectory,
    sealedRetention: config.sealedGroupRetentionMs,
    yieldTurn,
    open: (id, { kind, members }) =>
      openGroup(parts, {
        id,
        projections: GROUP_PROJECTIONS[kind],
        memory: main.memory,
        startEngine: cluster?.startGroupEngine(members) ?? startSoloEngine(parts),
        newHistory: parts.histories.ofGroup(id),
      }),
    askToReturn: async (id, others) => cluster?.requestRejoin(id, others),
    onError: (group, err) => logger.error({ group, err }, 'group_failed'),
  });
}

type PerGroupOptions = Pick<
  GroupOptions,
  'id' | 'projections' | 'startEngine' | 'undo' | 'memory' | 'newHistory'
>;

function openGroup(
  { config, logger, log, faults }: MainParts,
  own: PerGroupOptions,
): Promise<Group> {
  const { snapshotIntervalMs: snapshotInterval, retention, historyBytes } = config;
  return Group.open({
    ...own,
    log,
    clock: realClock,
    snapshotInterval,
    snapshotsEveryInterval: config.snapshotsEveryInterval,
    retention,
    historyBytes,
    yieldTurn,
    onFault: (fault) => faults.emit(fault),
    onLoopError: (loop, error) => logger.error({ loop, err: error }, 'loop_failed'),
  });
}

/** The queue for items that specify none. The configured limits apply to this queue. */
const DEFAULT_QUEUE = 'default';

/** Writes the configured queue limits to the log, so that every replay uses the same limits. */
export async function putQueueLimits(main: Group, { workQueue: limits }: Config): Promise<void> {
  const { soft, hard, recovery } = queueRow(main.machine.tables, DEFAULT_QUEUE);
  if (limits === undefined || isDeepStrictEqual(limits, { soft, hard, recovery })) return;
  const data = { queue: DEFAULT_QUEUE, ...limits };
  await main.propose({ type: 'set_queue', data, actor: 'configuration' }, 'control');
}
