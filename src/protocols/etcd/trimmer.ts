/**
 * Decides which blocks the leader deletes from etcd. A block may go once a majority of the voters has it on disk. It
 * stays for up to a minute longer while a member that answers still lacks it, because reading from etcd spares the
 * other nodes. A member that does not answer catches up from its peers when it returns.
 */
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Member } from '../../log/format/members.ts';
import type { Trim } from './appender.ts';
import type { HeadFields } from './layout.ts';
import type { Answer } from './progress.ts';

const INTERVAL_MS: Milliseconds = 1_000;
const GRACE_MS: Milliseconds = 60_000;
/** Slow members are waited for only while etcd holds less than this. */
const GRACE_BYTES = 64 * 1024 * 1024;
const MARKS_MAX = 128;

/** The end of a block, and when the leader noted it. */
interface Mark extends Trim {
  readonly at: Milliseconds;
}

export class Trimmer {
  readonly #clock: Clock;
  #marks: Mark[] = [];
  #notBefore = Number.NEGATIVE_INFINITY;
  #lacksMajority = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Reports whether there are blocks to delete, and enough voters to get there. */
  hasWork({ trimmed, index }: HeadFields): boolean {
    return trimmed < index && !this.#lacksMajority;
  }

  isDue({ trimmed, index }: HeadFields): boolean {
    return trimmed < index && this.#clock.monotonic() >= this.#notBefore;
  }

  /** Returns how far the log may be trimmed, or undefined if nothing can be deleted now. */
  plan(head: HeadFields, voters: readonly Member[], answers: readonly Answer[]): Trim | undefined {
    const now = this.#clock.monotonic();
    this.#notBefore = now + INTERVAL_MS;
    this.#mark(head, now);
    const byMajority = heldByMajority(voters, answers);
    this.#lacksMajority = byMajority === undefined;
    const byAll = Math.min(
      ...answers.filter(({ isMember }) => isMember).map(({ durable }) => durable),
    );
    const isCrowded = head.written - head.freed > GRACE_BYTES;
    const isWaitedFor = ({ trimmed, at }: Mark): boolean =>
      trimmed > byAll && now - at < GRACE_MS && !isCrowded;
    const mark = this.#marks.findLast(
      (each) => each.trimmed <= (byMajority ?? 0) && !isWaitedFor(each),
    );
    return mark && { trimmed: mark.trimmed, freed: mark.freed };
  }

  #mark({ index, written, trimmed }: HeadFields, at: Milliseconds): void {
    const kept = this.#marks.filter((mark) => mark.trimmed > trimmed);
    if (kept.at(-1)?.trimmed === index) this.#marks = kept;
    else this.#marks = [...kept.slice(0, MARKS_MAX - 1), { trimmed: index, freed: written, at }];
  }
}

/** Returns the last index that a majority of the voters has on disk, or undefined if no majority has answered. */
function heldByMajority(voters: readonly Member[], answers: readonly Answer[]): number | undefined {
  return answersOf(voters, answers)[Math.floor(voters.length / 2)]?.durable;
}

/** Returns the answers of these members, the longest log first. */
export function answersOf(
  members: readonly Member[],
  answers: readonly Answer[],
): readonly Answer[] {
  return answers
    .filter(({ id, isMember }) => isMember && members.some((member) => member.id === id))
    .sort((one, other) => other.durable - one.durable);
}
