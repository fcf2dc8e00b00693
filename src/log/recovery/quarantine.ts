/**
 * Quarantines a damaged store, so that the node can start with a new store and the evidence is preserved.
 *
 * ```
 *   data/                               data/
 *     log/  snapshots/  newest-batch      damaged-<time>/  log/  snapshots/  newest-batch  damage.json
 *     damage.json  ◀─ 1. mark       ──▶
 *                                       2. move snapshots/, log/, newest-batch and damage.json, in this order
 * ```
 *
 * At startup, a marked store is either verified in full (`store-check.ts`) or quarantined. The next start therefore
 * resumes a move that a crash interrupted, and also handles damage that a running node found outside the range of the
 * startup checks. A store marked as `certain` is not verified, because verification would find nothing. A quarantined
 * store has the layout of a data directory, so `quorate log` can read it.
 *
 * The store is moved to a subdirectory because the data directory may be the root of a volume, which cannot be renamed.
 */
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isNotFound, namesIn, syncDirectory } from '../store/directory.ts';
import { toLogError, LogError } from '../format/log-error.ts';
import { snapshotDirectory, storeDirectory } from './open.ts';
import type { Milliseconds } from '../../base/time.ts';
import { lastBatchFile } from '../store/last-batch-marker.ts';

/** The file that marks the store in a data directory as damaged. In a quarantine directory it records the reason. */
export const DAMAGE_FILE = 'damage.json';

/** The maximum number of quarantined stores. Beyond it, an operator must check the disk and remove them. */
export const QUARANTINED_MAX = 3;

export interface Damage {
  readonly found_at: Milliseconds;
  readonly reason: string;
  /** True if the stored bytes are intact but the state that this node derives from them is wrong. */
  readonly certain?: boolean;
}

export interface QuarantinedStore extends Damage {
  readonly directory: string;
}

/** Marks the store as damaged for the next start. An existing mark is kept. Resolves when the mark is durable. */
export async function markDamaged(directory: string, damage: Damage): Promise<void> {
  if ((await readDamageMark(directory)) !== undefined) return;
  await writeFile(join(directory, DAMAGE_FILE), `${JSON.stringify(damage)}\n`, { flush: true });
  await syncDirectory(directory);
}

/** Returns the damage mark of a data directory, or undefined if there is none. */
export async function readDamageMark(directory: string): Promise<Damage | undefined> {
  try {
    return JSON.parse(await readFile(join(directory, DAMAGE_FILE), 'utf8')) as Damage;
  } catch (error) {
    if (isNotFound(error)) return undefined;
    // A file that was truncated by a crash still marks the store as damaged.
    if (error instanceof SyntaxError) return { found_at: 0, reason: 'the store is damaged' };
    throw toLogError(error);
  }
}

/** Removes the damage mark after a full verification has found no damage. */
export async function clearDamageMark(directory: string): Promise<void> {
  await rm(join(directory, DAMAGE_FILE), { force: true });
  await syncDirectory(directory);
}

/**
 * Moves a marked store to a quarantine directory and returns the path of that directory.
 * @throws LogError `damaged` if too many stores are already quarantined.
 */
export async function quarantineStore(directory: string): Promise<string> {
  const damage = await readDamageMark(directory);
  if (damage === undefined) throw new Error(`${directory} is not marked as damaged`);
  const aside = await makeQuarantineDirectory(directory, damage);
  for (const part of [snapshotDirectory, storeDirectory, lastBatchFile])
    await move(part(directory), part(aside));
  await syncDirectory(aside);
  await move(join(directory, DAMAGE_FILE), join(aside, DAMAGE_FILE));
  await syncDirectory(directory);
  return aside;
}

/** Returns the quarantined stores, oldest first. */
export async function listQuarantined(directory: string): Promise<readonly QuarantinedStore[]> {
  const found: QuarantinedStore[] = [];
  for (const name of await quarantineNames(directory)) {
    const aside = join(directory, name);
    const damage = (await readDamageMark(aside)) ?? {
      found_at: 0,
      reason: 'it was being put aside',
    };
    found.push({ directory: aside, ...damage });
  }
  return found;
}

const QUARANTINE_NAME = /^damaged-/;

async function quarantineNames(directory: string): Promise<readonly string[]> {
  return (await namesIn(directory)).filter((name) => QUARANTINE_NAME.test(name)).sort();
}

async function makeQuarantineDirectory(directory: string, { found_at }: Damage): Promise<string> {
  const names = await quarantineNames(directory);
  if (names.length >= QUARANTINED_MAX)
    throw new LogError(
      'damaged',
      `${names.length} damaged stores were already set aside, the newest as ${names.at(-1)}; ` +
        'check the disk, remove them, then start the node again',
    );
  const time = new Date(found_at).toISOString().replaceAll(':', '-');
  const aside = join(directory, `damaged-${time}-${names.length + 1}`);
  await mkdir(aside, { recursive: true });
  await syncDirectory(directory);
  return aside;
}

/** Renames a file or directory. Ignores a missing source, which may have been moved before a crash. */
async function move(from: string, to: string): Promise<void> {
  try {
    await rename(from, to);
  } catch (error) {
    if (!isNotFound(error)) throw toLogError(error);
  }
}
