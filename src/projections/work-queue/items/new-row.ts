/** Builds the row of a newly added item. */
import { assert } from '../../../base/assert.ts';
import type { Moment } from '../../state-machine/projection.ts';
import { shareEmptyValues } from './row-layout.ts';
import { shapeIn } from './shape.ts';
import type { AddedItem } from './work-item.ts';
import type { WorkRow } from './work-table.ts';
import { buildDraft } from './work-row.generated.ts';

/** The parsed data of `add_work` or `add_work_batch`. */
export type AddedData = AddedItem | { readonly items: readonly AddedItem[] };

export function itemAt(data: AddedData, position: number): AddedItem {
  if (!('items' in data)) return data;
  const item = data.items[position];
  assert(item !== undefined, 'an added item is in its batch');
  return item;
}

/** The fields that come from the `work_added` fact instead of the command. */
type Added = Pick<WorkRow, 'position' | 'waiting_on' | 'status'>;

export function newRow({ position, waiting_on, status }: Added, moment: Moment): WorkRow {
  const item = itemAt(moment.data as AddedData, position);
  const row = buildDraft(item);
  row.status = status;
  row.waiting_on = waiting_on;
  row.added_index = moment.index;
  row.added_at = moment.at;
  row.position = position;
  row.shape = shapeIn(moment, item);
  row.changed_index = moment.token;
  return shareEmptyValues(row);
}
