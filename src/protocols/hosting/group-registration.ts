/**
 * Records the lifecycle of other groups in `main`. The leader of `main` records the initial members of a created group.
 * The leader of a sealed group records its last entry and the digest of its outcomes.
 *
 * ```
 *  created, and all its voters are members of main ─▶ found_group
 *  the status of a job has changed ─────────────────▶ summarize_groups
 *  a job in a gate's group has parts in job/<id> ───▶ note_gate_jobs
 *  sealed, and main has not recorded it yet ────────▶ job_sealed
 * ```
 *
 * Each round checks what `main` still lacks, so a lost command is proposed again in the next round.
 */
import type { Log } from '../../log/log.ts';
import { type Member, membersById, pickMembers } from '../../log/format/members.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import {
  GATE_JOBS_MAX,
  GATE_JOBS_SINCE,
  type GateJob,
  unnotedJobs,
} from '../../projections/groups/gate-jobs.ts';
import { type GroupMember, GROUPS, liveGroup } from '../../projections/groups/group-table.ts';
import { sealOf } from '../../projections/groups/seal.ts';
import type { ReadonlyTables } from '../../projections/state-machine/projection.ts';
import {
  isNewSummary,
  jobCounts,
  SUMMARIES_MAX,
  SUMMARIES_SINCE,
  type SummaryRow,
} from '../../projections/groups/summaries.ts';
import { rulesInForce } from '../../projections/state-machine/rules.ts';
import type { Group } from '../group/group.ts';
import { SEALED_LOGS_SINCE } from '../../projections/groups/sealed-logs.ts';
import { termAt } from './sealed-copy.ts';

/** The number of groups founded per round. Each applied `found_group` triggers another round. */
const FOUNDINGS_MAX = 100;

/** How long a round waits for a proposal. A partitioned leader does not respond until it is reconnected. */
const PROPOSAL_TIMEOUT_MS: Milliseconds = 5_000;

/** The data of a `found_group` command. */
type Founding = Readonly<{ group: string; incarnation: number; members: readonly GroupMember[] }>;

interface RegistrationOptions {
  readonly main: Group;
  readonly log: Log;
  readonly clock: Clock;
  readonly sealedRetention: Milliseconds;
}

export class GroupRegistration {
  readonly #options: RegistrationOptions;
  readonly #main: Group;
  /** Callbacks that end the wait for each proposal in flight. */
  readonly #pendingWaits = new Set<() => void>();
  #stopped = false;

  constructor(options: RegistrationOptions) {
    this.#options = options;
    this.#main = options.main;
  }

