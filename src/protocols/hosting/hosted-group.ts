/**
 * One of the groups on this node. It is loaded while it is in use. Otherwise it is a stub that costs a few hundred
 * bytes and has no timer.
 *
 * ```
 *            a peer message, a request, a due duty, or the loss of its leader
 *   asleep ─────────────────────────────────────────────────────────────────▶ waking ─▶ awake
 *      ▲  ▲                                                                     │         │
 *      │  └──────────────────────── opening failed ─────────────────────────────┘         │
 *      └──────────────────────────── idle timeout ────────────────────────────────────────┘
 *
 *   any state ── stop, or end (the log is then removed) ──▶ over
 * ```
 *
 * A message to the stub loads the group and is then forwarded. Messages that arrive during loading are dropped, as a
 * network might drop them, and Raft resends them.
 */
import type { GroupId } from '../../log/format/group.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { StopReason } from '../engine.ts';
import { type GroupDirectory, type Participant, UNKNOWN_GROUP } from '../transport/router.ts';
import type { Group } from '../group/group.ts';
import type { ConcurrencyLimit, Urgency } from '../../base/concurrency-limit.ts';

/** The retry delay after a group fails to open. */
const REOPEN_MS: Milliseconds = 5_000;

/** A no-op directory for a node without a peer network. */
export const NO_DIRECTORY: GroupDirectory = {
  join: () => () => undefined,
  participant: () => undefined,
};

export interface HostedGroupOptions {
  readonly id: GroupId;
  readonly clock: Clock;
  readonly exchange: GroupDirectory;
  /** Limits how many groups are opened concurrently. */
  readonly openings: ConcurrencyLimit;
  readonly open: () => Promise<Group>;
  readonly onError: (error: unknown) => void;
}

/** The state that is kept for an unloaded group. */
interface UnloadedState {
  /** The last known leader. Losing the link to it loads the group. */
  readonly leader: string | undefined;
  /** The log time at which the next duty is due. */
  readonly dueAt: number;
  /** The last applied index. */
  readonly applied: number;
  /** The earliest monotonic time at which the group may be loaded. */
  readonly notBefore: Milliseconds;
}

interface Asleep extends UnloadedState {
  readonly kind: 'asleep';
  /** Unregisters the stub from the exchange. */
  readonly leave: () => void;
}

type State =
  | Asleep
  | { readonly kind: 'waking'; readonly woken: Promise<Group | undefined> }
  | { readonly kind: 'awake'; readonly group: Group }
  | { readonly kind: 'over' };

/**
 * A group stays loaded if a duty is due within this time. The value exceeds the grace period of a new term
 * (`grants.ts`). Loading causes an election, so a group that was unloaded during the grace period would restart that
 * period every time.
 */
const SOON_MS: Milliseconds = 60_000;

const NEVER = Number.POSITIVE_INFINITY;
const NOTHING: UnloadedState = { leader: undefined, dueAt: NEVER, applied: 0, notBefore: 0 };

export class HostedGroup {
  readonly id: GroupId;
  readonly #options: HostedGroupOptions;
  /** Resolves when the previous engine has stopped. */
  #closed: Promise<void> = Promise.resolve();
  #touchedAt: Milliseconds;
  #touchedIndex = 0;
  #state: State;

  constructor(options: HostedGroupOptions) {
    this.id = options.id;
    this.#options = options;
    this.#touchedAt = options.clock.monotonic();
    this.#state = this.#asleep(NOTHING);
  }

  get kind(): State['kind'] {
    return this.#state.kind;
  }

  /** The group, or undefined if it is not loaded. */
  get group(): Group | undefined {
    return this.#state.kind === 'awake' ? this.#state.group : undefined;
  }

  /** The last known applied index. */
  get applied(): number {
    const { group } = this;
    if (group !== undefined) return group.machine.position.index;
    return this.#state.kind === 'asleep' ? this.#state.applied : 0;
  }

  /**
   * Returns the group, and loads it from disk if necessary. Returns undefined if the group has ended or cannot be
   * opened.
   */
  wake(urgency: Urgency): Promise<Group | undefined> {
    this.#touchedAt = this.#options.clock.monotonic();
    const state = this.#state;
    if (state.kind === 'asleep') return this.#wake(state, urgency);
    if (urgency === 'urgent') this.#options.openings.prioritize(this);
    return state.kind === 'waking' ? state.woken : Promise.resolve(this.group);
  }

