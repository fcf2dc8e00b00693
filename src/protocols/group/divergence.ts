/**
 * Detects whether this node differs from the others. It compares outcomes every second (`digest-check.ts`) and tables at each
 * agreed root (`root-check.ts`), and rebuilds the state if this node is wrong (`rebuild.ts`).
 */
import type { Log } from '../../log/log.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Clock } from '../../base/time.ts';
import type { StateMachine } from '../../projections/state-machine/state-machine.ts';
import type { FinishedPage } from '../../projections/state-machine/outcome-chain.ts';
import type { Engine } from '../engine.ts';
import { DigestCheck } from './digest-check.ts';
import type { History } from './history.ts';
import { Rebuilder } from './rebuild.ts';
import { RootCheck } from './root-check.ts';
import type { Snapshots } from './snapshots.ts';

export interface DivergenceChecksOptions {
  readonly log: Log;
  readonly id: GroupId;
  readonly clock: Clock;
  readonly machine: StateMachine;
  /** Creates an empty state machine. */
  readonly fresh: () => StateMachine;
  readonly history: History;
  readonly snapshots: Snapshots;
  /** Returns the engine. Throws while the group is still opening. */
  readonly engine: () => Engine;
  readonly storePage: (page: FinishedPage) => void;
  readonly yieldTurn: () => Promise<void>;
  /** Called if this node's outcomes differ from the majority's. The node must stop. */
  readonly onDivergence: (fault: Error) => void;
  readonly onLoopError: (loop: string, error: unknown) => void;
}

export interface DivergenceChecks {
  readonly comparing: DigestCheck;
  readonly rootChecking: RootCheck;
}

export function createDivergenceChecks(options: DivergenceChecksOptions): DivergenceChecks {
  const { log, id, machine, history, snapshots, onDivergence, onLoopError } = options;
  const { restoring } = snapshots;
  const rebuilding = new Rebuilder({ ...options, group: id, restoring });
  const comparing = new DigestCheck({
    ...options,
    name: `digests ${id.id}`,
    self: log.identity.nodeId,
    position: () => machine.position.index,
    floor: () => log.floor(id).index,
    digestAt: (index) => history.digestAt(index),
    rebuild: (below) => rebuilding.rebuild(below),
    onFault: onDivergence,
    onError: (error) => onLoopError('digests', error),
  });
  const onError = (error: unknown): void => onLoopError('roots', error);
  const rootChecking = new RootCheck({ ...options, rebuilding, restoring, comparing, onError });
  return { comparing, rootChecking };
}
