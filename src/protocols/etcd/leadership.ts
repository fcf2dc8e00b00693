/**
 * The duties of a group's leader other than appending: trimming etcd, changing the members and handing over.
 *
 * etcd commits without the voters, so a change of members is a single entry and needs no joint step. The voters matter
 * because they keep what etcd has deleted. A node may become one only if it has all of that.
 */
import { sleep } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { GroupId } from '../../log/format/group.ts';
import { includesMember, type Member } from '../../log/format/members.ts';
import type { Log } from '../../log/log.ts';
import {
  areValidMembers,
  type ConfigurationChange,
  type ProposalResult,
  type WantedMembers,
} from '../engine.ts';
import { CHANGE_IN_DOUBT, refuseChange } from '../replica/change-refusals.ts';
import { encodeMembers } from '../replica/configuration-entry.ts';
import type { Appender } from './appender.ts';
import type { Head } from './layout.ts';
import type { LocalLog } from './local-log.ts';
import type { Answer, Progress } from './progress.ts';
import { answersOf, Trimmer } from './trimmer.ts';

/** How long a leader that has resigned waits to learn who follows it. */
const SUCCESSION_MS: Milliseconds = 3_000;
const LOOK_MS: Milliseconds = 10;

export interface LeadershipOptions {
  readonly nodeId: string;
  readonly log: Log;
  readonly group: GroupId;
  readonly clock: Clock;
  readonly local: LocalLog;
  readonly appender: Appender;
  readonly progress: Progress;
  /** Returns the head if this node leads. */
  readonly led: () => Head | undefined;
  readonly leader: () => string | undefined;
  readonly isVoter: () => boolean;
  readonly propose: (frame: Buffer) => Promise<ProposalResult>;
}

export class Leadership {
  readonly #options: LeadershipOptions;
  readonly #trimmer: Trimmer;
  #isPolling = false;
  #isChanging = false;
  #stopped = false;

  constructor(options: LeadershipOptions) {
    this.#options = options;
    this.#trimmer = new Trimmer(options.clock);
  }

  /** Whether the group may be unloaded. A leader stays until its blocks are on the disks of the other nodes. */
  get isQuiet(): boolean {
    const head = this.#options.led();
    return !this.#isChanging && (head === undefined || !this.#trimmer.hasWork(head.fields));
  }

  /** Polls the members if that is due. The leader of `main` always polls, because it watches over the members. */
  async tick(head: Head): Promise<void> {
    const isDue = this.#options.group.incarnation === 0 || this.#trimmer.isDue(head.fields);
    if (this.#isPolling || !isDue) return;
    this.#isPolling = true;
    const answers = await this.#options.progress.poll();
    this.#isPolling = false;
    this.#trim(answers);
    this.#resignIfUnfit(answers);
  }

  change(wanted: WantedMembers): Promise<ConfigurationChange> {
    if (!areValidMembers(wanted)) return Promise.resolve(refuseChange('invalid_members'));
    return this.#exclusively((answers, head) => this.#change(wanted, answers, head));
  }

  transfer(to: string | undefined, why = 'it was asked to'): Promise<ConfigurationChange> {
    const { nodeId, led } = this.#options;
    if (to === nodeId && led() !== undefined) return Promise.resolve({ kind: 'changed', index: 0 });
    return this.#exclusively((answers) => this.#transfer(to, why, answers));
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Runs one change or transfer at a time, with fresh answers of the members. */
  async #exclusively(
    work: (answers: readonly Answer[], head: Head) => Promise<ConfigurationChange>,
  ): Promise<ConfigurationChange> {
    const { progress, led } = this.#options;
    if (this.#isChanging) return refuseChange('change_pending');
    this.#isChanging = true;
    try {
      const answers = await progress.poll();
      const head = led();
      return head === undefined ? refuseChange('not_leader') : await work(answers, head);
    } finally {
      this.#isChanging = false;
    }
  }

  #trim(answers: readonly Answer[]): void {
    const { led, local, appender } = this.#options;
    const head = led();
    if (head === undefined || !this.#trimmer.isDue(head.fields)) return;
    const trim = this.#trimmer.plan(head.fields, local.members().voters, answers);
    if (trim !== undefined) appender.trim(trim);
  }

  /** A leader whose disk stalls keeps its lease, but soon refuses all work. */
  #resignIfUnfit(answers: readonly Answer[]): void {
    const { log, isVoter } = this.#options;
    const [successor] = this.#successors(answers);
    if (!isVoter()) void this.#resign(successor, 'it is no longer a voter');
    else if (successor !== undefined && log.usage().disk_is_silent)
      void this.#resign(successor, 'its disk does not answer');
  }

  async #change(
    wanted: WantedMembers,
    answers: readonly Answer[],
    head: Head,
  ): Promise<ConfigurationChange> {
    const { local, propose } = this.#options;
    if (!keepsEntries(wanted.voters, local.members().voters, answers, head.fields.trimmed))
      return refuseChange('not_caught_up');
    const result = await propose(encodeMembers({ ...wanted, outgoing: [] }, wanted.actor));
    this.#resignIfUnfit(answers);
    if (result.kind === 'committed') return { kind: 'changed', index: result.index };
    return result.kind === 'unknown' ? CHANGE_IN_DOUBT : refuseChange('uncommitted_full');
  }

  async #transfer(
    to: string | undefined,
    why: string,
    answers: readonly Answer[],
  ): Promise<ConfigurationChange> {
    const successor = this.#successors(answers).find((id) => to === undefined || id === to);
    if (successor === undefined)
      return refuseChange(this.#isOtherVoter(to) ? 'not_caught_up' : 'unknown_member');
    await this.#resign(successor, why);
    return (await this.#nextLeader()) === successor
      ? { kind: 'changed', index: 0 }
      : CHANGE_IN_DOUBT;
  }

  #isOtherVoter(wanted: string | undefined): boolean {
    const { local, nodeId } = this.#options;
    return local.members().voters.some(({ id }) => id !== nodeId && id === (wanted ?? id));
  }

  /** Returns the other voters that could take over from etcd alone, the most up-to-date one first. */
  #successors(answers: readonly Answer[]): readonly string[] {
    const { local, nodeId, led } = this.#options;
    const trimmed = led()?.fields.trimmed ?? Number.POSITIVE_INFINITY;
    return answersOf(local.members().voters, answers)
      .filter(
        ({ id, phase, durable }) => id !== nodeId && phase !== 'starting' && durable >= trimmed,
      )
      .map(({ id }) => id);
  }

  async #resign(successor: string | undefined, reason: string): Promise<void> {
    const { nodeId, appender, led } = this.#options;
    const why = `leadership was handed to it by ${nodeId}: ${reason}`;
    if (led() !== undefined) await appender.resign({ successor: successor ?? '', why });
  }

  async #nextLeader(): Promise<string | undefined> {
    const { clock, leader } = this.#options;
    const until = clock.monotonic() + SUCCESSION_MS;
    while (!this.#stopped && leader() === undefined && clock.monotonic() < until)
      await sleep(clock, LOOK_MS);
    return leader();
  }
}

/** Reports whether each added voter has what etcd has deleted, and whether any voter that stays has it. */
function keepsEntries(
  wanted: readonly Member[],
  present: readonly Member[],
  answers: readonly Answer[],
  trimmed: number,
): boolean {
  const holders = answersOf(wanted, answers).filter(({ durable }) => durable >= trimmed);
  const added = wanted.filter((voter) => !includesMember(present, voter));
  return holders.length > 0 && added.every((voter) => holders.some(({ id }) => id === voter.id));
}
