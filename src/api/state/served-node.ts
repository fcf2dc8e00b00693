/**
 * What the API needs to know of the node it serves, and nothing more.
 */
import type { SwimConfig } from '../../config/membership.ts';
import type { Log } from '../../log/log.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { BatchReport } from '../../log/write/usage.ts';
import type { GroupRow } from '../../projections/groups/group-table.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { HostingStatus } from '../../protocols/hosting/groups.ts';
import type { Fleet } from '../../protocols/fleet/fleet.ts';
import type { Intake } from '../../protocols/membership/leader-intake.ts';
import type { Gossip } from '../../protocols/swim/gossip.ts';
import type { Invitation } from '../../protocols/swim/invitation.ts';
import type { LoopStatus } from '../../base/loop.ts';
import type { ClockReport, ElectionReport, Removal } from '../../protocols/engine.ts';
import type { LinkStatus } from '../../protocols/transport/network.ts';
import type { Upgrade } from '../../protocols/upgrade/upgrade.ts';
import type { VoterConfig } from '../../protocols/membership/voter-list.ts';
import type { Websocket } from '../../protocols/transport/websocket-stream.ts';

/** One place where background loops live. If it throws, `/status` says so and shows the others. */
export interface LoopSource {
  readonly name: string;
  loops(): readonly LoopStatus[];
}

/** The way of a cluster to the next rules version. */
export type Upgrading = Pick<Upgrade, 'status' | 'finish'>;

/** The way of a node to others. */
export interface Peering {
  /** Where it listens for them. */
  readonly port: number;
  links(): readonly LinkStatus[];
  /** Where this node was taken out of the members of `main`, and somebody has said so. */
  readonly removal: Removal | undefined;
  readonly clock: ClockReport;
  /** For which this node, or its leader, asked last. */
  readonly lastElection: ElectionReport | null;
  /** The voters of the settings beside those of the log; undefined where either names none. */
  readonly voterConfig: VoterConfig | undefined;
  readonly upgrade: Upgrading;
  /** Asks the leader of `main` whether it takes commands. Undefined: no leader answers. */
  leaderIntake(): Promise<Intake | undefined>;
  /** Takes in a node that comes by a websocket; undefined: none may. */
  readonly accept: ((websocket: Websocket, remoteAddress: string) => void) | undefined;
}

/** The many groups of a node, in memory or not. */
export interface Hosting {
  rows(): readonly GroupRow[];
  status(): HostingStatus;
}

/** The part of a node in gossip. */
export interface ServedSwim {
  readonly config: SwimConfig;
  /** These three are undefined while the node does not gossip. */
  readonly gossip: Gossip | undefined;
  readonly port: number | undefined;
  readonly invitation: Invitation | undefined;
  /** Why gossip could not start. */
  readonly trouble: string | undefined;
}

export interface ServedNode {
  readonly nodeId: string;
  readonly version: string;
  /** When the process started, on the monotonic clock. */
  readonly startedAt: Milliseconds;
  readonly clock: Clock;
  readonly log: Pick<Log, 'usage' | 'recovery' | 'identity' | 'bounds' | 'snapshots'>;
  readonly main: Group;
  /** Every group that is in memory, `main` first. */
  groups(): readonly Group[];
  /** A group in memory. */
  group(id: string): Group | undefined;
  /** A group by its name: one that rests comes into memory, and stays while it is asked for. */
  wake(id: string): Promise<Group | undefined>;
  /** The groups besides `main`; undefined where they are not hosted. */
  readonly hosting: Hosting | undefined;
  readonly loops: readonly LoopSource[];
  /** Where nodes report. */
  readonly fleet: Pick<Fleet, 'report' | 'intervalMs' | 'loadOf'>;
  readonly swim: ServedSwim;
  /** Undefined: no other node reaches this one. */
  readonly peering: Peering | undefined;
  /**
   * What other parts add to `/status`, by name. May be slow, may fail: each is waited for within a limit,
   * and a failure shows in its place.
   */
  readonly sections: Readonly<Record<string, () => unknown>>;
  /** From the moment on when the node is told to stop. */
  readonly isStopping: boolean;
  /** Calls `listener` for every batch that reached the disk. @returns the way to stop listening */
  onBatch(listener: (batch: BatchReport) => void): () => void;
}
