/** Measures the CPUs that this process may use: all of the host's, those of its affinity mask, or a cgroup's quota. */
import type { CpuInfo } from 'node:os';
import type { Cgroups, CpuQuota } from './cgroup.ts';
import type { System } from './host-system.ts';

export interface CpuReading {
  /** The busy share of the usable CPUs, from 0 to 1. */
  readonly busy: number;
  /** The load average per CPU. */
  readonly loadPerCpu: number;
}

/** Counters of CPU time. Only the differences between two readings have a meaning. */
interface Ticks {
  readonly source: 'host' | 'affinity' | 'quota';
  readonly busy: number;
  readonly all: number;
}

export class CpuMeter {
  readonly #system: System;
  readonly #cgroups: Cgroups;
  #ticks: Ticks;

  constructor(system: System, cgroups: Cgroups) {
    this.#system = system;
    this.#cgroups = cgroups;
    this.#ticks = this.#readTicks();
  }

  /** The number of usable CPUs. A quota can make it a fraction. */
  get count(): number {
    const quota = this.#cgroups.cpuQuota();
    const parallelism = this.#system.availableParallelism();
    // Some versions of Node round the quota into `availableParallelism`, and others ignore it.
    return quota === undefined
      ? parallelism
      : Math.min(quota.cpus, this.#allowed().length || parallelism);
  }

  /** Returns the usage since the previous call. */
  read(): CpuReading {
    const before = this.#ticks;
    this.#ticks = this.#readTicks();
    const busy = this.#busySince(before);
    const [load = 0] = this.#system.loadavg();
    const ofHost = load / (this.#system.cpus().length || this.count);
    // The kernel has one load average for the whole host. A confined process must not report its neighbours' load.
    return { busy, loadPerCpu: this.#ticks.source === 'host' ? ofHost : Math.min(ofHost, busy) };
  }

  #busySince(before: Ticks): number {
    const { source, busy, all } = this.#ticks;
    if (source !== before.source || all <= before.all) return 0;
    const cpus = source === 'quota' ? this.count : 1;
    return Math.min(1, Math.max(0, (busy - before.busy) / (all - before.all) / cpus));
  }

  #readTicks(): Ticks {
    const quota = this.#cgroups.cpuQuota();
    const cpus = this.#system.cpus();
    if (this.#isBinding(quota, cpus))
      return { source: 'quota', busy: quota.usedMs, all: this.#system.clock.monotonic() };
    const allowed = new Set(this.#allowed());
    const own = cpus.filter((_cpu, index) => allowed.has(index));
    const isPinned = own.length < cpus.length && own.length === this.#system.availableParallelism();
    return isPinned ? ticksOf('affinity', own) : ticksOf('host', cpus);
  }

  #isBinding(quota: CpuQuota | undefined, cpus: readonly CpuInfo[]): quota is CpuQuota {
    if (quota === undefined || Number.isNaN(quota.usedMs)) return false;
    return quota.cpus < (this.#allowed().length || cpus.length);
  }

  /** Returns the numbers of the CPUs in the affinity mask. Empty on systems other than Linux. */
  #allowed(): readonly number[] {
    const status = this.#system.readText('/proc/self/status');
    const list = /^Cpus_allowed_list:(.*)$/m.exec(status)?.[1] ?? '';
    return [...list.matchAll(/(\d+)(?:-(\d+))?/g)].flatMap(([, first, last = first]) =>
      Array.from({ length: Number(last) - Number(first) + 1 }, (_none, n) => Number(first) + n),
    );
  }
}

function ticksOf(source: Ticks['source'], cpus: readonly CpuInfo[]): Ticks {
  const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);
  const all = sum(cpus.flatMap(({ times }) => Object.values(times)));
  return { source, all, busy: all - sum(cpus.map(({ times }) => times.idle)) };
}
