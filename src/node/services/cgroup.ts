/**
 * Reads the CPU and memory limits of this process's control groups, in versions 1 and 2. The limit of every ancestor
 * applies as well, so the lowest limit counts, together with the usage of the group that has it.
 */
import { posix } from 'node:path';
import type { System } from './host-system.ts';

export interface CpuQuota {
  readonly cpus: number;
  /** The CPU time that the group has used, in milliseconds. NaN if the kernel does not account for it. */
  readonly usedMs: number;
}

export interface MemoryUse {
  /** In bytes. */
  readonly limit: number;
  /** The bytes in use, without the page cache. */
  readonly used: number;
}

interface Group {
  /** The group's path in its hierarchy. */
  readonly path: string;
  readonly directory: string;
}

/** Version 2 has a single hierarchy, with an empty list of controllers. */
const UNIFIED = '';

export class Cgroups {
  readonly #readText: System['readText'];
  readonly #groups: Record<'unified' | 'cpu' | 'cpuacct' | 'memory', readonly Group[]>;

  constructor(readText: System['readText']) {
    this.#readText = readText;
    const memberships = readText('/proc/self/cgroup');
    const mounts = readText('/proc/self/mountinfo').split('\n').map(parseMount);
    const find = (controller: string): readonly Group[] =>
      findGroups(controller, memberships, mounts);
    this.#groups = {
      unified: find(UNIFIED),
      cpu: find('cpu'),
      cpuacct: find('cpuacct'),
      memory: find('memory'),
    };
  }

  cpuQuota(): CpuQuota | undefined {
    const { unified, cpu } = this.#groups;
    const quotas = [
      ...unified.map((group) => this.#cpuOfV2(group)),
      ...cpu.map((group) => this.#cpuOfV1(group)),
    ];
    return quotas.filter(({ cpus }) => cpus > 0).sort((one, other) => one.cpus - other.cpus)[0];
  }

  /** Returns the lowest memory limit. Version 1 reports a huge number if there is none. */
  memory(): MemoryUse | undefined {
    const { unified, memory } = this.#groups;
    const limits = [
      ...unified.flatMap((group) => this.#memoryOfV2(group)),
      ...memory.map((group) => this.#memoryOfV1(group)),
    ];
    return limits.filter(({ limit }) => limit > 0).sort((one, other) => one.limit - other.limit)[0];
  }

  /** Reports whether `bytes` is the soft limit of version 1, which a group may exceed. */
  isSoftLimit(bytes: number): boolean {
    return this.#groups.memory.some(
      (group) => this.#number(group, 'memory.soft_limit_in_bytes') === bytes,
    );
  }

  #cpuOfV2(group: Group): CpuQuota {
    const [quota, period] = this.#text(group, 'cpu.max').split(' ');
    return {
      cpus: Number(quota) / Number(period),
      usedMs: fieldOf(this.#text(group, 'cpu.stat'), 'usage_usec') / 1e3,
    };
  }

  #cpuOfV1(group: Group): CpuQuota {
    const account = this.#groups.cpuacct.find(({ path }) => path === group.path);
    return {
      cpus: this.#number(group, 'cpu.cfs_quota_us') / this.#number(group, 'cpu.cfs_period_us'),
      usedMs: this.#number(account ?? group, 'cpuacct.usage') / 1e6,
    };
  }

  /** `memory.high` counts as a limit, because the kernel throttles a group that exceeds it. */
  #memoryOfV2(group: Group): readonly MemoryUse[] {
    const used = this.#number(group, 'memory.current') - this.#pageCache(group, '');
    return ['memory.max', 'memory.high'].map((file) => ({
      limit: this.#number(group, file),
      used,
    }));
  }

  #memoryOfV1(group: Group): MemoryUse {
    return {
      limit: this.#number(group, 'memory.limit_in_bytes'),
      used: this.#number(group, 'memory.usage_in_bytes') - this.#pageCache(group, 'total_'),
    };
  }

  /** Returns the bytes on the two file lists. Shared memory and tmpfs cannot be dropped, and are on neither. */
  #pageCache(group: Group, prefix: string): number {
    const stat = this.#text(group, 'memory.stat');
    const bytesOf = (list: string): number => fieldOf(stat, prefix + list) || 0;
    return bytesOf('active_file') + bytesOf('inactive_file');
  }

  #text({ directory }: Group, file: string): string {
    return this.#readText(posix.join(directory, file));
  }

  /** Returns NaN for a missing file and for `max`. */
  #number(group: Group, file: string): number {
    return Number.parseInt(this.#text(group, file), 10);
  }
}

function fieldOf(stat: string, name: string): number {
  return Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(stat)?.[1]);
}

interface Mount {
  /** The group at the mount point. In a container, it is often the container's own. */
  readonly root: string;
  readonly point: string;
  readonly controllers: readonly string[];
}

/** Parses a line of `mountinfo`, which proc(5) describes. */
function parseMount(line: string): Mount {
  const fields = line.split(' ').map(unescapeOctal);
  const [type, , options] = fields.slice(fields.indexOf('-') + 1);
  const ofV1 = type === 'cgroup' ? String(options).split(',') : [];
  const controllers = type === 'cgroup2' ? [UNIFIED] : ofV1;
  return { root: String(fields[3]), point: String(fields[4]), controllers };
}

function unescapeOctal(field: string): string {
  return field.replaceAll(/\\([0-7]{3})/g, (_all, code: string) =>
    String.fromCodePoint(Number.parseInt(code, 8)),
  );
}

/** Returns the process's group and its visible ancestors, outermost first. */
function findGroups(
  controller: string,
  memberships: string,
  mounts: readonly Mount[],
): readonly Group[] {
  const own = [...memberships.matchAll(/^\d+:([^:]*):(.*)$/gm)].find(([, controllers]) =>
    String(controllers).split(',').includes(controller),
  );
  const mount = mounts.findLast(({ controllers }) => controllers.includes(controller));
  return own === undefined || mount === undefined ? [] : groupsBelow(mount, String(own[2]));
}

function groupsBelow({ root, point }: Mount, path: string): readonly Group[] {
  const names = posix.relative(root, path).split('/').filter(Boolean);
  const visible = names.includes('..') ? [] : names;
  return Array.from({ length: visible.length + 1 }, (_none, depth) => ({
    path: posix.join(root, ...visible.slice(0, depth)),
    directory: posix.join(point, ...visible.slice(0, depth)),
  }));
}
