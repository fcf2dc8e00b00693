/** Narrows the subscription of a machine's token to the cancellations of its own items. */
import {
  createDecodedMatcher,
  type DecodedMatcher,
} from '../../../projections/history/entry-matcher.ts';
import { isItemOf } from '../../../projections/work-queue/machine-tokens.ts';
import type { Group } from '../../../protocols/group/group.ts';
import type { Filter } from './filter.ts';

const ANY = (): boolean => true;

/** Ownership is that at the time of sending, so a replay of the log shows only items that the machine may read now. */
export function machineFilter(filter: Filter, node: string, group: Group): Filter {
  const { text, audience = text, admits = ANY } = filter;
  const criteria = onlyCancellations(filter);
  const isOwn: DecodedMatcher = ({ entry: { data } }) =>
    typeof data['work_id'] === 'string' && isItemOf(group.machine.tables, data['work_id'], node);
  return {
    ...filter,
    // No other text begins with a slash, so the hub shares these batches only within the machine.
    text: `/${JSON.stringify(node)} ${text}`,
    audience: `/${audience}`,
    criteria,
    matches: createDecodedMatcher(criteria),
    admits: (decoded) => isOwn(decoded) && admits(decoded),
  };
}

function onlyCancellations({ criteria = {} }: Filter): NonNullable<Filter['criteria']> {
  const { type: matches = ANY } = criteria;
  return { ...criteria, type: (type) => type === 'cancel_work' && matches(type) };
}
