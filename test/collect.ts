/** Runs the garbage collector on demand. */
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');

export const collect = runInNewContext('gc') as () => void;

/** Reports whether the target is still reachable. A `deref` keeps it alive until the end of the current turn. */
export async function isHeld(what: WeakRef<object>): Promise<boolean> {
  await setImmediate();
  collect();
  return what.deref() !== undefined;
}
