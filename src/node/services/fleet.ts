/** The fleet service of a node. It receives the heartbeats of other machines and sends this node's own. */
import { isDeepStrictEqual } from 'node:util';
import type { ServedNode } from '../../api/state/served-node.ts';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import { type NodeRow, NODES, NODES_SINCE } from '../../projections/nodes/node-table.ts';
import { Loop, type LoopStatus } from '../../base/loop.ts';
import { Fleet } from '../../protocols/fleet/fleet.ts';
import { type Registration, mergeRegistration } from '../../protocols/fleet/registration.ts';
import { forOlderNodes, type Report } from '../../protocols/fleet/report.ts';
import { Reporter } from '../../protocols/fleet/reporter.ts';
import { GossipService, type GossipServiceOptions } from './gossip.ts';
import { HostMonitor } from './host-load.ts';
import { realClock } from '../../base/real-clock.ts';
import { VERSION } from '../../base/version.ts';

/** The first rules version under which every leader accepts all fields of a report. */
const FULL_REPORTS_SINCE = 3;

export interface FleetServiceOptions extends GossipServiceOptions {
  /** Returns this node's URL once it is listening. */
  readonly url: () => string;
}

export class FleetService {
  readonly #fleet: Fleet;
  readonly #swim: GossipService;
  readonly #options: FleetServiceOptions;
  readonly #machine: HostMonitor;
  readonly #reporting: Loop;

  constructor(options: FleetServiceOptions) {
    this.#options = options;
    const { config, main, exchange, logger } = options;
    const { heartbeatMs: interval, peerTimeoutMs: peerTimeout, loadMax } = config.membership;
    const onError = (err: unknown): void => logger.warn({ err }, 'membership_failed');
    this.#swim = new GossipService(options);
    this.#fleet = new Fleet({
      gossip: this.#swim.view,
      nodeId: config.nodeId,
      clock: realClock,
      group: main,
      exchange,
      interval,
      peerTimeout,
      loadMax,
      onError,
    });
    this.#machine = new HostMonitor(config.dataDir);
    const reporter = this.#reporter();
    this.#reporting = new Loop({
      name: 'heartbeat',
      clock: realClock,
      interval,
      run: async () => {
        // Nodes cannot be registered until the upgrade to `NODES_SINCE` is finished.
        if (rulesInForce(main.machine.tables) >= NODES_SINCE) await reporter.beat();
      },
      onError,
    });
  }

  get served(): Pick<ServedNode, 'fleet' | 'swim'> {
    const fleet = this.#fleet;
    return {
      fleet: {
        intervalMs: fleet.intervalMs,
        loadOf: (node_id) => fleet.loadOf(node_id),
        report: (node_id, report) => fleet.report(node_id, this.#forLeader(report)),
      },
      swim: this.#swim,
    };
  }

  start(): void {
    const { main } = this.#options;
    main.onApplied((applied) => this.#fleet.note(applied));
    this.#fleet.start();
    this.#swim.start();
    this.#reporting.start();
  }

  /** Resolves when no proposal is in flight. Without a quorum, that happens only after the group has stopped. */
  async stop(): Promise<void> {
    await Promise.all([this.#fleet.stop(), this.#reporting.stop(), this.#swim.stop()]);
  }

  loops(): readonly LoopStatus[] {
    return [...this.#fleet.loops(), this.#reporting.status(), ...this.#swim.loops()];
  }

  /** Until an upgrade is finished, the leader may run a release that would refuse a forwarded report as a whole. */
  #forLeader(report: Report): Report {
    const isUpgraded = rulesInForce(this.#options.main.machine.tables) >= FULL_REPORTS_SINCE;
    return isUpgraded ? report : forOlderNodes(report);
  }

  #reporter(): Reporter {
    const { config, main } = this.#options;
    const { nodeId } = config;
    return new Reporter({
      origin: this.#machine.origin,
      // A worker with this node's name may have registered only a part of the CPUs.
      load: () => this.#machine.load(main.machine.tables.of(NODES).get(nodeId)?.cpu_milli),
      register: () => this.#register(),
      report: (report) => this.#fleet.report(nodeId, report),
    });
  }

  /** Registers this node. Writes nothing if the registration is unchanged, as after a plain restart. */
  async #register(): Promise<void> {
    const { config, main } = this.#options;
    const known = main.machine.tables.of(NODES).get(config.nodeId);
    const data = mergeRegistration(this.#registration, known);
    if (known !== undefined && isUnchanged(data, known)) return;
    const answer = await main.propose({ type: 'register_node', data: { ...data } }, 'control');
    if (answer.kind !== 'answered') throw new Error(`this node is not registered: ${answer.kind}`);
  }

  get #registration(): Registration {
    const { config, main, url } = this.#options;
    const isVoter = main.status().voters.includes(config.nodeId);
    return {
      node_id: config.nodeId,
      roles: [isVoter ? 'voter' : 'learner'],
      gpu_model: null,
      gpu_count: 0,
      ...this.#machine.resources,
      datacenter: null,
      addresses: [url()],
      version: VERSION,
      worker: null,
      reports: true,
    };
  }
}

function isUnchanged(registration: Registration, known: NodeRow): boolean {
  return Object.entries(registration).every(([name, value]) =>
    isDeepStrictEqual(value, known[name as keyof NodeRow]),
  );
}
