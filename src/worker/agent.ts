/**
 * `quorate agent` registers a machine that stores no log as a fleet node, and sends its heartbeats until it is stopped.
 */
import type { Clock } from '../base/time.ts';
import type { QuorateError } from '../client/client.ts';
import { isTransient } from '../client/connection/retry-policy.ts';
import { HostMonitor, type HostMonitorOptions } from '../node/services/host-load.ts';
import { type GossipFlags, GossipRunner } from './gossip-runner.ts';
import { type GpuFlag, GpuOffer } from './gpus/gpu-offer.ts';
import { HeartbeatLoop } from './heartbeat-loop.ts';
import { onTerminate } from './processes/signals.ts';
import type { WorkerOutput } from './processes/worker-output.ts';
import { type MachineOptions, registrationOf } from './registration.ts';
import type { Runtime } from './runtime.ts';

export interface AgentOptions extends Omit<MachineOptions, 'gpu'>, GossipFlags {
  readonly gpu?: GpuFlag;
  readonly join: readonly string[];
}

/** Resolves after SIGTERM or SIGINT, when the machine has left the fleet. */
export async function runAgent(
  { client, urls, clock, terminal, env }: Runtime<Pick<WorkerOutput, 'tell'>>,
  options: AgentOptions,
): Promise<void> {
  const { tell } = terminal;
  const { gpu, readGpus } = await detectGpus(options.gpu, env, clock);
  const machine = new HostMonitor(process.cwd(), { cpuMilli: options.cpus, readGpus });
  const stop = new AbortController();
  const forget = onTerminate(() => stop.abort());
  const node = registrationOf(machine, { role: ['agent'], ...options, gpu });
  const gossiping = new GossipRunner({ ...options, node_id: node.node_id, urls, tell });
  const reporting = new HeartbeatLoop({ client, gossiping, clock, machine, node, tell, isFatal });
  tell(`${node.node_id} reports to ${options.join.join(', ')}; Ctrl-C stops it`);
  await reporting.run(stop.signal).finally(forget);
}

/** An agent hands out no GPUs. It therefore reserves none, and registers a given count as it is. */
async function detectGpus(
  flag: GpuFlag | undefined,
  env: NodeJS.ProcessEnv,
  clock: Clock,
): Promise<Pick<MachineOptions, 'gpu'> & Pick<HostMonitorOptions, 'readGpus'>> {
  if (flag === undefined) return {};
  const offer = await GpuOffer.detect(flag, env, clock);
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
