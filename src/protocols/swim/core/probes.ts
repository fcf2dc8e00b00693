/**
 * Probes test whether another member responds. A failed path does not imply a failed member, so a probe escalates
 * through the steps below. An ack ends the probe at any step. Each step takes a quarter of the probe timeout.
 *
 * | step | direct probe | indirect probe, on behalf of another member |
 * |---|---|---|
 * | 1 | ping on the last working path | ping on every path |
 * | 2 | ping on every path, and send `ping_request` to three helpers | ping over TCP |
 * | 3 | ping over TCP | nack |
 * | 4 | wait for the helpers | end |
 * | 5 | suspect the member | |
 *
 * TCP works on networks that block UDP, and it distinguishes a closed port from a timeout. A helper that sends a nack
 * counts as an observer.
 */
import type { MemberStateTracker } from './member-state-tracker.ts';
import type { Member, Members } from './members.ts';
import {
  type MemberClaim,
  type MemberId,
  type MessageOf,
  OBSERVERS_MAX,
  type Peer,
} from './messages.ts';
import type { Outbox } from './outbox.ts';

const HELPERS = 3;
/** The maximum number of concurrent probes. Additional probe requests are ignored. */
const PROBES_MAX = 64;
/** The maximum local health multiplier, which scales the probe interval and the probe timeout. */
const SLOWDOWN_MAX = 8;
/**
 * How long a new member may miss probes, in probe timeouts. A process answers late while it starts, and suspicions
 * would add traffic just when a whole fleet starts. A closed port counts at once.
 */
const STARTING_TIMEOUTS = 4;
/** The `seq` of a ping whose ack is ignored. */
const UNTRACKED = 0;

type Step = (probe: Probe, now: number) => void;

interface Probe {
  readonly seq: number;
  /** The target's claim at the start of the probe. A later incarnation overrides the probe's result. */
  readonly target: MemberClaim;
  readonly paths: readonly string[];
  readonly steps: Step[];
  readonly onAck: () => void;
  due: number;
  helpers: readonly Member[];
  /** The received nacks by helper id. The value is true if the helper found the port closed. */
  readonly nacks: Map<MemberId, boolean>;
  readonly closed: Set<string>;
}

export interface CoreParts {
  readonly members: Members;
  readonly outbox: Outbox;
  readonly beliefs: MemberStateTracker;
}

export class Probes {
  /**
   * Lifeguard's local health multiplier. It increases when there is evidence that this member is slow or partitioned.
   */
  slowdown = 1;
  readonly #parts: CoreParts;
  readonly #stepMs: number;
  readonly #startingMs: number;
  readonly #open = new Map<number, Probe>();
  #seq = UNTRACKED;

  constructor(parts: CoreParts, timeout: number) {
    this.#parts = parts;
    this.#stepMs = timeout / 4;
    this.#startingMs = STARTING_TIMEOUTS * timeout;
  }