  /** Proposes `found_group` for created groups. Resolves when every proposal has finished or timed out. */
  async foundGroups(): Promise<void> {
    await Promise.all(this.#foundings().map((data) => this.#propose('found_group', data)));
  }

  /**
   * Proposes summaries, the jobs of gates, and seals. Resolves when every proposal has finished or timed out.
   * @param awake the loaded groups.
   */
  async report(awake: readonly Group[]): Promise<void> {
    const leading = awake.filter((group) => group.isLeader);
    const summaries = leading
      .filter((group) => this.#hasNewSummary(group))
      .slice(0, SUMMARIES_MAX)
      .map(summaryOf);
    if (summaries.length > 0) await this.#propose('summarize_groups', { summaries });
    const jobs = leading.flatMap((group) => this.#unnotedJobs(group)).slice(0, GATE_JOBS_MAX);
    if (jobs.length > 0) await this.#propose('note_gate_jobs', { jobs });
    // Record a seal only after the last summary, because the group has no leader to send that summary afterwards.
    const summarized = leading.filter((group) => !this.#hasNews(group));
    await Promise.all(summarized.map((group) => this.#proposeSeal(group)));
  }

  /** Reports whether `main` is up to date on a group. Until then the group must stay loaded. */
  isReported(group: Group): boolean {
    return sealOf(group.machine.tables) === undefined && !this.#hasNews(group);
  }

  #hasNews(group: Group): boolean {
    return this.#hasNewSummary(group) || this.#unnotedJobs(group).length > 0;
  }

  #unnotedJobs({ id: { id }, machine }: Group): readonly GateJob[] {
    const isGate = liveGroup(this.#tables, id)?.kind === 'gate';
    return isGate && rulesInForce(this.#tables) >= GATE_JOBS_SINCE
      ? unnotedJobs(this.#tables, id, machine.tables)
      : [];
  }

  #hasNewSummary(group: Group): boolean {
    return (
      rulesInForce(this.#tables) >= SUMMARIES_SINCE && isNewSummary(this.#tables, summaryOf(group))
    );
  }

  /** Stops proposing, and stops waiting for proposals in flight. */
  stop(): void {
    this.#stopped = true;
    for (const end of this.#pendingWaits) end();
  }

  get #tables(): ReadonlyTables {
    return this.#main.machine.tables;
  }

  /** Returns the groups to found. A group is deferred until all its voters are members of `main`. */
  #foundings(): readonly Founding[] {
    if (!this.#main.isLeader) return [];
    const foundings: Founding[] = [];
    const created = this.#tables.of(GROUPS).select('by_state', ['created']);
    for (const { id, incarnation, voters } of created) {
      const members = this.#membersFor(voters);
      if (members !== undefined) foundings.push({ group: id, incarnation, members });
    }
    return foundings.slice(0, FOUNDINGS_MAX);
  }

  #membersFor(voters: readonly string[]): readonly GroupMember[] | undefined {
    const known = this.#main.members();
    if (voters.length === 0) return known.voters.map(plain);
    const members = pickMembers(membersById(known), voters);
    return members.length === voters.length ? members.map(plain) : undefined;
  }

  async #proposeSeal(group: Group): Promise<void> {
    const seal = sealOf(group.machine.tables);
    if (seal === undefined || liveGroup(this.#tables, group.id.id) === undefined) return;
    const { sealed_index: index } = seal;
    // The engines stop when `main` records the seal, and the log is then copied from disks alone.
    if (group.isStored(index)) await this.#proposeSealAt(group, index);
  }

  async #proposeSealAt(group: Group, index: number): Promise<void> {
    const { id, incarnation } = group.id;
    const root = await group.history.digestAt(index);
    const sealed = { group: id, incarnation, index, root };
    const rules = Math.max(rulesInForce(this.#tables), rulesInForce(group.machine.tables));
    await (rules < SEALED_LOGS_SINCE
      ? this.#propose('job_sealed', sealed)
      : this.#proposeRetainedSeal(group, sealed));
  }

  async #proposeRetainedSeal(group: Group, sealed: { readonly index: number }): Promise<void> {
    const { log, sealedRetention: retention_ms } = this.#options;
    // Peers may have committed the seal before it reached this node's disk.
    await log.flush();
    const term = await termAt(log, group.id, sealed.index);
    // An installed snapshot replaced the seal entry here. Transfer leadership, because the snapshot's sender has the
    // entry.
    if (term === undefined)
      void group.transfer(undefined, 'it lacks the entry of the seal').catch(() => undefined);
    else await this.#propose('job_sealed', { ...sealed, kept: { term, retention_ms } });
  }

  async #propose(type: string, data: Readonly<Record<string, unknown>>): Promise<void> {
    if (this.#stopped) return;
    await this.#waitWithTimeout(this.#main.propose({ type, data, actor: 'engine' }, 'control'));
  }

  /**
   * Waits for a proposal, with a timeout. Without a quorum `main` never responds, which must not block shutdown or the
   * next round.
   */
  #waitWithTimeout(answer: Promise<unknown>): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = (): void => {
        cancel();
        this.#pendingWaits.delete(end);
        resolve();
      };
      const cancel = this.#options.clock.after(PROPOSAL_TIMEOUT_MS, end);
      this.#pendingWaits.add(end);
      answer.catch(reject).finally(end);
    });
  }
}

function summaryOf({ id: { id: group, incarnation }, machine }: Group): SummaryRow {
  return { group, incarnation, index: machine.position.index, ...jobCounts(machine.tables) };
}

function plain({ id, store, addresses }: Member): GroupMember {
  return { id, store, addresses: [...addresses] };
}
