/**
 * Opens the store of a log. Keys are interleaved unless the store has format 1, which writes them to LevelDB unchanged.
 * The format is read from the store's identity. If the identity is lost, format 1 is recognized by its keys.
 */
import { toLogError } from '../format/log-error.ts';
import { FORMAT_VERSION, readIdentity } from '../store/identity.ts';
import { InterleavedStore } from './interleaved-store.ts';
import { EVERY_LINK, everyGroup, KIND } from '../store/keys.ts';
import { LevelStore } from './level-store.ts';
import type { Range, Store } from '../store/store.ts';
import type { Milliseconds } from '../../base/time.ts';

const PLAIN_FORMAT = 1;
const PLAIN_KEYS: readonly Range[] = [EVERY_LINK, everyGroup(KIND.block), everyGroup(KIND.page)];

/**
 * Opens the store in `directory`, creating it if necessary.
 * @throws LogError `in-use`, `read-only`, `no-space`, `damaged` or `io`.
 */
export async function openStore(directory: string, now?: () => Milliseconds): Promise<Store> {
  const places = await LevelStore.open(directory, now);
  try {
    return (await formatOf(places)) === PLAIN_FORMAT ? places : new InterleavedStore(places);
  } catch (error) {
    await places.close();
    throw error;
  }
}

async function formatOf(places: Store): Promise<number> {
  const identity = await readIdentity(places).catch(unlessUnreadable);
  return identity?.formatVersion ?? (await formatOfKeys(places));
}

/**
 * Ignores a damaged or too new identity, which the caller detects when it reads the identity. Rethrows other errors, so
 * that a disk failure does not lead to a guessed format.
 */
function unlessUnreadable(error: unknown): undefined {
  const { code } = toLogError(error);
  if (code !== 'damaged' && code !== 'newer-format') throw error;
}

async function formatOfKeys(places: Store): Promise<number> {
  const found = await Promise.all(PLAIN_KEYS.map((range) => places.first(range)));
  return found.some((pair) => pair !== undefined) ? PLAIN_FORMAT : FORMAT_VERSION;
}