  get deadline(): number {
    return Math.min(...[...this.#open.values()].map(({ due }) => due));
  }

  begin(member: Member, now: number): void {
    const steps: Step[] = [
      (probe) => this.#pingBest(probe, member),
      (probe) => this.#askHelpers(probe),
      (probe) => this.#pingByStream(probe),
      () => undefined,
      (probe, at) => this.#suspect(probe, now - member.addedAt < this.#startingMs, at),
    ];
    this.#start(member, { steps, onAck: () => this.slowBy(-1) }, now);
  }

  handlePingRequest({ seq, target }: MessageOf<'ping_request'>, from: Peer, now: number): void {
    const { members, outbox } = this.#parts;
    const member = members.get(target);
    if (member === undefined) return;
    const back = this.#everyPathBack(from);
    const steps: Step[] = [
      (probe) => this.#pingEverywhere(probe.target, probe.seq),
      (probe) => this.#pingByStream(probe),
      (probe) => outbox.send(from.id, back, { kind: 'nack', seq, refused: isRefused(probe) }),
      () => undefined,
    ];
    const onAck = (): void =>
      outbox.send(from.id, back, { kind: 'ack', seq, path: 0, digest: members.digest });
    this.#start(member, { steps, onAck }, now);
  }

  /** Pings a member without tracking the ack. A member marked suspect or dead receives that claim and refutes it. */
  contact({ claim }: Member): void {
    this.#pingEverywhere(claim, UNTRACKED);
  }

  handlePing({ seq, path, retry }: MessageOf<'ping'>, from: Peer): void {
    const { members, outbox } = this.#parts;
    const paths = retry ? this.#everyPathBack(from) : [from.path];
    outbox.send(from.id, paths, { kind: 'ack', seq, path, digest: members.digest });
  }

  handleAck({ seq, path }: MessageOf<'ack'>, from: Peer): void {
    const probe = this.#open.get(seq);
    if (probe === undefined) return;
    this.#open.delete(seq);
    const member = this.#parts.members.get(from.id);
    if (member !== undefined && from.id === probe.target.id) member.path = probe.paths[path];
    probe.onAck();
  }

  handleNack({ seq, refused }: MessageOf<'nack'>, from: Peer): void {
    this.#open.get(seq)?.nacks.set(from.id, refused);
  }

  refused(address: string): void {
    for (const { target, closed } of this.#open.values())
      if (target.addresses.includes(address)) closed.add(address);
  }

  advance(now: number): void {
    for (const probe of this.#open.values()) if (probe.due <= now) this.#step(probe, now);
  }

  slowBy(change: number): void {
    this.slowdown = Math.min(SLOWDOWN_MAX, Math.max(1, this.slowdown + change));
  }

  #start({ claim }: Member, plan: Pick<Probe, 'steps' | 'onAck'>, now: number): void {
    if (this.#open.size >= PROBES_MAX) return;
    const paths = this.#parts.members.pathsTo(claim);
    const probe: Probe = {
      ...plan,
      seq: ++this.#seq,
      target: claim,
      paths,
      due: now,
      helpers: [],
      nacks: new Map(),
      closed: new Set(),
    };
    this.#open.set(probe.seq, probe);
    this.#step(probe, now);
  }

  #step(probe: Probe, now: number): void {
    probe.steps.shift()?.(probe, now);
    probe.due = now + this.#stepMs * this.slowdown;
    if (probe.steps.length === 0) this.#open.delete(probe.seq);
  }

  #pingBest({ seq, target, paths }: Probe, member: Member): void {
    const path = Math.max(0, paths.indexOf(member.path ?? ''));
    this.#parts.outbox.send(target.id, paths.slice(path, path + 1), {
      kind: 'ping',
      seq,
      path,
      retry: false,
    });
  }

  #pingEverywhere(target: MemberClaim, seq: number): void {
    const { members, outbox } = this.#parts;
    for (const [place, path] of members.pathsTo(target).entries())
      outbox.sendBare({ id: target.id, path }, { kind: 'ping', seq, path: place, retry: true });
  }

  #pingByStream({ seq, target, paths }: Probe): void {
    const direct = paths.filter((path) => target.addresses.includes(path));
    for (const [place, path] of direct.entries())
      this.#parts.outbox.sendBare(
        { id: target.id, path },
        { kind: 'ping', seq, path: place, retry: false },
        true,
      );
  }

  #askHelpers(probe: Probe): void {
    const { members, outbox } = this.#parts;
    const { seq, target } = probe;
    this.#pingEverywhere(target, seq);
    probe.helpers = members.sample(HELPERS, target.id);
    for (const { claim } of probe.helpers)
      outbox.send(claim.id, members.pathsTo(claim), {
        kind: 'ping_request',
        seq,
        target: target.id,
      });
  }

  #suspect(probe: Probe, isStarting: boolean, now: number): void {
    const { members, beliefs } = this.#parts;
    const { target, helpers, nacks } = probe;
    // If no helper responded either, the problem is probably local.
    if (isUnanswered(probe)) this.slowBy(1);
    const witnesses = helpers.map(({ claim }) => claim).filter(({ id }) => nacks.has(id));
    const names = new Set([members.self, ...witnesses].map(({ node_id }) => node_id));
    const observers = [...names].slice(0, OBSERVERS_MAX);
    const refused = [isRefused(probe), ...nacks.values()].filter(Boolean).length >= 2;
    if (isStarting && !refused) return;
    beliefs.applyAndBroadcast({ ...target, state: 'suspect', observers, refused }, now);
  }

  /** Returns all paths to the sender, because the path on which its packet arrived may work in only one direction. */
  #everyPathBack(from: Peer): readonly string[] {
    const { members } = this.#parts;
    const member = members.get(from.id);
    return [
      ...new Set([from.path, ...(member === undefined ? [] : members.pathsTo(member.claim))]),
    ];
  }
}

function isUnanswered({ helpers, nacks }: Probe): boolean {
  return nacks.size === 0 && helpers.length > 0;
}

function isRefused({ target, closed }: Probe): boolean {
  return closed.size > 0 && closed.size === target.addresses.length;
}
