/**
 * Raft as a deterministic state machine, without a clock, a source of randomness or I/O of its own. The host passes in
 * inputs with `step`, and carries out the effects that `take` returns. A minimal host is about thirty lines. The
 * simulator is one such host.
 *
 * ```
 *            messages, proposals, persisted, time
 *                          │ step
 *                          ▼
 *   ┌──────────┐ timeout ┌───────────────┐  wins pre-vote   ┌───────────┐   wins vote    ┌────────┐
 *   │ follower │────────▶│ pre_candidate │─────────────────▶│ candidate │───────────────▶│ leader │
 *   └──────────┘         └───────────────┘                  └───────────┘                └────────┘
 *     ▲   └───────────────────── leadership transfer ─────────────▲                           │
 *     └──── message from a leader · majority rejects · higher term · quorum timeout ──────────┘
 *                          │ take
 *                          ▼
 *            messages, writes, commit, settled, next_wake
 * ```
 *
 * Ongaro & Ousterhout 2014: elections §5.2 (`election.ts`), log replication §5.3 (`follower.ts`, `replication.ts`),
 * safety §5.4 (`election.ts`, `leader.ts`), membership §6 (`membership.ts`), snapshots §7 (`follower.ts`), reads §8
 * (`read-rounds.ts`). Ongaro's dissertation: leadership transfer §3.10 (`transfer.ts`), pre-vote §9.6.
 */
import { changeMembers, forwardReads, propose, read, transfer } from './requests.ts';
import { invariant } from './bug.ts';
import { learnCommit } from './commit.ts';
import { ConfigurationHistory } from './configuration-history.ts';
import { Disk } from './disk.ts';
import { dispatch, type Rules } from './dispatch.ts';
import { handleVotePersisted } from './election.ts';
import type { Entry } from './entry.ts';
import { ForwardedReads } from './forwarded-reads.ts';
import type { CoreOptions, Effects, HardState, Input } from './input.ts';
import { finishStep, openReads } from './leader.ts';
import { StallAdjustedClock } from '../../../base/stall-adjusted-clock.ts';
import { RaftLog } from './log.ts';
import { Outbox } from './outbox.ts';
import { canUnload, markActive } from './quiescence.ts';
import { receive } from './receive.ts';
import {
  handleFetched,
  lowestMatch,
  replicate,
  handleSnapshotSent,
  handleUnreachable,
} from './replication.ts';
import { randomDeadline } from './roles.ts';
import { type Follower, leaderOf, type Raft } from './state.ts';
import { statusOf, type CoreStatus } from './status.ts';
import { suspect, handleDiskFailure } from './failure-hints.ts';
import { PendingRequests } from './pending-requests.ts';
import { nextDeadline, wake } from './wake.ts';

/** Request numbers start at a random value below this bound, so that they differ between restarts of a store. */
const FIRST_REQUEST_NUMBER_MAX = 2 ** 40;

/** The share of `cache_bytes` that a node keeps in memory while it is not the leader. */
const FOLLOWER_CACHE_SHARE = 1 / 16;

export class RaftCore {
  readonly #raft: Raft;
  readonly #time: StallAdjustedClock;

  /** @throws RaftBug if the restored state is inconsistent */
  constructor(options: CoreOptions, now: number) {
    this.#time = new StallAdjustedClock(options.timing, now);
    this.#raft = restore(options, now);
  }

