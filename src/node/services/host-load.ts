/** Reads the resources and the current load of this machine, or of the part of it that this process may use. */
import type { Load, Report } from '../../protocols/fleet/report.ts';
import { Cgroups } from './cgroup.ts';
import { CpuMeter } from './host-cpu.ts';
import { MemoryMeter } from './host-memory.ts';
import { REAL_SYSTEM, type System } from './host-system.ts';
import { Sampler } from './sampler.ts';

const MIB = 2 ** 20;

/** Shares from 0 to 1. NaN if the driver does not report the value. */
export interface GpuUse {
  readonly busy: number;
  readonly memory: number;
}

export interface HostMonitorOptions {
  /** The CPUs that the machine is registered with, in thousandths. Default: all that are usable. */
  readonly cpuMilli?: number | undefined;
  readonly readGpus?: (() => Promise<GpuUse>) | undefined;
  readonly system?: System;
}

export class HostMonitor {
  readonly #system: System;
  readonly #cpuMilli: number;
  readonly #cpu: CpuMeter;
  readonly #memory: MemoryMeter;
  readonly #disk: Sampler<number>;
  readonly #gpus: Sampler<GpuUse>;

  /** @param path a path on the disk whose usage is reported */
  constructor(path: string, options: HostMonitorOptions = {}) {
    const { system = REAL_SYSTEM, cpuMilli, readGpus } = options;
    const cgroups = new Cgroups(system.readText);
    this.#system = system;
    this.#cpu = new CpuMeter(system, cgroups);
    this.#memory = new MemoryMeter(system, cgroups);
    this.#disk = new Sampler(system.clock, () => readDisk(system, path));
    this.#gpus = new Sampler(system.clock, async () => readGpus?.());
    this.#cpuMilli = cpuMilli ?? this.resources.cpu_milli;
  }

  /** Identifies the machine and the process in heartbeats. */
  get origin(): Pick<Report, 'machine' | 'process'> {
    const { process } = this.#system;
    return { machine: this.#name, process };
  }

  get hostName(): string {
    return this.#system.hostname();
  }

  get resources(): { readonly cpu_milli: number; readonly memory_mib: number } {
    return {
      cpu_milli: Math.round(this.#cpu.count * 1000),
      memory_mib: Math.floor(this.#memory.limit / MIB),
    };
  }

  /**
   * Returns the current load. CPU usage is averaged since the previous call. A disk that cannot be measured is 0.
   * @param cpuMilli the CPUs that the machine is registered with, if another process may have changed them
   */
  async load(cpuMilli = this.#cpuMilli): Promise<Load> {
    const { busy, loadPerCpu } = this.#cpu.read();
    const [memory, disk = 0, gpus] = await Promise.all([
      this.#memory.read(),
      this.#disk.read(),
      this.#gpus.read(),
    ]);
    // The leader divides the load average by the registered CPUs, so a part of a machine reports its share of it.
    const cpus = Math.min(cpuMilli / 1000, this.#cpu.count);
    return {
      cpu_percent: percent(busy),
      memory_percent: percent(memory),
      disk_percent: percent(disk),
      load_average_1m: Math.round(loadPerCpu * cpus * 100) / 100,
      ...gpuFields(gpus),
    };
  }

  /** The machine's name. It includes an IP address, because cloned machines may share a host name. */
  get #name(): string {
    const { hostname, networkInterfaces } = this.#system;
    const addresses = Object.values(networkInterfaces()).flatMap((all) => all ?? []);
    const outer = addresses.find(({ internal }) => !internal);
    return outer === undefined ? hostname() : `${hostname()} at ${outer.address}`;
  }
}

/** Returns the used share as `df` counts it: blocks that are reserved for root are neither used nor available. */
async function readDisk({ statfs }: System, path: string): Promise<number> {
  const { blocks, bfree, bavail } = await statfs(path);
  return (blocks - bfree) / (blocks - bfree + bavail);
}

const UNKNOWN_GPU_USE: GpuUse = { busy: Number.NaN, memory: Number.NaN };

function gpuFields(use = UNKNOWN_GPU_USE): Pick<Load, 'gpu_percent' | 'gpu_memory_percent'> {
  return {
    gpu_percent: Number.isNaN(use.busy) ? null : percent(use.busy),
    ...(!Number.isNaN(use.memory) && { gpu_memory_percent: percent(use.memory) }),
  };
}

/** Converts a share into a percentage with one decimal. NaN becomes 0. */
function percent(share: number): number {
  return Math.round(Math.min(1, Math.max(0, share || 0)) * 1000) / 10;
}
