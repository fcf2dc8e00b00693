/** Waits for conditions with a deadline, so that tests need no fixed sleeps. */
import { setTimeout as pause } from 'node:timers/promises';

/** The polling interval grows with the wait, because polls compete for CPU with the code under test. */
const POLL_MS = { least: 5, most: 25, shareOfWait: 1 / 20 };
/** The default deadline. It is long enough for a busy machine. */
const TIMEOUT_MS = 120_000;

/** Resolves with the first value that is neither undefined nor false. @throws after `within` ms, naming `what` */
export async function until<Value>(
  what: string,
  look: () => Value | undefined | false | Promise<Value | undefined | false>,
  within = TIMEOUT_MS,
): Promise<Value> {
  const begun = Date.now();
  let seen = await look();
  while (seen === undefined || seen === false) {
    const waited = Date.now() - begun;
    if (waited > within) throw new Error(`waited ${within} ms in vain: ${what}`);
    const { least, most, shareOfWait } = POLL_MS;
    await pause(Math.min(most, Math.max(least, waited * shareOfWait)));
    seen = await look();
  }
  return seen;
}

/** Fails when `promise` has not settled in time. */
export async function within<Value>(
  what: string,
  promise: Promise<Value>,
  milliseconds = TIMEOUT_MS,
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
