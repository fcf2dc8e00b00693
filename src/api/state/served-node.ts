/** The interface through which the API accesses its node. */
import type { ConsensusConfig } from '../../config/consensus.ts';
import type { SwimConfig } from '../../config/membership.ts';
import type { Log } from '../../log/log.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { BatchReport } from '../../log/write/usage.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { Checkpoints } from '../../protocols/checkpoints/checkpoints.ts';
import type { Groups } from '../../protocols/hosting/groups.ts';
import type { Fleet } from '../../protocols/fleet/fleet.ts';
import type { Intake } from '../../protocols/membership/leader-intake.ts';
import type { Gossip } from '../../protocols/swim/gossip.ts';
import type { Invitation } from '../../protocols/swim/invitation.ts';
import type { LoopStatus } from '../../base/loop.ts';
import type {
  BackendHealth,
  ClockReport,
  ElectionReport,
  Removal,
} from '../../protocols/engine.ts';
import type { LinkStatus } from '../../protocols/transport/network.ts';
import type { NodeRpc } from '../../protocols/transport/router.ts';
import type { Upgrade } from '../../protocols/upgrade/upgrade.ts';
import type { VoterConfig } from '../../protocols/membership/voter-list.ts';
import type { Activity } from '../../projections/history/activity.ts';
import type { SharedSurvey } from './fleet-survey.ts';
import type { ClusterHealth } from '../../projections/why/cluster-alerts.ts';
import type { Load } from '../../protocols/fleet/report.ts';
import type { PastReader } from '../past/past-reader.ts';
import type { Websocket } from '../../protocols/transport/websocket-stream.ts';

/**
 * A component that runs background loops. If `loops` throws, `/status` reports the error and lists the other sources.
 */
export interface LoopSource {
  readonly name: string;
  loops(): readonly LoopStatus[];
}

/** Reports and finishes the cluster's upgrade to the next rules version. */
export type UpgradeControl = Pick<Upgrade, 'status' | 'finish'>;

/** The effect of the consensus mode on who leads. */
interface LeaderPreferenceStatus {
  /** True while the mode `hybrid` has fallen back to the highest node id. */
  readonly isFallingBack: boolean;
  /** Returns why each voter with a higher id does not lead. */
  passedOver(): Readonly<Record<string, string>>;
}

/** The node's connections to its peers, and the state derived from them. */
export interface Peering {
  /** The port on which the node listens for peers. */
  readonly port: number;
  links(): readonly LinkStatus[];
  /** Set once this node has been notified of its removal from `main`. */
  readonly removal: Removal | undefined;
  readonly clock: ClockReport;
  /** The last election that this node or its leader started. */
  readonly lastElection: ElectionReport | null;
  /** The configured voters compared with the committed voters. Undefined if either list is empty. */
  readonly voterConfig: VoterConfig | undefined;
  readonly upgrade: UpgradeControl;
  readonly preference: LeaderPreferenceStatus;
  /** Queries whether the leader of `main` accepts commands. Resolves to undefined if no leader responds. */
  leaderIntake(): Promise<Intake | undefined>;
  /** The state of etcd, or undefined if the engine does not use it. */
  readonly backend: BackendHealth | undefined;
  /** Accepts a peer connection over a websocket. Undefined if such connections are disabled. */
  readonly accept: ((websocket: Websocket, remoteAddress: string) => void) | undefined;
}

/** The groups that a node hosts, loaded or unloaded. */
export type Hosting = Pick<
  Groups,
  'rows' | 'status' | 'load' | 'appliedIn' | 'lifecycle' | 'advanced'
>;

/** The gossip state of a node. */
export interface ServedSwim {
  readonly config: SwimConfig;
  /** `gossip`, `port` and `invitation` are undefined while gossip is not running. */
  readonly gossip: Gossip | undefined;
  readonly port: number | undefined;
  readonly invitation: Invitation | undefined;
  /** The error that prevented gossip from starting. */
  readonly trouble: string | undefined;
}

export interface ServedNode {
  readonly nodeId: string;
  readonly version: string;
  /** The start time of the process, on the monotonic clock. */
  readonly startedAt: Milliseconds;
  readonly clock: Clock;
  readonly log: Pick<Log, 'usage' | 'recovery' | 'identity' | 'bounds' | 'snapshots'>;
  readonly main: Group;
  /** Returns all loaded groups, with `main` first. */
  groups(): readonly Group[];
  /** Returns a group if it is loaded. */
  group(id: string): Group | undefined;
  /** Returns a group by name and loads it if necessary. The group stays loaded while it is in use. */
  wake(id: string): Promise<Group | undefined>;
  /** The groups other than `main`. Undefined if this node does not host other groups. */
  readonly hosting: Hosting | undefined;
  readonly loops: readonly LoopSource[];
  /** Receives the heartbeats of fleet nodes. */
  readonly fleet: Pick<Fleet, 'report' | 'intervalMs' | 'loadOf'>;
  readonly swim: ServedSwim;
  readonly consensus: ConsensusConfig;
  readonly checkpoints: Pick<Checkpoints, 'treeOf' | 'publicKey'>;
  /** Serves reads with `?at=`. Undefined if they are turned off. */
  readonly past?: PastReader | undefined;
  /** Returns what the node has derived from the log of `main` for charts and the timeline. */
  readonly activity: () => Activity;
  /** Undefined in a view of the past, which surveys anew for each request. */
  readonly survey?: Pick<SharedSurvey, 'get'>;
  /** Undefined in a view of the past, which knows only the tables. */
  readonly peers?: {
    health(): Promise<ClusterHealth>;
    loadsOf(names: readonly string[]): Promise<readonly (Load | null)[]>;
  };
  /** Undefined on a standalone node. */
  readonly peering: Peering | undefined;
  /** Exchanges requests with other nodes. Undefined on a standalone node. */
  readonly rpc?: NodeRpc | undefined;
  /**
   * Additional sections of `/status`, by name. Each runs with a timeout, and a section that fails is replaced by its
   * error.
   */
  readonly sections: Readonly<Record<string, () => unknown>>;
  /** True once shutdown has been requested. */
  readonly isStopping: boolean;
  /** Calls `listener` for every batch written to disk. Returns a function that removes the listener. */
  onBatch(listener: (batch: BatchReport) => void): () => void;
}
