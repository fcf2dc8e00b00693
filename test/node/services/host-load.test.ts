import { beforeEach, describe, expect, test } from 'vitest';
import { HostMonitor } from '../../../src/node/services/host-load.ts';
import { REAL_SYSTEM, type System } from '../../../src/node/services/host-system.ts';
import { SAMPLE_AGE_MAX_MS, SAMPLE_WAIT_MS } from '../../../src/node/services/sampler.ts';
import { LOAD, loadScore } from '../../../src/protocols/fleet/report.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const GIB = 2 ** 30;

let clock: VirtualClock;
let files: Record<string, string | number>;

beforeEach(() => {
  clock = new VirtualClock();
  files = {};
});

/** A host with 32 CPUs, of which the first 24 are busy, and 256 GiB, of which a quarter is used. */
function monitor(system: Partial<System> = {}, cpuMilli?: number): HostMonitor {
  const cpu = (_none: unknown, index: number) => {
    const [user, idle] = index < 24 ? [clock.monotonic(), 0] : [0, clock.monotonic()];
    return { model: '', speed: 0, times: { user, idle, nice: 0, sys: 0, irq: 0 } };
  };
  return new HostMonitor('/', {
    cpuMilli,
    system: {
      ...REAL_SYSTEM,
      clock,
      cpus: () => Array.from({ length: 32 }, cpu),
      availableParallelism: () => 32,
      loadavg: () => [24, 0, 0],
      totalmem: () => 256 * GIB,
      freemem: () => 192 * GIB,
      availableMemory: () => 0,
      constrainedMemory: () => 2 ** 64,
      readText: (path) => String(files[path] ?? ''),
      statfs: async () => ({ blocks: 1000, bfree: 500, bavail: 500 }),
      vmStat: async () => '',
      ...system,
    },
  });
}

test('a whole machine reports its own numbers', async () => {
  const machine = monitor();
  await clock.advance(1000);
  expect(machine.resources).toEqual({ cpu_milli: 32_000, memory_mib: 256 * 1024 });
  expect(await machine.load()).toEqual({
    cpu_percent: 75,
    memory_percent: 25,
    disk_percent: 50,
    load_average_1m: 24,
    gpu_percent: null,
  });
});

test('the readings of the real machine are a valid report', async () => {
  const machine = new HostMonitor(process.cwd());
  expect(machine.resources.cpu_milli).toBeGreaterThan(0);
  expect(LOAD.parse(await machine.load()).memory_percent).toBeGreaterThan(0);
});

test.each([500, 4000, 32_000])(
  'an offer of %i milli-CPUs has the load of its host',
  async (cpu_milli) => {
    const load = await monitor({ loadavg: () => [16, 0, 0] }, cpu_milli).load();
    expect(loadScore(load, { cpu_milli })).toBe(50);
  },
);

test('a node scales its load to the CPUs that a worker of its name registered', async () => {
  expect((await monitor().load(4000)).load_average_1m).toBe(3);
});

test('a pinned process reports the CPUs of its affinity mask', async () => {
  files['/proc/self/status'] = 'Cpus_allowed:\t1c000001\nCpus_allowed_list:\t0,26-28\n';
  const machine = monitor({ availableParallelism: () => 4 });
  await clock.advance(1000);
  expect(machine.resources.cpu_milli).toBe(4000);
  expect(await machine.load()).toMatchObject({ cpu_percent: 25, load_average_1m: 1 });
});

describe('cgroup v2', () => {
  const POD = '/sys/fs/cgroup/pod';

  beforeEach(() => {
    files = {
      '/proc/self/cgroup': '0::/pod/worker\n',
      '/proc/self/mountinfo': '30 23 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw\n',
      '/proc/self/status': 'Cpus_allowed_list:\t0-31\n',
      [`${POD}/worker/cpu.max`]: 'max 100000\n',
      [`${POD}/worker/memory.max`]: 'max\n',
      [`${POD}/cpu.max`]: '250000 100000\n',
      [`${POD}/cpu.stat`]: 'usage_usec 0\n',
      [`${POD}/memory.max`]: 8 * GIB,
      [`${POD}/memory.high`]: 'max\n',
      [`${POD}/memory.current`]: 8 * GIB,
      [`${POD}/memory.stat`]: `shmem ${GIB}\ninactive_file ${GIB}\nactive_file ${3 * GIB}\n`,
    };
  });

  test("an ancestor's limits apply, and the page cache is not use", async () => {
    const machine = monitor({ availableParallelism: () => 2 });
    files[`${POD}/cpu.stat`] = 'usage_usec 500000\nuser_usec 1\n';
    await clock.advance(1000);
    expect(machine.resources).toEqual({ cpu_milli: 2500, memory_mib: 8192 });
    expect(await machine.load()).toMatchObject({
      cpu_percent: 20,
      memory_percent: 50,
      load_average_1m: 0.5,
    });
  });

  test('the lowest limit counts', () => {
    files[`${POD}/worker/memory.high`] = GIB;
    files['/proc/self/status'] = 'Cpus_allowed_list:\t3\n';
    expect(monitor().resources).toEqual({ cpu_milli: 1000, memory_mib: 1024 });
  });

  test('memory that the host lacks is not available', async () => {
    expect((await monitor({ freemem: () => 2 * GIB }).load()).memory_percent).toBe(75);
  });
});

