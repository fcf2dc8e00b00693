/** Runs a load process that writes to one node at a fixed rate, and measures the node meanwhile. */
import { join } from 'node:path';
import { cpuSeconds } from '../../../test/support/processes/process-figures.ts';
import type { Settings } from '../harness/benchmark.ts';
import { quiet } from '../harness/quiet.ts';
import type { Latencies, Orders } from '../load/load.ts';
import { type LoadProgram, nextMessage, startLoad } from '../load/under-load.ts';
import type { Member } from '../systems/cluster.ts';

/** Entries per second. */
export const RATE = 1_000;

export interface Writes extends Pick<Orders, 'workload' | 'inFlight' | 'warmUpMs' | 'from'> {
  readonly program: LoadProgram;
  /** Starts with the measurement. `over` is aborted at its end, and the writes go on until this has returned. */
  readonly beside?: (over: AbortSignal) => Promise<void>;
}

export interface Measured {
  readonly latencies: Latencies;
  readonly perSecond: number;
  /** Shares of one core. */
  readonly nodeCpu: number;
  readonly loadCpu: number;
}

export async function writeSteadily(
  node: Member,
  { program, beside, ...writes }: Writes,
  settings: Settings,
): Promise<Measured> {
  const load = startLoad(program);
  const over = new AbortController();
  try {
    await nextMessage(load, 'ready');
    await quiet(settings.force);
    load.send({
      ...writes,
      urls: [node.url],
      rate: RATE,
      measuredMs: settings.seconds * 1000,
      commands: null,
      acknowledgements: join(node.directory, '..', 'acknowledged'),
    } satisfies Orders);
    await nextMessage(load, 'measuring');
    const before = cpuSeconds(node.pid);
    const measure = async (): Promise<Measured> => {
      const { latencies, done, elapsedMs, cpu } = await nextMessage(load, 'measured');
      const [seconds, used] = [elapsedMs / 1000, (await cpuSeconds(node.pid)) - (await before)];
      over.abort();
      return {
        latencies,
        perSecond: done / seconds,
        nodeCpu: used / seconds,
        loadCpu: cpu / seconds,
      };
    };
    const [measured] = await Promise.all([measure(), beside?.(over.signal)]);
    return measured;
  } finally {
    over.abort();
    load.kill('SIGKILL');
  }
}
