/** Measures the CPU use of unrelated processes, which distorts results. A round starts only on an idle machine. */
import { setTimeout as pause } from 'node:timers/promises';
import { busySeconds, cpuSeconds } from '../../../test/support/processes/process-figures.ts';

/** The share of one core that others may use; the kernel's own writeback takes up to a quarter. */
export const OTHERS_MAX = 0.3;
const WINDOW_MS = 1000;
const WAIT_MS_MAX = 60_000;

export class Busy extends Error {}

/** Measures the share of a core used since `start` by all processes except this one and `own`. */
export class OthersLoad {
  readonly #since = performance.now();
  readonly #busy = busySeconds();
  readonly #own: number;

  private constructor(own: number) {
    this.#own = own;
  }

  static async start(own: readonly number[]): Promise<OthersLoad> {
    return new OthersLoad(await ownSeconds(own));
  }

  async share(own: readonly number[]): Promise<number> {
    const elapsed = (performance.now() - this.#since) / 1000;
    const used = busySeconds() - this.#busy - ((await ownSeconds(own)) - this.#own);
    return Math.max(0, used / elapsed);
  }
}

async function ownSeconds(own: readonly number[]): Promise<number> {
  const each = await Promise.all([process.pid, ...own].map(cpuSeconds));
  return each.reduce((sum, seconds) => sum + seconds, 0);
}

/** Waits until the machine is idle for a second, unless `force` is set. Throws Busy after a minute. */
export async function quiet(force: boolean): Promise<void> {
  if (force) return;
  const until = performance.now() + WAIT_MS_MAX;
  for (let share = await othersNow(); share > OTHERS_MAX; share = await othersNow())
    if (performance.now() > until)
      throw new Busy(
        `other processes use ${Math.round(share * 100)} % of a core; stop them, or pass --force`,
      );
}

async function othersNow(): Promise<number> {
  const others = await OthersLoad.start([]);
  await pause(WINDOW_MS);
  return others.share([]);
}
