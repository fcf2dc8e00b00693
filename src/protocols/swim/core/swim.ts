/**
 * The SWIM core detects failures with probes and gossip. It is a pure state machine. Time and randomness are inputs,
 * and each step returns its effects. The driver (`../gossip.ts`) sends the messages and sets a timer for `wake_at`.
 *
 * `now` is monotonic time in milliseconds. Time during which this process was stalled does not count toward the
 * timeouts of other members.
 */
import { StallAdjustedClock } from '../../../base/stall-adjusted-clock.ts';
import { MemberStateTracker } from './member-state-tracker.ts';
import { type Member, Members } from './members.ts';
import {
  type MemberClaim,
  type MemberId,
  type Message,
  type MessageOf,
  NO_MEMBER,
  type Peer,
} from './messages.ts';
import { Outbox, type OutgoingMessage } from './outbox.ts';
import { Probes } from './probes.ts';
import { Syncs } from './syncs.ts';

/** The number of members that receive broadcasts in each gossip round. */
const FANOUT = 3;
/** The rate of gossip rounds. Joins get one round per interval, so that many of them share a packet. */
const ROUNDS_PER_INTERVAL = 4;
/** The fanout of a leave message. It is larger because a leaving member gossips only once. */
const LEAVE_FANOUT = 8;
/** The probe timeout, in probe intervals. */
export const PROBE_INTERVALS = 2;

export interface SwimTiming {
  /** The probe interval. One member is probed per interval. */
  readonly interval_ms: number;
  /** The base suspicion timeout for a fleet of up to ten members. It grows with the logarithm of the fleet size. */
  readonly suspicion_ms: number;
}

export interface SwimOptions extends Pick<MemberClaim, 'id' | 'node_id' | 'addresses'> {
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
  readonly timing: SwimTiming;
}

export interface Effects {
  readonly send: readonly OutgoingMessage[];
  /** The members that were added or changed state. */
  readonly events: readonly MemberClaim[];
  /** The members that were not added because `MEMBERS_MAX` members are alive. */
  readonly rejected: readonly MemberClaim[];
  /** The time at which to call `wake`. It replaces the time returned by the previous step. */
  readonly wake_at: number;
}

export interface MemberView extends MemberClaim {
  /** The time since the member entered its current state. */
  readonly age_ms: number;
}

type Handlers = {
  readonly [Kind in Message['kind']]: (message: MessageOf<Kind>, from: Peer, now: number) => void;
};

export class Swim {
  readonly #options: SwimOptions;
  readonly #clock: StallAdjustedClock;
  readonly #members: Members;
  readonly #outbox: Outbox;
  readonly #beliefs: MemberStateTracker;
  readonly #probes: Probes;
  readonly #syncs: Syncs;
  readonly #startedAt: number;
  #probeAt: number;
  #gossipedAt = Number.NEGATIVE_INFINITY;

