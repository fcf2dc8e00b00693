/** Gets large entries complete. Without a request for that, a node shortens entries above 1 MiB. */
import type { CallOptions } from '../connection/call.ts';
import type { Requests } from '../connection/requests.ts';
import type { LogEntry } from './types.ts';

/** Older nodes ignore this header, whereas they would reject a parameter. */
export const WHOLE_ENTRIES = { 'quorate-entries': 'whole' } as const;

/** Fetches the fields that an older node has left out of an entry. */
export async function completeEntry<Entry extends LogEntry>(
  requests: Pick<Requests, 'json'>,
  entry: Entry,
  options: CallOptions,
): Promise<Entry> {
  const { left_out, ...kept } = entry;
  if (left_out === undefined) return entry;
  const query = { min_index: entry.index };
  const call = { method: 'GET', path: left_out.path, query, headers: WHOLE_ENTRIES } as const;
  return { ...kept, ...(await requests.json<Entry>(call, options)) };
}
