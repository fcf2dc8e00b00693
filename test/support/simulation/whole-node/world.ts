/** A simulated cluster with the actors that drive it. The plan determines the run, and the first violation ends it. */
import { LogError } from '../../../../src/log/format/log-error.ts';
import type { Operation } from '../../linearizability/history.ts';
import { Administrator } from './administrator.ts';
import { Clients } from './clients.ts';
import { Cluster } from './cluster.ts';
import { Follower } from './follower.ts';
import { Jobs } from './jobs.ts';
import type { Seams, SimulatedNode } from './node.ts';
import type { Plan } from './plan.ts';
import { Stumbler } from './stumbler.ts';
import { formatError } from './format-error.ts';
import { FaultInjector } from './trouble.ts';
import { Upgrader } from './upgrader.ts';

export class World extends Cluster {
  readonly clients: Clients;
  readonly follower: Follower;
  readonly jobs: Jobs;
  readonly stumbler: Stumbler;
  readonly administrator: Administrator;
  readonly upgrader: Upgrader;
  readonly trouble: FaultInjector;

  constructor(plan: Plan, seams: Seams, recorded: boolean) {
    super(plan, seams, recorded);
    this.clients = new Clients(this);
    this.follower = new Follower(this);
    this.jobs = new Jobs(this);
    this.stumbler = new Stumbler(this, this.clients);
    this.administrator = new Administrator(this);
    this.upgrader = new Upgrader(this, this.clients);
    this.trouble = new FaultInjector(this, this.administrator, this.follower);
    const when = this.chance.named('starts');
    for (const [place, node] of this.nodes.entries()) {
      const isSpare = place >= plan.voters;
      this.loop.after(when.between(0, 50) + (isSpare ? 1_000 : 0), () => node.start());
    }
  }

  /** Handles a node's fatal error, which is a violation unless an injected disk fault explains it. */
  override failed(node: SimulatedNode, fault: Error): void {
    this.note(() => `${node.id} ends: ${fault.message}`);
    this.story.figures.count('a process ended by itself');
    const isDamage = fault instanceof LogError && fault.code === 'damaged';
    if (!this.trouble.excuses(node, isDamage)) {
      this.break('no node fails by itself', `${node.id}: ${formatError(fault)}`);
      return;
    }
    const { life } = node;
    // Kill the process after the turn that raised the error.
    this.loop.after(0.1, () => {
      if (node.life === life) this.trouble.ended(node, isDamage);
    });
  }

  protected override history(): readonly Operation[] {
    return this.clients.history();
  }
}
