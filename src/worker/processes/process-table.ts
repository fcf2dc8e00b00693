/** Lists the living processes of this machine: from /proc on Linux, and from `ps` elsewhere. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { promisify } from 'node:util';
import { marksInEnvironment, marksInLimits } from './process-mark.ts';

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** The session id. `ps` on macOS does not print it, so the group id is used there. */
  readonly session: number;
  /** The pid with the start time. It tells a process from a later one that has the same pid. */
  readonly identity: string;
  readonly marks: readonly string[];
}

export type ListProcesses = () => Promise<readonly ProcessEntry[]>;

/** How often one scan lists /proc to find processes that were forked during the scan. */
const ROUNDS_MAX = 8;
const PS_LIMITS = { maxBuffer: 256 * 2 ** 20, timeout: 30_000 };
/** Indexes of the fields of /proc/PID/stat that follow the command name. See proc_pid_stat(5). */
const STAT = { state: 0, parent: 1, group: 2, session: 3, threads: 17, start: 19 } as const;

/** Returns the start time of this process in clock ticks, or undefined if /proc does not show this process. */
export function readOwnStart(): number | undefined {
  const text = readProcFile('self', 'stat');
  return text.startsWith(`${process.pid} `) ? Number(splitStat(text)[STAT.start]) : undefined;
}

/**
 * Returns a function that lists processes. Calls in one event-loop turn share a scan, which begins after all of them.
 * @param since the worker's `readOwnStart()`. Older processes cannot belong to an item, and are left out.
 */
export function openProcessTable(since: number | undefined): ListProcesses {
  let next: ReturnType<ListProcesses> | undefined;
  const scan: ListProcesses = async () => {
    await nextTurn();
    next = undefined;
    return since === undefined ? runPs() : scanProc(since);
  };
  return () => (next ??= scan());
}

/** A process may fork and exit between the listing and the read, so the listing is repeated until it has no new pid. */
async function scanProc(since: number): Promise<readonly ProcessEntry[]> {
  const seen = new Set<string>();
  const entries: (ProcessEntry | undefined)[] = [];
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    const fresh = readdirSync('/proc').filter((name) => /^\d+$/.test(name) && !seen.has(name));
    if (fresh.length === 0) break;
    for (const pid of fresh) entries.push(await readEntry(pid, since, seen));
  }
  return entries.filter((entry) => entry !== undefined);
}

async function readEntry(
  pid: string,
  since: number,
  seen: Set<string>,
): Promise<ProcessEntry | undefined> {
  seen.add(pid);
  const fields = splitStat(readProcFile(pid, 'stat'));
  const field = (name: keyof typeof STAT): number => Number(fields[STAT[name]]);
  // A zombie has freed its devices, unless only its main thread has exited.
  const isZombie = fields[STAT.state] === 'Z' && field('threads') <= 1;
  if (isZombie || !(field('start') >= since)) return undefined;
  return {
    pid: Number(pid),
    parent: field('parent'),
    group: field('group'),
    session: field('session'),
    identity: `${pid}@${field('start')}`,
    marks: await readMarks(pid),
  };
}

async function readMarks(pid: string): Promise<readonly string[]> {
  const marks = marksInLimits(readProcFile(pid, 'limits'));
  if (marks.length > 0) return marks;
  // This read waits for the memory lock of the process, so it must not run on the event loop.
  return marksInEnvironment(await readFile(`/proc/${pid}/environ`, 'latin1').catch(() => ''));
}

/** The command name is in parentheses, and may itself contain spaces and parentheses. */
function splitStat(text: string): readonly string[] {
  return text.slice(text.lastIndexOf(')') + 2).split(' ');
}

/** Returns '' if the process has exited or is hidden. */
function readProcFile(pid: string, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return '';
  }
}

async function runPs(): Promise<readonly ProcessEntry[]> {
  const withEnvironment = process.platform === 'darwin' ? '-E' : 'e';
  const words = ['-A', '-ww', '-o', 'pid=,ppid=,pgid=,stat=,lstart=,command=', withEnvironment];
  const options = { ...PS_LIMITS, env: { LC_ALL: 'C' } };
  return parsePs((await promisify(execFile)('/bin/ps', words, options)).stdout);
}

/** Matches `pid ppid pgid stat lstart command`, except for zombies. `lstart` is like `Sat Dec 26 11:08:12 2026`. */
const PS_LINE = /^ *(\d+) +(\d+) +(\d+) +[^Z ]\S* +(\w{3} \w{3} +\d+ [\d:]{8} \d{4})(.*)$/gm;

export function parsePs(text: string): readonly ProcessEntry[] {
  return [...text.matchAll(PS_LINE)].map(([, pid, parent, group, start, command]) => ({
    pid: Number(pid),
    parent: Number(parent),
    group: Number(group),
    session: Number(group),
    identity: `${pid}@${start}`,
    marks: marksInEnvironment(String(command)),
  }));
}
