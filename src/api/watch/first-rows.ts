/** The rows that a watch begins with. All are of one index, however long it takes to send them. */
import type { IndexKey } from '../../projections/tables/ordered-index.ts';
import type { FilteredList } from '../endpoint/list-query.ts';
import { putText } from './frames.ts';
import type { Texts } from './packing.ts';
import type { Pin } from './pin.ts';

/** A page takes about a millisecond. */
const PAGE = { limit: 100, examined: 500 };

/** Yields a `put` for each row. Ends early if the pin is lost. */
export function* firstRows(lists: readonly FilteredList[], pin: Pin): Texts {
  for (const [list, filtered] of lists.entries()) yield* rowsOf(filtered, list, pin);
}

function* rowsOf(filtered: FilteredList, list: number, pin: Pin): Texts {
  let after: IndexKey | undefined;
  do {
    const tables = pin.state;
    if (tables === undefined) return;
    const { moment } = tables;
    const { rows, next } = filtered.page({ tables, moment }, { ...PAGE, after });
    for (const row of rows)
      yield putText(list, filtered.key(row), moment.index, JSON.stringify(row));
    yield undefined;
    after = next;
  } while (after !== undefined);
}
