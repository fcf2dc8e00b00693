/** The state of a simulated Raft group: hosts, network, virtual time and laws. `World` adds the actors that drive it. */
import type { Configuration } from '../../../../src/protocols/raft/core/configuration.ts';
import type { Input, RequestResult } from '../../../../src/protocols/raft/core/input.ts';
import type { Message } from '../../../../src/protocols/raft/core/messages.ts';
import type { CoreRequest, RequestKind } from './request.ts';
import { Chance } from './chance.ts';
import { Chronicle } from './chronicle.ts';
import type { CoreMaker } from './core-under-test.ts';
import { frameOf, Numbering } from './frames.ts';
import { Host, type HostContext } from './host.ts';
import { Laws } from './laws.ts';
import { LogImage } from './log-image.ts';
import { SimulatedNetwork } from './network.ts';
import type { Plan } from './plan.ts';
import { Scheduler } from './scheduler.ts';
import { CoreStory } from './story.ts';

export abstract class Cluster implements HostContext {
  readonly plan: Plan;
  readonly make: CoreMaker;
  readonly chance: Chance;
  readonly scheduler = new Scheduler();
  readonly numbering = new Numbering();
  readonly chronicle = new Chronicle();
  readonly stores = new Map<string, LogImage>();
  readonly hosts: readonly Host[];
  readonly network: SimulatedNetwork;
  readonly laws: Laws;
  readonly story: CoreStory;
  readonly asked = new Map<number, CoreRequest>();
  /** The total number of steps of all cores. */
  steps = 0;
  #lastId = 0;

  constructor(plan: Plan, make: CoreMaker, recorded: boolean) {
    this.plan = plan;
    this.make = make;
    this.chance = new Chance(plan.seed);
    this.story = new CoreStory(recorded);
    this.network = new SimulatedNetwork({
      noise: plan.noise,
      scheduler: this.scheduler,
      chance: this.chance.named('network'),
      deliver: (message) => this.#deliver(message),
    });
    const ids = Array.from({ length: plan.voters + plan.spares }, (_, at) => `n${at + 1}`);
    const founders: Configuration = {
      voters: ids.slice(0, plan.voters).map((id) => ({ id, store: `${id}/1`, addresses: [] })),
      outgoing: [],
      learners: [],
    };
    const founding = (at: number): LogImage =>
      at < plan.voters ? LogImage.bootstrapped(founders) : new LogImage();
    this.hosts = ids.map((id, at) => new Host(this, id, founding(at)));
    this.laws = new Laws(this);
  }

  /** Called after a host has applied entries. */
  abstract applied(host: Host): void;
  /** Passes the result of a request to the actor that made it. */
  protected abstract respond(asked: CoreRequest, settled: RequestResult): void;
  /** Called when a message arrives at a host that is down. */
  protected abstract undeliverable(message: Message): void;

  get leader(): Host | undefined {
    return this.hosts
      .filter(({ leads }) => leads)
      .reduce<Host | undefined>(
        (first, host) =>
          first === undefined || host.status.term > first.status.term ? host : first,
        undefined,
      );
  }

  start(host: Host, store: string, image: LogImage): void {
    this.stores.set(store, image);
    host.start(store, image);
  }

  /** Registers a request under a new id. The caller sends it to the host. */
  ask(host: Host, kind: RequestKind, number: number): CoreRequest {
    this.#lastId += 1;
    const asked: CoreRequest = {
      id: this.#lastId,
      kind,
      host,
      life: host.life,
      at: this.scheduler.now,
      number,
      outcome: undefined,
    };
    this.asked.set(asked.id, asked);
    this.laws.asked(asked);
    return asked;
  }

  write(host: Host, count: number, padding: number): readonly CoreRequest[] {
    const asked = Array.from({ length: count }, () =>
      this.ask(host, 'write', this.numbering.next()),
    );
    host.tell({
      kind: 'propose',
      proposals: asked.map(({ id, number }) => ({
        id,
        frame: frameOf('command', number, padding),
        isControl: false,
      })),
    });
    return asked;
  }

  settled(host: Host, settled: RequestResult): void {
    const asked = this.asked.get(settled.id);
    if (asked === undefined)
      throw new Error(`${host.id} settles ${settled.id}, which nobody asked`);
    this.laws.settled(asked, settled);
    asked.outcome = settled.kind;
    this.story.figures.count(`${asked.kind} ${settled.kind}`);
    this.respond(asked, settled);
  }

  /** Marks the pending requests of a crashed host as lost. */
  forget(host: Host): void {
    for (const asked of this.asked.values())
      if (asked.host === host && asked.outcome === undefined) asked.outcome = 'lost';
  }

  stepped(host: Host, input: Input): void {
    this.steps += 1;
    this.story.step(this.scheduler.now, host.id, input);
  }

  note(text: () => string): void {
    this.story.note(this.scheduler.now, text);
  }

  /** Runs until `end`, until a law is broken, or until `done`. */
  runUntil(end: number, done: () => boolean = () => false): void {
    while (!this.broken && !done()) if (!this.#stepSafely(end)) break;
    this.scheduler.now = Math.max(this.scheduler.now, this.broken || done() ? 0 : end);
  }

  get broken(): boolean {
    return this.laws.violations.length > 0;
  }

  /** Runs one task. An exception, such as a failed assertion in a core, counts as a violation. */
  #stepSafely(end: number): boolean {
    try {
      return this.scheduler.step(end);
    } catch (error) {
      const how = error instanceof Error ? (error.stack ?? error.message) : String(error);
      this.laws.violations.push({ law: 'no core throws', how });
      return false;
    }
  }

  #deliver(message: Message): void {
    const to = this.hosts.find(({ id }) => id === message.to);
    if (to?.up === true) to.tell({ kind: 'message', message });
    else this.undeliverable(message);
  }
}
