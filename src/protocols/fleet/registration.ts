/** What a process registers of its machine, beside what others have registered under the same name. */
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
 * A voter and a worker on one machine are one node, with the roles of both. The voter knows nothing of GPUs.
 * @param known what the table says of a node of this name
 */
export function together(own: Registration, known: NodeRow | undefined): Registration {
  if (known?.state !== 'alive') return own;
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
