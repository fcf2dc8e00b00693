/** A simulated cluster with the actors that drive it. The plan determines the run, and the first violation ends it. */
import type { RequestResult } from '../../../../src/protocols/raft/core/input.ts';
import type { Message } from '../../../../src/protocols/raft/core/messages.ts';
import { Administrator } from './administrator.ts';
import type { CoreRequest } from './request.ts';
import { Clients } from './clients.ts';
import { Cluster } from './cluster.ts';
import type { CoreMaker } from './core-under-test.ts';
import type { Host } from './host.ts';
import type { Plan } from './plan.ts';
import { FaultInjector } from './trouble.ts';

export class World extends Cluster {
  readonly clients: Clients;
  readonly administrator: Administrator;
  readonly trouble: FaultInjector;

  constructor(plan: Plan, make: CoreMaker, recorded: boolean) {
    super(plan, make, recorded);
    this.clients = new Clients(this);
    this.administrator = new Administrator(this);
    this.trouble = new FaultInjector(this, this.administrator);
    for (const host of this.hosts) this.start(host, `${host.id}/1`, host.disk.durable);
  }

  override applied(host: Host): void {
    this.clients.applied(host);
  }

  override forget(host: Host): void {
    super.forget(host);
    this.clients.lost(host);
  }

  protected override respond(asked: CoreRequest, settled: RequestResult): void {
    this.clients.settled(asked, settled);
    this.administrator.settled(asked, settled);
  }

  protected override undeliverable(message: Message): void {
    this.trouble.undeliverable(message);
  }
}
