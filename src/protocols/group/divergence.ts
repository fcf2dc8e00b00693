/**
 * Detects whether this node differs from the others. It compares outcomes every second (`digest-check.ts`) and tables at each
 * agreed root (`root-check.ts`), and rebuilds the state if this node is wrong (`rebuild.ts`).
 */
import type { Log } from '../../log/log.ts';
import type { GroupId } from '../../log/format/group.ts';
import type { Clock } from '../../base/time.ts';
import type { Machine } from '../../projections/machine/machine.ts';
import type { FinishedPage } from '../../projections/machine/outcome-chain.ts';
import type { Engine } from '../engine.ts';
import { Comparing } from './digest-check.ts';
import type { History } from './history.ts';
import { Rebuilding } from './rebuild.ts';
import { RootChecking } from './root-check.ts';
import type { Snapshots } from './snapshots.ts';

export interface AgreementOptions {
  readonly log: Log;
  readonly id: GroupId;
  readonly clock: Clock;
  readonly machine: Machine;
  /** Creates an empty state machine. */
  readonly fresh: () => Machine;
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

export interface Agreement {
  readonly comparing: Comparing;
  readonly rootChecking: RootChecking;
}

export function agreementOf(options: AgreementOptions): Agreement {
  const { log, id, machine, history, snapshots, onDivergence, onLoopError } = options;
  const { restoring } = snapshots;
  const rebuilding = new Rebuilding({ ...options, group: id, restoring });
  const comparing = new Comparing({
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
  const rootChecking = new RootChecking({ ...options, rebuilding, restoring, comparing, onError });
  return { comparing, rootChecking };
}
