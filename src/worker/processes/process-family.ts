/**
 * Finds and stops the processes of an item. A process is a member if it carries the item's mark, is in the session of
 * the command, descends from a member, or was a member at the previous scan.
 *
 * ```
 *  stop ─▶ SIGTERM to each member, once ─▶ grace ─▶ SIGKILL until no member is left
 * ```
 */
import { sleep } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { ListProcesses, ProcessEntry } from './process-table.ts';

export interface ProcessHost {
  readonly clock: Clock;
  readonly list: ListProcesses;
  /** Signals a process, or a group if `pid` is negative. Returns false if there is none. */
  readonly kill: (pid: number, signal: NodeJS.Signals | 0) => boolean;
}

const POLL_MS_MIN: Milliseconds = 10;
const POLL_MS_MAX: Milliseconds = 250;
/** How long after SIGKILL a process counts as stuck. */
const STUCK_MS: Milliseconds = 10_000;

export class ProcessFamily {
  readonly #host: ProcessHost;
  readonly #mark: string;
  /** The pids of commands, which are also their session and group ids. */
  #leaders: readonly number[];
  #known: ReadonlySet<string> = new Set();
  #lastSignal: NodeJS.Signals | undefined;

  /** @param mark a mark, or the prefix of several */
  constructor(host: ProcessHost, mark: string, leaders: readonly number[]) {
    this.#host = host;
    this.#mark = mark;
    this.#leaders = leaders;
  }

  /** Returns the living members. If processes cannot be listed, each command's group stands for its members. */
  async scan(): Promise<readonly ProcessEntry[]> {
    const all = await this.#host.list().catch(() => undefined);
    if (all === undefined) return this.#livingGroups();
    const roots = all.filter((entry) => this.#isRoot(entry));
    const members = withDescendants(roots, all);
    this.#known = new Set(members.map(({ identity }) => identity));
    // The kernel may give the id of an empty session to a stranger.
    this.#leaders = this.#leaders.filter((pid) => members.some(({ session }) => session === pid));
    return members;
  }

  /**
   * Resolves when no member is left. Processes that start during the grace get no SIGTERM, because they may be saving
   * the job's state.
   * @param onStuck called once with the pids that outlast SIGKILL. The wait continues, since they may hold a GPU.
   */
  async stop(graceMs: Milliseconds, onStuck: (pids: readonly number[]) => void): Promise<void> {
    const members = await this.scan();
    if (members.length === 0) return;
    this.#signal(members, 'SIGTERM');
    const kill = (left: readonly ProcessEntry[]): void => this.#signal(left, 'SIGKILL');
    await this.waitWhile(this.#lasts(graceMs));
    const stuck = await this.waitWhile(this.#lasts(STUCK_MS), kill);
    if (stuck.length === 0) return;
    onStuck(stuck.map(({ pid }) => pid));
    await this.waitWhile(() => true, kill);
  }

  /** Scans until no member is left or `isPatient` returns false. Returns the remaining members. */
  async waitWhile(
    isPatient: () => boolean,
    onScan?: (members: readonly ProcessEntry[]) => void,
  ): Promise<readonly ProcessEntry[]> {
    for (let delay = POLL_MS_MIN; ; delay = Math.min(2 * delay, POLL_MS_MAX)) {
      const members = await this.scan();
      if (isOver(members, isPatient)) return members;
      onScan?.(members);
      await sleep(this.#host.clock, delay);
    }
  }

  /** Signal 0 also finds zombies, which may never be reaped, so a group counts as gone after SIGKILL. */
  #livingGroups(): readonly ProcessEntry[] {
    const groups = this.#lastSignal === 'SIGKILL' ? [] : this.#leaders;
    return groups.filter((pid) => this.#host.kill(-pid, 0)).map(entryOfGroup);
  }

  #lasts(duration: Milliseconds): () => boolean {
    const { clock } = this.#host;
    const end = clock.monotonic() + duration;
    return () => clock.monotonic() < end;
  }

  #isRoot({ session, identity, marks }: ProcessEntry): boolean {
    return (
      this.#leaders.includes(session) ||
      this.#known.has(identity) ||
      marks.some((mark) => mark.startsWith(this.#mark))
    );
  }

  /** Signals a group as a whole if it is known to be the item's, which also reaches a child forked since the scan. */
  #signal(members: readonly ProcessEntry[], signal: NodeJS.Signals): void {
    this.#lastSignal = signal;
    const groups = new Set([...this.#leaders, ...members.map(({ pid }) => pid)]);
    const targets = members.map(({ pid, group }) => (groups.has(group) ? -group : pid));
    for (const target of new Set(targets)) this.#host.kill(target, signal);
  }
}

function isOver(members: readonly ProcessEntry[], isPatient: () => boolean): boolean {
  return members.length === 0 || !isPatient();
}

function withDescendants(
  roots: readonly ProcessEntry[],
  all: readonly ProcessEntry[],
): readonly ProcessEntry[] {
  const members = new Set(roots);
  // Iterating over a set also visits the elements that are added meanwhile.
  for (const { pid } of members)
    for (const child of all.filter(({ parent }) => parent === pid)) members.add(child);
  return [...members];
}

function entryOfGroup(pid: number): ProcessEntry {
  return { pid, parent: 0, group: pid, session: pid, identity: '', marks: [] };
}

/** The `kill` of a real machine. A process of another user cannot be signalled, but exists. */
export function killProcess(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