  /**
   * Processes one input.
   *
   * @param now the host's monotonic clock, in milliseconds
   * @throws RaftBug if a Raft invariant is broken. The core must not be used afterwards.
   */
  step(input: Input, now: number): void {
    this.#raft.now = this.#time.at(now);
    dispatch<Input>(RULES, this.#raft, input);
    finishStep(this.#raft);
  }

  /** Returns the effects that the host must carry out. Each effect is returned once. */
  take(): Effects {
    const raft = this.#raft;
    if (raft.role.kind === 'leader') {
      openReads(raft, raft.role);
      replicate(raft, raft.role);
    }
    forwardReads(raft);
    const { send, settled, fetch, need_snapshot, trace } = raft.outbox.drain();
    // The fields are listed explicitly, because a spread here costs more than the rest of a typical turn.
    return {
      send,
      settled,
      fetch,
      need_snapshot,
      trace,
      writes: raft.disk.write(raft.log, hardStateOf(raft), raft.now),
      commit: durableCommit(raft),
      next_wake: this.#time.wakeAt(nextDeadline(raft)),
    };
  }

  /** Returns an entry if it is in memory. An appended entry stays in memory at least until it is applied. */
  entry(index: number): Entry | undefined {
    return this.#raft.log.entry(index);
  }

  /** Returns the term at `index`, or undefined if the index is below the floor or past the end of the log. */
  termAt(index: number): number | undefined {
    const term = this.#raft.log.termOf(index);
    return typeof term === 'number' ? term : undefined;
  }

  /** The leader as seen by this core. Cheap, because it is read for every proposal. */
  get leader(): string | undefined {
    return leaderOf(this.#raft);
  }

  /** Whether the group is quiesced and no follower is known to lack entries. */
  get canUnload(): boolean {
    return canUnload(this.#raft);
  }

  status(): CoreStatus {
    return statusOf(this.#raft);
  }
}

const RULES: Rules<Input> = {
  message: receive,
  propose: (raft, input) => {
    markActive(raft);
    propose(raft, input);
  },
  change: (raft, input) => {
    markActive(raft);
    changeMembers(raft, input);
  },
  read: (raft, input) => {
    markActive(raft);
    read(raft, input);
  },
  transfer: (raft, input) => {
    markActive(raft);
    transfer(raft, input);
  },
  persisted: (raft, { seq }) => {
    if (completeWrite(raft, seq)) handleVotePersisted(raft);
    if (raft.role.kind === 'leader') raft.role.recount = true;
  },
  persist_failed: handleDiskFailure,
  applied: (raft, { index }) => {
    invariant(index <= raft.commit, 'what is not committed cannot be applied');
    raft.applied = Math.max(raft.applied, index);
    trim(raft);
  },
  compacted: (raft, { floor }) => {
    invariant(floor.index <= raft.applied, 'what is not applied cannot be compacted');
    raft.log.compact(floor);
    raft.history.compact(floor.index);
  },
  told_committed: (raft, { place }) => learnCommit(raft, place),
  found,
  fetched: handleFetched,
  snapshot_sent: handleSnapshotSent,
  suspect,
  unreachable: (raft, { peer }) => handleUnreachable(raft, peer),
  wake,
};

/** Sends the messages that waited for the write. Returns whether the write made the newest term and vote durable. */
function completeWrite({ disk, outbox, now }: Raft, seq: number): boolean {
  const hadVote = disk.hasHardState;
  for (const message of disk.complete(seq, now)) outbox.send(message);
  return !hadVote && disk.hasHardState;
}

/**
 * Sets the initial members of a new cluster, which must be the same on all nodes. If a leader has already replicated a
 * later configuration, that one stays in effect, and the initial members apply only if it is truncated.
 */
function found(raft: Raft, { configuration }: Extract<Input, { readonly kind: 'found' }>): void {
  const { index } = raft.log.floor;
  if (raft.history.at(index).configuration.voters.length > 0) return;
  raft.history.begin({ index, configuration });
  raft.outbox.trace({ kind: 'configuration', ...raft.history.current });
  if (raft.role.kind === 'follower') raft.role.deadline = randomDeadline(raft);
}

/**
 * Evicts entries that are applied and durable from memory. Early eviction lets the young-generation collector free
 * them. A leader evicts the entries that all active followers have, and keeps up to `cache_bytes` for followers that
 * lag. Other nodes keep a small cache in case they become the leader.
 */
function trim(raft: Raft): void {
  const { log, disk, applied, options, role } = raft;
  const { cache_bytes: most } = options.bounds;
  const done = Math.min(applied, disk.persisted);
  if (role.kind !== 'leader') return log.trim(done, most * FOLLOWER_CACHE_SHARE);
  log.trim(Math.min(done, lowestMatch(raft, role)), 0);
  log.trim(done, most);
}

/**
 * Returns the commit index, capped at the durable index, so that the tables are never ahead of the log after a restart.
 */
function durableCommit({ commit, disk }: Raft): number {
  return Math.min(commit, disk.persisted);
}

/** Returns the hard state to persist. Its commit index covers only entries that are durable on this node. */
function hardStateOf(raft: Raft): HardState {
  return { term: raft.term, vote: raft.vote, commit: durableCommit(raft) };
}

function restore(options: CoreOptions, now: number): Raft {
  const { restored, id, store, random } = options;
  const { hard, floor, last, terms, applied, configurations } = restored;
  invariant(applied <= last.index, 'more was applied than the log holds');
  const follower: Follower = {
    kind: 'follower',
    leader: undefined,
    heard: now,
    deadline: Number.POSITIVE_INFINITY,
    quiesced: false,
  };
  const raft: Raft = {
    id,
    store,
    options,
    log: new RaftLog(floor, last, terms),
    history: new ConfigurationHistory(floor.index, configurations),
    disk: new Disk(last.index),
    outbox: new Outbox(),
    waiting: new PendingRequests(),
    forwarded: new ForwardedReads(Math.floor(random() * FIRST_REQUEST_NUMBER_MAX)),
    suspected: new Set(),
    now,
    term: hard.term,
    vote: hard.vote,
    // The stored commit index may be ahead of a log that lost its tail, so cap it at the last index.
    commit: Math.max(floor.index, applied, Math.min(hard.commit, last.index)),
    applied: Math.max(applied, floor.index),
    role: follower,
    stale: false,
    summoned: false,
    election: undefined,
    ledAt: now,
    elections: 0,
    question: Math.floor(random() * FIRST_REQUEST_NUMBER_MAX),
  };
  follower.deadline = randomDeadline(raft);
  return raft;
}
