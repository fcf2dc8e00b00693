/** The options that name GPUs, CPUs, memory and capabilities. */
import type { Command } from 'commander';
import type { NewWork } from '../../client/client.ts';
import { parseCpus, parseGpus, parseMemory, parseNames } from '../terminal/arguments.ts';

export interface ResourceFlags {
  readonly gpu?: { readonly model: string; readonly count: number };
  readonly cpus?: number;
  readonly memory?: number;
  readonly capabilities?: readonly string[];
}

/** Adds the resource options, which describe either an item's requirements or a claimer's free resources. */
export function addResourceOptions(command: Command): Command {
  return command
    .option('--gpu <model>', 'GPUs, like H100 or 8xH100', parseGpus)
    .option('--cpus <number>', 'CPUs, like 4 or 0.5', parseCpus)
    .option('--memory <size>', 'memory, like 64GiB', parseMemory)
    .option('--capabilities <names>', 'capabilities, with commas between them', parseNames);
}

export function requirementsOf({
  gpu,
  cpus,
  memory,
  capabilities,
}: ResourceFlags): NewWork['requires'] {
  return {
    capabilities: capabilities && [...capabilities],
    gpu_models: gpu && [gpu.model],
    min_gpus: gpu?.count,
    cpu_milli: cpus,
    memory_mib: memory,
  };
}
