/** Sends items in batches that fit into a command. */
import { BATCH_MAX } from '../../../projections/work-queue/items/work-item.ts';
import type { Service } from '../../terminal/connection.ts';
import type { FileItem } from './items.ts';

/** A quarter of a command, because defaults are added and MessagePack can be longer than JSON. */
const BATCH_BYTES_MAX = 256 * 1024;

export function* batchesOf(rows: readonly FileItem[]): Generator<readonly FileItem[]> {
  for (let start = 0; start < rows.length;) {
    const batch = firstBatch(rows.slice(start, start + BATCH_MAX));
    start += batch.length;
    yield batch;
  }
}

/** A big item has a batch of its own. */
function firstBatch(rows: readonly FileItem[]): readonly FileItem[] {
  let bytes = 0;
  const beyond = rows.findIndex((row) => (bytes += row.bytes) > BATCH_BYTES_MAX);
  return beyond === -1 ? rows : rows.slice(0, Math.max(1, beyond));
}

export interface Answer {
  readonly row: FileItem;
  /** The code of the refusal, or undefined if the item was added. */
  readonly code?: string;
  readonly detail: string;
}

export async function sendBatch(
  { client, call }: Service,
  batch: readonly FileItem[],
  options: { readonly dryRun?: true } = {},
): Promise<readonly Answer[]> {
  const items = batch.map(({ item }) => item);
  const { results = [] } = await client.work.addAll(items, { ...call, ...options });
  return batch.map((row, place) => {
    const { code, detail = '' } = { ...(results[place] as Partial<Answer> | undefined) };
    return { row, detail, ...(code !== undefined && { code }) };
  });
}