describe('cgroup v1', () => {
  const [CPU, MEMORY] = ['/sys/fs/cgroup/cpu,cpuacct', '/sys/fs/cgroup/memory'];

  beforeEach(() => {
    files = {
      '/proc/self/cgroup': '5:memory:/docker/c1\n4:cpu,cpuacct:/docker/c1\n0::/\n',
      '/proc/self/mountinfo': [
        `40 36 0:33 /docker/c1 ${CPU} ro master:9 - cgroup cgroup rw,cpu,cpuacct`,
        `41 36 0:34 /docker/c1 ${MEMORY} ro - cgroup cgroup rw,memory`,
      ].join('\n'),
      [`${CPU}/cpu.cfs_quota_us`]: 50_000,
      [`${CPU}/cpu.cfs_period_us`]: 100_000,
      [`${CPU}/cpuacct.usage`]: 0,
      [`${MEMORY}/memory.limit_in_bytes`]: 4 * GIB,
      [`${MEMORY}/memory.usage_in_bytes`]: 4 * GIB,
      [`${MEMORY}/memory.stat`]: `active_file 1\ntotal_inactive_file ${GIB}\ntotal_active_file ${2 * GIB}\n`,
    };
  });

  test("a container's limits apply", async () => {
    const machine = monitor();
    files[`${CPU}/cpuacct.usage`] = 450_000_000;
    await clock.advance(1000);
    expect(machine.resources).toEqual({ cpu_milli: 500, memory_mib: 4096 });
    expect(await machine.load()).toMatchObject({ cpu_percent: 90, memory_percent: 25 });
  });

  test('a group without limits is the whole machine, whatever it has reserved', () => {
    files[`${CPU}/cpu.cfs_quota_us`] = -1;
    files[`${MEMORY}/memory.limit_in_bytes`] = '9223372036854771712';
    files[`${MEMORY}/memory.soft_limit_in_bytes`] = GIB;
    const { resources } = monitor({ constrainedMemory: () => GIB });
    expect(resources).toEqual({ cpu_milli: 32_000, memory_mib: 256 * 1024 });
  });
});

test("Node's limit applies where no cgroup can be read", async () => {
  const machine = monitor({ constrainedMemory: () => 4 * GIB, availableMemory: () => 3 * GIB });
  expect(machine.resources.memory_mib).toBe(4096);
  expect((await machine.load()).memory_percent).toBe(25);
});

describe('macOS', () => {
  const MAC = { totalmem: () => 16 * GIB, freemem: () => 0.1 * GIB, constrainedMemory: () => 0 };

  test('cached files are not use', async () => {
    const vmStat =
      async (): Promise<string> => `Mach Virtual Memory Statistics: (page size of 16384 bytes)
Pages free:                                6553.
Pages wired down:                         65536.
Pages purgeable:                          65536.
File-backed pages:                       600000.
Anonymous pages:                         327680.
Pages stored in compressor:              200000.
Pages occupied by compressor:             65536.
`;
    expect((await monitor({ ...MAC, vmStat }).load()).memory_percent).toBe(37.5);
  });

  test("Node's estimate applies if vm_stat fails", async () => {
    const vmStat = (): Promise<string> => Promise.reject(new Error('ENOENT'));
    const machine = monitor({ ...MAC, vmStat, availableMemory: () => 12 * GIB });
    expect((await machine.load()).memory_percent).toBe(25);
  });
});

describe('the disk', () => {
  test('blocks reserved for root count neither as used nor as available', async () => {
    const statfs = async () => ({ blocks: 1000, bfree: 810, bavail: 760 });
    expect((await monitor({ statfs }).load()).disk_percent).toBe(20);
  });

  test('a file system that hangs delays one heartbeat briefly, and is asked once', async () => {
    let calls = 0;
    const statfs: System['statfs'] = async () =>
      ++calls === 1 ? { blocks: 10, bfree: 7, bavail: 7 } : new Promise(() => undefined);
    const machine = monitor({ statfs });
    await machine.load();
    const delayed = machine.load();
    await clock.advance(SAMPLE_WAIT_MS);
    expect((await delayed).disk_percent).toBe(30);
    await clock.advance(SAMPLE_AGE_MAX_MS);
    expect((await machine.load()).disk_percent).toBe(0);
    expect(calls).toBe(2);
  });
});
