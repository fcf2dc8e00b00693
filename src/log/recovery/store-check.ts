/**
 * Verifies an entire store before it is opened: all of LevelDB's files, the batch chain, and every frame of every
 * group. A normal start verifies only the end of each log. This check runs after a node has hit damage at run time.
 *
 * A false alarm therefore causes only a restart, and the store is kept.
 */
import { checkBlock, type Chunk } from '../store/block.ts';
import { fileSystem } from '../store/files.ts';
import { type GroupLog, GroupLogs } from '../read/group-log.ts';
import { openStore } from '../leveldb/open-store.ts';
import { readIdentity } from '../store/identity.ts';
import { assertNoFlaws, scanStore } from '../leveldb/scanner.ts';
import { rethrowAsDamage, storeDirectory } from './open.ts';
import { recoverGroups } from './recovery.ts';
import type { Store } from '../store/store.ts';
import { blocksBetween, entryDamageError } from '../read/stored-blocks.ts';
import { assertNoLostBatches } from '../store/last-batch-marker.ts';

/**
 * Verifies the store in a data directory.
 * @throws LogError `damaged` with the location of the first damage.
 */
export async function verifyStore(directory: string): Promise<void> {
  assertNoFlaws(await scanStore(storeDirectory(directory)));
  const store = await openStore(storeDirectory(directory));
  try {
    const identity = await readIdentity(store);
    const logs = new GroupLogs();
    const { end } = await recoverGroups(store, logs).catch(rethrowAsDamage);
    if (identity !== undefined)
      await assertNoLostBatches({ directory, files: fileSystem, ...identity }, end.number);
    for (const log of logs.all()) await verifyGroup(store, log);
  } finally {
    await store.close();
  }
}

async function verifyGroup(store: Store, log: GroupLog): Promise<void> {
  const { floor, durable } = log;
  if (floor.index === durable.index) return;
  for await (const block of blocksBetween(store, log, floor.index + 1, durable.index))
    assertFrames(log, block);
}

function assertFrames(log: GroupLog, block: Chunk): void {
  const check = checkBlock(block);
  if (check.kind === 'whole') return;
  throw entryDamageError(log, check.index, `${check.reason}, at byte ${check.offset} of its block`);
}
