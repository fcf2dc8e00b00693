/**
 * The clean-exit marker holds the number of the last batch and is written when the log is closed. The next batch makes
 * it stale, so it never needs to be deleted. A marker that is ahead of the batch chain means that batches were lost.
 *
 * ```
 * key    x
 * value  [4: crc32 of key ‖ rest][8: number of the last batch]
 * ```
 */
import { damageError } from '../format/log-error.ts';
import { readUint64, writeUint64 } from '../format/integer.ts';
import { CLEAN_EXIT_KEY } from './keys.ts';
import { writeChecksum, CHECKSUM_BYTES, readCheckedValue } from '../format/checked-value.ts';
import type { Store } from './store.ts';

export async function markCleanExit(store: Store, batch: number): Promise<void> {
  const value = Buffer.allocUnsafe(CHECKSUM_BYTES + 8);
  writeUint64(value, batch, CHECKSUM_BYTES);
  const writes = store.batch();
  writes.put(CLEAN_EXIT_KEY, writeChecksum(CLEAN_EXIT_KEY, value));
  await writes.write({ sync: true });
}

/**
 * Reports whether the log was closed cleanly after `batch`, the last batch in the store.
 * @throws LogError `damaged` if the marker names a later batch.
 */
export async function wasCleanExit(store: Store, batch: number): Promise<boolean> {
  const marked = await readMark(store);
  if (marked > batch)
    throw damageError(
      `the log was closed after batch ${marked}, but batch ${batch} is the last one there`,
    );
  return marked === batch;
}

/** Returns the batch number in the marker. Returns 0 if there is no marker, which matches a store without batches. */
async function readMark(store: Store): Promise<number> {
  const value = await store.get(CLEAN_EXIT_KEY);
  if (value === undefined) return 0;
  const payload = readCheckedValue(CLEAN_EXIT_KEY, value);
  if (payload?.length !== 8) throw damageError('the marker of the last clean exit is damaged');
  return readUint64(payload, 0);
}
