/** Builds the registration with which an agent or a worker joins the fleet. */
import { VERSION } from '../base/version.ts';
import type { HostMonitor } from '../node/services/host-load.ts';
import type { Registration } from '../protocols/fleet/registration.ts';

export interface MachineOptions {
  readonly as?: string;
  readonly gpu?: { readonly model: string; readonly count: number } | undefined;
  /** CPUs, in thousandths. */
  readonly cpus?: number | undefined;
  /** Memory in MiB. */
  readonly memory?: number | undefined;
  readonly role?: readonly string[];
  readonly datacenter?: string;
  readonly address?: readonly string[];
}

const DEFAULT_REGISTRATION = {
  roles: [],
  gpu_model: null,
  gpu_count: 0,
  datacenter: null,
  addresses: [],
  version: VERSION,
  worker: null,
  reports: true,
} as const;

/**
 * Builds the machine's registration. Options that are not given default to the host name and all of the machine's
 * resources.
 */
export function registrationOf(machine: HostMonitor, options: MachineOptions): Registration {
  const given = {
    node_id: options.as,
    roles: options.role,
    gpu_model: options.gpu?.model,
    gpu_count: options.gpu?.count,
    cpu_milli: options.cpus,
    memory_mib: options.memory,
    datacenter: options.datacenter,
    addresses: options.address,
  };
  return {
    ...DEFAULT_REGISTRATION,
    node_id: machine.hostName,
    ...machine.resources,
    ...omitUndefined(given),
  };
}

type Defined<Values> = { readonly [Name in keyof Values]?: Exclude<Values[Name], undefined> };

function omitUndefined<Values extends object>(values: Values): Defined<Values> {
  const entries = Object.entries(values).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as Defined<Values>;
}
