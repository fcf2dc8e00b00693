/**
 * The mark by which the processes of an item are found after they have left its session and lost their parent.
 *
 * A mark has 18 digits: nine random ones for the worker, and nine that count its items. Processes inherit it twice:
 *
 * - in the environment, which a process can clear or overwrite (`env -i`, setproctitle);
 * - on Linux, as the soft value of RLIMIT_LOCKS. The kernel has not enforced that limit since 2.4.25 (getrlimit(2)),
 *   keeps it across fork, exec and setsid, and shows it in /proc. Unlike a cgroup, it needs no privilege.
 */
import { execFile } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { promisify } from 'node:util';

export const MARK_VARIABLE = 'QUORATE_WORK_MARK';
const IN_ENVIRONMENT = new RegExp(`(?:^|[\\0 ])${MARK_VARIABLE}=(\\d{18})`, 'g');
const IN_LIMITS = /^Max file locks +(\d{18}) /gm;
/** From util-linux. It sets the limit and then executes the command in the same process. */
const PRLIMIT = '/usr/bin/prlimit';

export function marksInEnvironment(text: string): readonly string[] {
  return [...text.matchAll(IN_ENVIRONMENT)].map(([, mark]) => String(mark));
}

export function marksInLimits(text: string): readonly string[] {
  return [...text.matchAll(IN_LIMITS)].map(([, mark]) => String(mark));
}

export class Marker {
  /** The first digits of all marks of this worker. */
  readonly prefix = String(randomInt(1e8, 1e9));
  readonly usesLimit: boolean;
  #count = 0;

  constructor(usesLimit: boolean) {
    this.usesLimit = usesLimit;
  }

  /** Returns a marker that uses the limit if this machine allows it. */
  static async probe(): Promise<Marker> {
    const words = [`--locks=${'9'.repeat(18)}:`, '--', PRLIMIT, '--version'];
    try {
      await promisify(execFile)(PRLIMIT, words, { env: {} });
      return new Marker(true);
    } catch {
      return new Marker(false);
    }
  }

  next(): string {
    this.#count = (this.#count + 1) % 1e9;
    return this.prefix + String(this.#count).padStart(9, '0');
  }

  /** Returns the command line that runs `words` with the mark in its limits. */
  wrap(mark: string, words: readonly string[]): readonly string[] {
    return this.usesLimit ? [PRLIMIT, `--locks=${mark}:`, '--', ...words] : words;
  }
}
