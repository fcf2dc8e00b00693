/** The GPUs, CPUs and memory that a worker offers, and the flags that set them. */
import { availableParallelism, totalmem } from 'node:os';
import type { Command } from 'commander';
import { parseList } from '../../base/quantities.ts';
import type { WorkFilter } from '../../client/client.ts';
import { HostMonitor } from '../../node/services/host-load.ts';
import { parseCpus, parseGpus, parseMemory } from '../terminal/arguments.ts';
import type { MachineOptions } from './agent.ts';

export type ResourceFlags = Pick<MachineOptions, 'gpu' | 'cpus' | 'memory'>;

export function addResourceOptions(command: Command, purpose = ''): Command {
  return command
    .option('--gpu <model>', 'GPUs of this node, like H100 or 8xH100', parseGpus)
    .option('--cpus <number>', `CPUs${purpose} (default: all)`, parseCpus)
    .option('--memory <size>', `memory${purpose}, like 64GiB (default: all)`, parseMemory);
}

export interface Resources {
  /** The resources to claim with. */
  readonly filter: Pick<WorkFilter, 'gpu' | 'resources'>;
  /** The resources to register the machine with. */
  readonly registration: Pick<MachineOptions, 'gpu' | 'cpus' | 'memory'>;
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
  /** Prints a line for the user. */
  readonly tell: (line: string) => void;
}

export async function acquireResources({ flags, env }: ResourceRequest): Promise<Resources> {
  const { gpu, cpus, memory } = flags;
  const devices = parseList(env['CUDA_VISIBLE_DEVICES'] ?? '');
  const resources = {
    cpu_milli: cpus ?? availableParallelism() * 1000,
    memory_mib: memory ?? Math.floor(totalmem() / 2 ** 20),
  };
  return {
    filter: { gpu, resources },
    registration: flags,
    machine: new HostMonitor(process.cwd()),
    variablesFor: (gpus) =>
      gpus.length > 0
        ? { CUDA_VISIBLE_DEVICES: gpus.map((index) => devices[index] ?? index).join(',') }
        : {},
    holdFor: () => () => undefined,
    release: () => Promise.resolve(),
  };
}