  /** Loads the group if a duty is due at log time `now`, or if an earlier attempt to open it failed. */
  wakeIfDue(now: Milliseconds): void {
    if (this.#state.kind === 'asleep' && this.#state.dueAt <= now) void this.wake('patient');
  }

  /** Unloads the group if it has been idle for at least `idle`. */
  unloadIfIdle(idle: Milliseconds): void {
    const { group } = this;
    if (group === undefined || this.#wasTouched(group)) return;
    if (this.#options.clock.monotonic() - this.#touchedAt >= idle)
      this.#unload(group, dueIn(group));
  }

  /** Stops the group for the rest of this run. Its log stays on disk for the next start. Idempotent. */
  async stop(): Promise<void> {
    const { group } = this;
    await this.#end(group?.isQuiet === false ? 'leaving' : 'resting');
  }

  /** Ends the group permanently. Peers are not notified, because they end the group too. */
  end(): Promise<void> {
    return this.#end('ended');
  }

  #wasTouched(group: Group): boolean {
    const { index } = group.machine.position;
    const isTouched = index !== this.#touchedIndex || !group.isQuiet;
    this.#touchedIndex = index;
    if (isTouched) this.#touchedAt = this.#options.clock.monotonic();
    return isTouched;
  }

  #wake(asleep: Asleep, urgency: Urgency): Promise<Group | undefined> {
    if (this.#options.clock.monotonic() < asleep.notBefore) return Promise.resolve(undefined);
    const woken = this.#open(asleep, urgency);
    this.#state = { kind: 'waking', woken };
    return woken;
  }

  async #open(asleep: Asleep, urgency: Urgency): Promise<Group | undefined> {
    try {
      return await this.#options.openings.run(this, urgency, () => this.#openNow());
    } catch (error) {
      this.#options.onError(error);
      this.#onOpenFailed(asleep);
      return undefined;
    } finally {
      asleep.leave();
    }
  }

  /** Opens the group. It may be stopped while it is queued or opening. */
  async #openNow(): Promise<Group | undefined> {
    await this.#closed;
    if (this.#isOver()) return undefined;
    const group = await this.#options.open();
    if (this.#isOver()) return this.#discard(group);
    this.#state = { kind: 'awake', group };
    return group;
  }

  #isOver(): boolean {
    return this.#state.kind === 'over';
  }

  async #discard(group: Group): Promise<undefined> {
    await group.stop('resting');
    return undefined;
  }

  #onOpenFailed({ applied, leader }: Asleep): void {
    if (this.#isOver()) return;
    const notBefore = this.#options.clock.monotonic() + REOPEN_MS;
    this.#state = this.#asleep({ applied, leader, notBefore, dueAt: 0 });
  }

  #unload(group: Group, dueAt: Milliseconds): void {
    if (dueAt - group.now() < SOON_MS) return;
    const { leader } = group;
    // Register the stub before stopping the engine, so that no message is lost in between.
    const applied = group.machine.position.index;
    this.#state = this.#asleep({ ...NOTHING, leader, dueAt, applied });
    this.#closed = group.stop('resting').catch(this.#options.onError);
  }

  async #end(why: StopReason): Promise<void> {
    const state = this.#state;
    this.#state = { kind: 'over' };
    if (state.kind === 'asleep') state.leave();
    if (state.kind === 'waking') await this.#expedite(state.woken);
    if (state.kind === 'awake') this.#closed = state.group.stop(why).catch(this.#options.onError);
    await this.#closed;
  }

  /** Moves a stopped group to the front of the opening queue, so that the caller does not wait for other groups. */
  #expedite(woken: Promise<unknown>): Promise<unknown> {
    this.#options.openings.prioritize(this);
    return woken;
  }

  #asleep(remembered: UnloadedState): Asleep {
    const leave = this.#options.exchange.join(this.id, this.#stub(remembered.leader));
    return { kind: 'asleep', leave, ...remembered };
  }

  /** Creates the stub that receives peer traffic in place of the engine. */
  #stub(leader: string | undefined): Participant {
    const stub: Participant = {
      receive: (message) => {
        if (this.kind === 'asleep')
          void this.#loadParticipant(stub).then((woken) => woken?.receive(message));
        // A peer has the group open and may need this node's vote, so prioritize opening it.
        else void this.wake('urgent');
      },
      handleRequest: async (from, topic, question) => {
        const woken = await this.#loadParticipant(stub);
        return woken === undefined ? [UNKNOWN_GROUP] : woken.handleRequest(from, topic, question);
      },
      handleStream: async (from, header, chunks) => {
        const woken = await this.#loadParticipant(stub);
        return woken === undefined ? [UNKNOWN_GROUP] : woken.handleStream(from, header, chunks);
      },
      linkUp: () => undefined,
      linkDown: (peer) => {
        if (peer === leader) void this.wake('patient');
      },
    };
    return stub;
  }

  /** Loads the group and returns its engine's participant, or undefined if only the stub is registered. */
  async #loadParticipant(stub: Participant): Promise<Participant | undefined> {
    await this.wake('urgent');
    const participant = this.#options.exchange.participant(this.id);
    return participant === stub ? undefined : participant;
  }
}

/** Returns the log time at which the group's next duty is due. */
function dueIn(group: Group): Milliseconds {
  const now = group.now();
  const { duties, next_at } = group.machine.due(now);
  return duties.length > 0 ? now : (next_at ?? NEVER);
}
