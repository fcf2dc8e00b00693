/** Measures the memory that this process may use. Caches that the kernel can drop count as available. */
import type { Cgroups } from './cgroup.ts';
import type { System } from './host-system.ts';
import { Sampler } from './sampler.ts';

export class MemoryMeter {
  readonly #system: System;
  readonly #cgroups: Cgroups;
  readonly #usedOnMac: Sampler<number>;

  constructor(system: System, cgroups: Cgroups) {
    this.#system = system;
    this.#cgroups = cgroups;
    this.#usedOnMac = new Sampler(system.clock, async () => parseVmStat(await system.vmStat()));
  }

  /** The usable memory in bytes. */
  get limit(): number {
    const ofGroup = this.#cgroups.memory()?.limit ?? Number.POSITIVE_INFINITY;
    return Math.min(this.#system.totalmem(), ofGroup, this.#limitOfNode);
  }

  /** Returns the share of `limit` that is not available, from 0 to 1. */
  async read(): Promise<number> {
    const { limit } = this;
    const used = (await this.#usedOnMac.read()) ?? limit - this.#available(limit);
    return used / limit;
  }

  /** Node reports the soft limit of cgroup v1, which is only a reservation, as if it were a limit. */
  get #limitOfNode(): number {
    const bytes = this.#system.constrainedMemory();
    return bytes > 0 && !this.#cgroups.isSoftLimit(bytes) ? bytes : Number.POSITIVE_INFINITY;
  }

  #available(limit: number): number {
    const { totalmem, freemem, availableMemory } = this.#system;
    // On macOS, `freemem` leaves out the caches.
    if (limit >= totalmem()) return Math.max(freemem(), availableMemory());
    const group = this.#cgroups.memory();
    // `availableMemory` counts a group's page cache as used, so it is only the fallback.
    return Math.min(freemem(), group?.limit === limit ? limit - group.used : availableMemory());
  }
}

/**
 * Returns the bytes in use as Activity Monitor counts them: the memory of programs, wired memory and compressed
 * memory. Returns undefined if the text lacks one of them.
 */
function parseVmStat(text: string): number | undefined {
  const numberAfter = (label: string): number =>
    Number(new RegExp(`${label}\\s+(\\d+)`).exec(text)?.[1]);
  const pages =
    numberAfter('Anonymous pages:') -
    numberAfter('Pages purgeable:') +
    numberAfter('Pages wired down:') +
    numberAfter('Pages occupied by compressor:');
  const bytes = pages * numberAfter('page size of');
  return Number.isNaN(bytes) ? undefined : bytes;
}