  readonly #handlers: Handlers = {
    ping: (message, from) => this.#probes.handlePing(message, from),
    ack: (message, from, now) => {
      this.#probes.handleAck(message, from);
      this.#syncs.compare(message, from, now);
    },
    ping_request: (message, from, now) => this.#probes.handlePingRequest(message, from, now),
    nack: (message, from) => this.#probes.handleNack(message, from),
    gossip: () => undefined,
    sync: (message, from, now) => this.#syncs.receive(message, from, now),
  };

  constructor(options: SwimOptions, now: number) {
    const { id, node_id, addresses, random, timing } = options;
    const self: MemberClaim = {
      id,
      node_id,
      incarnation: 0,
      state: 'alive',
      addresses,
      via: NO_MEMBER,
      observers: [],
      refused: false,
    };
    this.#options = options;
    this.#clock = new StallAdjustedClock(
      { stall: timing.interval_ms / 4, heartbeat: timing.interval_ms },
      now,
    );
    this.#members = new Members(self, random);
    this.#outbox = new Outbox(this.#members);
    this.#beliefs = new MemberStateTracker(this.#members, this.#outbox, timing.suspicion_ms);
    const parts = { members: this.#members, outbox: this.#outbox, beliefs: this.#beliefs };
    this.#probes = new Probes(parts, PROBE_INTERVALS * timing.interval_ms);
    this.#syncs = new Syncs(parts, this.#probes);
    this.#probeAt = now + random() * timing.interval_ms;
    this.#startedAt = now;
    this.#outbox.broadcast(self);
  }

  get self(): MemberClaim {
    return this.#members.self;
  }

  /** The local health multiplier. It is 1 while this member is healthy. */
  get slowdown(): number {
    return this.#probes.slowdown;
  }

  /** Returns all known members, including the local member. */
  members(now: number): readonly MemberView[] {
    const at = this.#clock.at(now);
    const others = [...this.#members.living, ...this.#members.gone];
    return [{ claim: this.self, since: this.#startedAt }, ...others].map(({ claim, since }) => ({
      ...claim,
      age_ms: at - since,
    }));
  }

  pathsTo(id: MemberId): readonly string[] {
    const member = this.#members.get(id);
    return member === undefined ? [] : this.#members.pathsTo(member.claim);
  }

  /**
   * Joins the fleet through a seed member discovered outside gossip. Does nothing if the seed is already marked alive.
   */
  introduce(seed: MemberClaim, now: number): Effects {
    return this.#step(now, (at) => {
      if (seed.id === this.self.id || this.#members.get(seed.id)?.claim.state === 'alive') return;
      this.#beliefs.apply(seed, at);
      this.#syncs.begin(seed, at);
    });
  }

  /**
   * Makes `relay` the relay of the local member. `RELAY_PATH` then leads to the relay, which forwards in both
   * directions.
   */
  relayBy(relay: MemberClaim, now: number): Effects {
    return this.#step(now, (at) => {
      this.#beliefs.apply(relay, at);
      this.#beliefs.announce({ via: relay.id });
      this.#syncs.begin(relay, at);
    });
  }

  receive(message: Message, from: Peer, now: number): Effects {
    return this.#step(now, (at) => {
      const own = message.claims.find(({ id }) => id === this.self.id);
      const claims = message.claims.filter(({ id }) => id !== this.self.id);
      if (own !== undefined) this.#refute(own, from);
      if (message.kind !== 'sync')
        for (const claim of claims) this.#beliefs.applyAndBroadcast(claim, at);
      this.#handlers[message.kind]({ ...message, claims } as never, from, at);
    });
  }

  /** Records that a TCP connection to the address was refused. */
  refused(address: string): void {
    this.#probes.refused(address);
  }

  wake(now: number): Effects {
    return this.#step(now, (at) => {
      this.#probes.advance(at);
      this.#beliefs.expire(at);
      if (at >= this.#probeAt) this.#probe(at);
    });
  }

  /** Announces that this member is leaving. This must be the last step. */
  leave(now: number): Effects {
    return this.#step(now, () => {
      this.#beliefs.announce({ state: 'left' });
      for (const { claim } of this.#members.sample(LEAVE_FANOUT))
        for (const path of this.#members.pathsTo(claim))
          this.#outbox.sendSelf({ id: claim.id, path });
    });
  }

  #step(now: number, act: (at: number) => void): Effects {
    const at = this.#clock.at(now);
    act(at);
    if (at >= this.#nextGossip) this.#gossip(at);
    const deadline = Math.min(
      this.#probeAt,
      this.#nextGossip,
      this.#probes.deadline,
      this.#beliefs.deadline,
    );
    return {
      send: this.#outbox.take(),
      events: this.#beliefs.events.splice(0),
      rejected: this.#beliefs.rejected.splice(0),
      wake_at: this.#clock.wakeAt(Math.max(at, deadline)) ?? now,
    };
  }

  get #nextGossip(): number {
    if (!this.#outbox.hasBroadcasts || this.#members.living.length === 0)
      return Number.POSITIVE_INFINITY;
    const rounds = this.#outbox.mayBatch ? 1 : ROUNDS_PER_INTERVAL;
    return this.#gossipedAt + this.#options.timing.interval_ms / rounds;
  }

  #gossip(now: number): void {
    this.#gossipedAt = now;
    for (const { claim } of this.#members.sample(FANOUT))
      if (this.#outbox.hasBroadcasts)
        this.#outbox.send(claim.id, this.#members.pathsTo(claim), { kind: 'gossip' });
  }

  #probe(now: number): void {
    const { suspects, gone, living } = this.#members;
    this.#probeAt = now + this.#options.timing.interval_ms * this.slowdown;
    const next = this.#members.nextToProbe();
    if (next !== undefined) this.#probes.begin(next, now);
    // Ping a suspect, in case this member missed its refutation.
    this.#contactOneOf([...suspects], 0);
    // Pinging dead members heals partitions. Each dead member gets about one ping per interval from the whole fleet.
    this.#contactOneOf(
      [...gone].filter(({ claim }) => claim.state === 'dead'),
      living.length,
    );
  }

  /**
   * Pings one random member. If there are fewer members than `lots`, it pings with probability `members.length / lots`.
   */
  #contactOneOf(members: readonly Member[], lots: number): void {
    const member = members[Math.floor(this.#options.random() * Math.max(members.length, lots))];
    if (member !== undefined) this.#probes.contact(member);
  }

  #refute({ state, incarnation }: MemberClaim, from: Peer): void {
    if (state === 'alive') return;
    if (incarnation >= this.self.incarnation) {
      this.#beliefs.announce({ incarnation: incarnation + 1 });
      this.#probes.slowBy(1);
    }
    this.#outbox.sendSelf(from);
  }
}
