/**
 * The interface between the runtime of a cluster node and a consensus engine. `choose.ts` selects the implementation,
 * and no other code depends on the choice.
 */
import type { Logger } from 'pino';
import type { Peering } from '../../api/state/served-node.ts';
import type { Loop } from '../../base/loop.ts';
import type { ClusterConfig } from '../../config/cluster.ts';
import type { Config } from '../../config/config.ts';
import type { Members } from '../../log/format/members.ts';
import type { Log } from '../../log/log.ts';
import type { MemberEngine, StartEngine } from '../../protocols/engine.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { Check } from '../../protocols/membership/checks.ts';
import type { PeerClocks } from '../../protocols/membership/peer-clocks.ts';
import type { GroupEngine } from '../../protocols/replica/founded-engine.ts';
import type { Router } from '../../protocols/transport/router.ts';

export type EngineStart = Parameters<StartEngine>[0];

export interface EngineParts {
  readonly config: Config;
  readonly cluster: ClusterConfig;
  readonly logger: Logger;
  readonly log: Log;
  readonly onFault: (fault: Error) => void;
}

/** The services of the runtime that the engines use. */
export interface EngineHost {
  /** The clock that timestamps entries. */
  readonly clocks: PeerClocks;
  /** Returns `main`, or undefined while it is opening. */
  readonly main: () => Group | undefined;
  /** Must be called when the members of `main` have changed. */
  readonly onMembers: (members: Members) => void;
  /** Must be called when this node has become the leader of `main`. */
  readonly onLeading: () => void;
}

/** Starts the engines of a node's groups, and runs what they share. */
export interface Engines {
  startMain(start: EngineStart): Promise<MemberEngine>;
  startGroup(start: EngineStart): Promise<GroupEngine>;
  readonly preference: Peering['preference'];
  readonly checks: readonly Check[];
  readonly loops: readonly Pick<Loop, 'status'>[];
  /** Additional sections of `/status`, by name. */
  readonly sections: Readonly<Record<string, () => unknown>>;
  readonly backend: Peering['backend'];
  /** Starts the background work. `main` is open. */
  start(): void;
  /** Releases what the engines share. Their groups have stopped. */
  stop(): Promise<void>;
}

/** The router comes first, because the network needs it before the host exists. */
export interface EngineAssembly {
  readonly router: Router;
  assemble(host: EngineHost): Engines;
}
