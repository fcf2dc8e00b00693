/** Reads the resources and the current load of this machine. */
import { randomInt } from 'node:crypto';
import { statfs } from 'node:fs/promises';
import * as os from 'node:os';
import type { Load, Report } from '../../protocols/fleet/report.ts';

interface Ticks {
  readonly idle: number;
  readonly all: number;
}

/** The OS functions that this module uses. Tests replace them. */
export type System = Pick<
  typeof os,
  'cpus' | 'freemem' | 'totalmem' | 'loadavg' | 'hostname' | 'networkInterfaces'
> & {
  /**
   * A random number that distinguishes this process from earlier ones. The PID cannot, because it is the same after
   * each start in a container.
   */
  readonly process: number;
};

const REAL: System = { ...os, process: randomInt(2 ** 47) };

const MIB = 2 ** 20;

export class HostMonitor {
  readonly #system: System;
  /** A path on the disk whose usage is reported. */
  readonly #path: string;
  #ticks: Ticks;

  constructor(path: string, system: System = REAL) {
    this.#path = path;
    this.#system = system;
    this.#ticks = ticksOf(system);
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
      cpu_milli: this.#system.cpus().length * 1000,
      memory_mib: Math.floor(this.#system.totalmem() / MIB),
    };
  }

  /** Returns the current load. CPU usage is averaged since the previous call. */
  async load(): Promise<Load> {
    const { freemem, totalmem, loadavg } = this.#system;
    const before = this.#ticks;
    this.#ticks = ticksOf(this.#system);
    const all = this.#ticks.all - before.all;
    return {
      cpu_percent: percent(all - (this.#ticks.idle - before.idle), all),
      memory_percent: percent(totalmem() - freemem(), totalmem()),
      disk_percent: await diskPercent(this.#path),
      load_average_1m: tenths(loadavg()[0] ?? 0),
      gpu_percent: null,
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

function ticksOf({ cpus }: System): Ticks {
  const times = cpus().map((cpu) => cpu.times);
  const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);
  return {
    idle: sum(times.map(({ idle }) => idle)),
    all: sum(times.flatMap((time) => Object.values(time))),
  };
}

async function diskPercent(path: string): Promise<number> {
  try {
    const { blocks, bavail } = await statfs(path);
    return percent(blocks - bavail, blocks);
  } catch {
    // Report 0 if the disk cannot be measured, so that the other values are still sent.
    return 0;
  }
}

function percent(part: number, whole: number): number {
  return whole <= 0 ? 0 : tenths(Math.min(100, Math.max(0, (100 * part) / whole)));
}

function tenths(number: number): number {
  return Math.round(number * 10) / 10;
}
