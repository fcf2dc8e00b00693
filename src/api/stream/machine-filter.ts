/** Narrows the subscription of a machine's token to the cancellations of its own items. */
import { isItemOf } from '../../projections/work-queue/machine-tokens.ts';
import type { Group } from '../../protocols/group/group.ts';
import type { Filter } from './batch.ts';

/** Ownership is that at the time of sending, so a replay of the log shows only items that the machine may read now. */
export function machineFilter({ text, matches }: Filter, node: string, group: Group): Filter {
  return {
    // No list of types contains a slash, so the hub shares these batches only within the machine.
    text: `${node}/${text}`,
    types: `/${text}`,
    matches: (type) => type === 'cancel_work' && (matches === undefined || matches(type)),
    admits: ({ work_id }) => work_id !== undefined && isItemOf(group.machine.tables, work_id, node),
  };
}
