/**
 * `quorate agent` registers a machine that stores no log as a fleet node, and sends its heartbeats until it is stopped.
 */
import { connect, type QuorateError } from '../client/client.ts';
import { isTransient } from '../client/connection/retry-policy.ts';
import { HostMonitor, type HostMonitorOptions } from '../node/services/host-load.ts';
import { realClock } from '../base/real-clock.ts';
import { VERSION } from '../base/version.ts';
import type { Registration } from '../protocols/fleet/registration.ts';
import { fetchForHeartbeats } from '../cli/terminal/direct-fetch.ts';
import { EXIT, type Exit } from '../cli/terminal/exit.ts';
import type { Invocation } from '../cli/terminal/screen.ts';
import { readAddress, readToken } from '../cli/terminal/node-address.ts';
import { wrapClientError } from '../cli/worker/client-error.ts';
import { type GossipFlags, GossipRunner } from './gossip-runner.ts';
import { type GpuFlag, GpuOffer } from './gpus/gpu-offer.ts';
import { HeartbeatLoop } from './heartbeat-loop.ts';
import { onTerminate } from './processes/signals.ts';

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

export interface AgentOptions extends Omit<MachineOptions, 'gpu'>, GossipFlags {
  readonly gpu?: GpuFlag;
  readonly join: readonly string[];
  readonly token?: string;
}

export async function startAgent(
  { screen, env }: Invocation,
  options: AgentOptions,
): Promise<Exit> {
  const urls = options.join.map(readAddress);
  const client = connect(urls, {
    token: readToken(options.token),
    environment: { fetch: fetchForHeartbeats },
  });
  const tell = (line: string): void => screen.printStderr(line);
  const { gpu, readGpus } = await detectGpus(options.gpu, env);
  const machine = new HostMonitor(process.cwd(), { cpuMilli: options.cpus, readGpus });
  const stop = new AbortController();
  const forget = onTerminate(() => stop.abort());
  const ended = screen.ignoreClosedStdout();
  const node = registrationOf(machine, { role: ['agent'], ...options, gpu });
  const gossiping = new GossipRunner({ ...options, node_id: node.node_id, urls, tell });
  const reporting = new HeartbeatLoop({
    client,
    gossiping,
    clock: realClock,
    machine,
    node,
    tell,
    isFatal,
  });
  tell(`${node.node_id} reports to ${options.join.join(', ')}; Ctrl-C stops it`);
  try {
    await reporting.run(stop.signal);
    return EXIT.fine;
  } catch (error) {
    throw wrapClientError(error);
  } finally {
    forget();
    ended();
  }
}

/** An agent hands out no GPUs. It therefore reserves none, and registers a given count as it is. */
async function detectGpus(
  flag: GpuFlag | undefined,
  env: NodeJS.ProcessEnv,
): Promise<Pick<MachineOptions, 'gpu'> & Pick<HostMonitorOptions, 'readGpus'>> {
  if (flag === undefined) return {};
  const offer = await GpuOffer.detect(flag, env, realClock);
  const devices = offer.choose(offer.candidates);
  return {
    gpu: flag === 'auto' ? offer.describe(devices) : flag,
    readGpus: offer.meterFor(devices),
  };
}

/**
 * Reports whether the agent should exit. An agent only sends heartbeats, so a permanent rejection is fatal.
 * `upgrade-required` is temporary.
 */
function isFatal(refusal: QuorateError): boolean {
  return !isTransient(refusal) && refusal.code !== 'upgrade-required';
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
  const said = {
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
    ...omitUndefined(said),
  };
}

type Defined<Values> = { readonly [Name in keyof Values]?: Exclude<Values[Name], undefined> };

function omitUndefined<Values extends object>(values: Values): Defined<Values> {
  const entries = Object.entries(values).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as Defined<Values>;
}
