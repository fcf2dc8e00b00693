/** The GPUs, CPUs and memory that a worker offers. */
import type { Clock } from '../base/time.ts';
import type { WorkFilter } from '../client/client.ts';
import { HostMonitor, type HostMonitorOptions } from '../node/services/host-load.ts';
import { type GpuFlag, GpuOffer } from './gpus/gpu-offer.ts';
import { GpuRecords, recordDirectory } from './gpus/gpu-records.ts';
import { GpuReservation } from './gpus/gpu-reservation.ts';
import type { MachineOptions } from './registration.ts';

export interface ResourceFlags extends Pick<MachineOptions, 'cpus' | 'memory'> {
  readonly gpu?: GpuFlag;
}

export interface Resources {
  /** The resources to claim with. */
  readonly filter: Pick<WorkFilter, 'gpu' | 'resources'>;
  /** The resources to register the machine with. */
  readonly registration: Required<Pick<MachineOptions, 'gpu' | 'cpus' | 'memory'>>;
  readonly machine: HostMonitor;
  /** Returns the environment variables of an item that was given these GPUs. */
  readonly variablesFor: (gpus: readonly number[]) => NodeJS.ProcessEnv;
  /** Keeps the GPUs from other workers while this process lives, even if the worker dies. Returns a function that undoes it. */
  readonly holdFor: (pid: number) => () => void;
  readonly release: () => Promise<void>;
}

export interface ResourceRequest {
  readonly flags: ResourceFlags & { readonly slots: number };
  readonly env: NodeJS.ProcessEnv;
  readonly clock: Clock;
  /** Prints a line for the user. */
  readonly tell: (line: string) => void;
}

/** @throws GpuError if `--gpu` is given and cannot be satisfied. */
export async function acquireResources(request: ResourceRequest): Promise<Resources> {
  const { cpus, memory } = request.flags;
  const { gpu, readGpus, ...controls } = await acquireGpus(request);
  const machine = new HostMonitor(process.cwd(), { cpuMilli: cpus, readGpus });
  const { cpu_milli, memory_mib } = machine.resources;
  return {
    filter: { gpu, resources: { cpu_milli: cpus ?? cpu_milli, memory_mib: memory ?? memory_mib } },
    registration: { gpu, cpus, memory },
    machine,
    ...controls,
  };
}

type AcquiredGpus = Pick<Resources, 'variablesFor' | 'holdFor' | 'release'> &
  Pick<MachineOptions, 'gpu'> &
  Pick<HostMonitorOptions, 'readGpus'>;

const NO_GPUS: AcquiredGpus = {
  variablesFor: () => ({}),
  holdFor: () => () => undefined,
  release: () => Promise.resolve(),
};

async function acquireGpus({ flags, env, clock, tell }: ResourceRequest): Promise<AcquiredGpus> {
  if (flags.gpu === undefined) return NO_GPUS;
  const offer = await GpuOffer.detect(flags.gpu, env, clock);
  const records = new GpuRecords(recordDirectory(env));
  const reservation = new GpuReservation({ offer, records, clock, random: Math.random, tell });
  const devices = await reservation.acquire();
  const gpu = offer.describe(devices);
  const names = devices.map(({ name }) => name);
  for (const line of offer.warningsFor(devices)) tell(line);
  if (gpu !== undefined)
    tell(`this worker has ${gpu.count}x${gpu.model}: devices ${names.join(',')}`);
  return {
    gpu,
    readGpus: offer.meterFor(devices),
    // An empty value hides all GPUs. With one slot, an item without GPUs has no neighbour to disturb.
    variablesFor: (gpus) =>
      gpus.length > 0 || flags.slots > 1
        ? { CUDA_VISIBLE_DEVICES: gpus.flatMap((index) => names[index] ?? []).join(',') }
        : {},
    holdFor: (pid) => reservation.holdFor(pid),
    release: async () => reservation.release(),
  };
}
