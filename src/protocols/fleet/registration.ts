/** Merges the registrations of several processes that run on one machine under the same node name. */
import type { NodeRow } from '../../projections/nodes/node-table.ts';

export type Registration = Pick<
  NodeRow,
  | 'node_id'
  | 'roles'
  | 'gpu_model'
  | 'gpu_count'
  | 'cpu_milli'
  | 'memory_mib'
  | 'datacenter'
  | 'addresses'
  | 'version'
  | 'worker'
  | 'reports'
>;

/**
 * Merges a process's registration into that of the existing node. A voter and a worker on one machine form one node
 * with the roles of both. The existing GPU fields are kept if the process reports no GPUs, as a voter does.
 * @param known the existing row for this node name, if any
 */
export function mergeRegistration(own: Registration, known: NodeRow | undefined): Registration {
  if (known === undefined || !['alive', 'suspect'].includes(known.state)) return own;
  const roles = [...new Set([...known.roles, ...own.roles])].sort();
  return { ...own, ...gpusOf(own.gpu_count > 0 ? own : known), ...restOf(own, known), roles };
}

type Part<Name extends keyof Registration> = Pick<Registration, Name>;

function gpusOf({ gpu_model, gpu_count }: Registration): Part<'gpu_model' | 'gpu_count'> {
  return { gpu_model, gpu_count };
}

function restOf(own: Registration, known: Registration): Part<'datacenter' | 'worker'> {
  return { datacenter: own.datacenter ?? known.datacenter, worker: own.worker ?? known.worker };
}
