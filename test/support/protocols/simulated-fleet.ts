/** Members that gossip in virtual time, with real encryption and codecs. Round trips take 1 to 5 ms. */
import type { MemberClaim, MemberState } from '../../../src/protocols/swim/core/messages.ts';
import { Gossip } from '../../../src/protocols/swim/gossip.ts';
import { deriveGossipKey } from '../../../src/protocols/swim/packet-cipher.ts';
import { type Random, seeded } from '../random.ts';
import { Datagrams, type Hop } from '../simulation/whole-node/datagrams.ts';
import { EventLoop } from '../simulation/whole-node/event-loop.ts';
import { Life } from '../simulation/whole-node/life.ts';

export const TIMING = { interval_ms: 400, suspicion_ms: 1500 };
export const KEY = deriveGossipKey('the-secret-of-the-fleet', 'fleet');
const HEARTBEAT_MS = 5000;

export interface SimulatedMember {
  readonly machine: string;
  readonly life: Life;
  readonly gossip: Gossip;
  /** This member's view of the other members, by name. */
  readonly states: Map<string, MemberState>;
}

export class SimulatedFleet {
  readonly loop = new EventLoop();
  readonly datagrams: Datagrams;
  /** The running members. The first is the seed for the others. */
  readonly members = new Map<string, SimulatedMember>();
  /** Suspicions and deaths, as each member learned of them. */
  readonly verdicts: (MemberClaim & { readonly by: string })[] = [];
  loss = 0.01;
  isOpen = (_hop: Hop): boolean => true;
  lag = (_hop: Hop): number => 0;
  readonly #random: Random;
  readonly #silent = new Set<string>();

  constructor(size: number, { seed = 1, networks = 1 } = {}) {
    this.#random = seeded(seed);
    this.datagrams = new Datagrams(this.loop, {
      isOpen: (hop) => !this.#silent.has(hop.to) && this.isOpen(hop),
      isLost: () => this.#random() < this.loss,
      delay: (hop) => 0.5 + 2 * this.#random() + this.lag(hop),
    });
    for (let place = 0; place < size; place++) this.start(`m${place}`, { networks });
  }

  get all(): readonly SimulatedMember[] {
    return [...this.members.values()];
  }

  get deaths(): readonly string[] {
    return this.verdicts
      .filter(({ state }) => state === 'dead')
      .map(({ node_id, by }) => `${node_id} by ${by}`);
  }

  member(machine: string): SimulatedMember {
    return this.members.get(machine)!;
  }

  start(
    machine: string,
    { networks = 1, relays = [] as string[], keys = [KEY] } = {},
  ): SimulatedMember {
    const life = new Life(this.loop, { skew: 0, rate: 1 });
    const states = new Map<string, MemberState>();
    const known = new Map(relays.map((name) => [name, this.member(name)]));
    const dial = (name: string) =>
      this.datagrams.link({ machine, life }, known.get(name)!, (link) =>
        known.get(name)!.gossip.accept(link),
      );
    const onEvent = (claim: MemberClaim): void => {
      states.set(claim.node_id, claim.state);
      if (claim.observers.length > 0) this.verdicts.push({ ...claim, by: machine });
    };
    const gossip = new Gossip({
      id: 1 + Math.floor(this.#random() * 2 ** 40),
      node_id: machine,
      addresses: Array.from({ length: networks }, (_, network) =>
        this.datagrams.addressOf(machine, network),
      ),
      random: this.#random,
      timing: TIMING,
      clock: life,
      keys,
      network: this.datagrams.open({ machine, life }),
      relays: { urls: relays, dial, always: networks === 0 },
      listener: { onEvent, onRejected: () => undefined, onRelay: () => undefined },
    });
    this.#silent.delete(machine);
    this.members.set(machine, { machine, life, gossip, states });
    const beat = (): void => {
      const [first] = this.members.values();
      if (this.isOpen({ from: machine, to: first!.machine, network: 0, kind: 'link' }))
        gossip.introduce(first!.gossip.self);
      life.after(HEARTBEAT_MS, beat);
    };
    life.after(100 * this.#random(), beat);
    return this.member(machine);
  }

  /** Kills the process, so that connections to it are refused. */
  kill(machine: string): void {
    this.member(machine).life.end();
    this.members.delete(machine);
  }

  /** Powers the machine off, so that packets to it are silently dropped. */
  silence(machine: string): void {
    this.kill(machine);
    this.#silent.add(machine);
  }

  pass(milliseconds: number): void {
    const end = this.loop.now + milliseconds;
    this.loop.after(milliseconds, () => undefined);
    while (this.loop.scheduler.step(end));
  }

  /** Runs until `met` returns true. Returns the elapsed milliseconds, or Infinity after two minutes. */
  until(met: () => boolean): number {
    for (let waited = 0; waited < 120_000; waited += 50) {
      if (met()) return waited;
      this.pass(50);
    }
    return Number.POSITIVE_INFINITY;
  }

  untilAllSay(machine: string, state: MemberState): number {
    return this.until(() => this.#allSay(machine, state));
  }

  /** Runs until every member lists all others as alive. */
  untilWhole(): number {
    return this.until(() => this.all.every(({ machine }) => this.#allSay(machine, 'alive')));
  }

  /** Mean bytes that a member sends in a second. */
  bytesPerSecond(seconds: number): number {
    const sent = (): number => this.all.reduce((sum, { gossip }) => sum + gossip.bytes.sent, 0);
    const before = sent();
    this.pass(1000 * seconds);
    return (sent() - before) / seconds / this.members.size;
  }

  #allSay(name: string, state: MemberState): boolean {
    return this.all.every(({ machine, states }) => machine === name || states.get(name) === state);
  }
}
