/** Waiting for something to become true: tests never sleep, they look again until a deadline. */
import { setTimeout as pause } from 'node:timers/promises';

/** A long wait looks less often: each look may be a request, which takes the processor from what is waited for. */
const LOOK_AGAIN_MS = { least: 5, most: 25, shareOfWait: 1 / 20 };
/** What takes a second takes many on a machine that has other things to do: this is for what never comes. */
const PATIENCE_MS = 120_000;

/** Resolves with the first value that is neither undefined nor false. @throws after `within` ms, naming `what` */
export async function until<Value>(
  what: string,
  look: () => Value | undefined | false | Promise<Value | undefined | false>,
  within = PATIENCE_MS,
): Promise<Value> {
  const begun = Date.now();
  let seen = await look();
  while (seen === undefined || seen === false) {
    const waited = Date.now() - begun;
    if (waited > within) throw new Error(`waited ${within} ms in vain: ${what}`);
    const { least, most, shareOfWait } = LOOK_AGAIN_MS;
    await pause(Math.min(most, Math.max(least, waited * shareOfWait)));
    seen = await look();
  }
  return seen;
}

/** Fails when `promise` has not settled in time. */
export async function within<Value>(
  what: string,
  promise: Promise<Value>,
  milliseconds = PATIENCE_MS,
): Promise<Value> {
  const timer = new AbortController();
  const late = pause(milliseconds, undefined, { signal: timer.signal }).then(() => {
    throw new Error(`waited ${milliseconds} ms in vain: ${what}`);
  });
  late.catch(() => undefined);
  try {
    return await Promise.race([promise, late]);
  } finally {
    timer.abort();
  }
}
