import { expect, test } from 'vitest';
import { createCheckLoop } from '../../../src/protocols/membership/checks.ts';
import { turns, VirtualClock } from '../../support/virtual-clock.ts';

test('a check that fails or hangs keeps no other from its turn, and its error is counted', async () => {
  const clock = new VirtualClock();
  let looks = 0;
  let isDone: () => void = () => undefined;
  const hangs = new Promise<void>((resolve) => (isDone = resolve));
  const failing = { check: () => Promise.reject(new Error('the leader is gone')) };
  const waiting = { check: () => hangs };
  const counting = {
    check: () => {
      looks += 1;
      return Promise.resolve();
    },
  };
  const loop = createCheckLoop([failing, waiting, counting], clock).start();
  await clock.advance(1_000);
  expect(looks).toBe(1);
  isDone();
  // The loop waits for its next run only once the last one is over.
  await turns();
  await clock.advance(1_000);
  expect(looks).toBe(2);
  await loop.stop();
  expect(loop.status()).toMatchObject({ name: 'standing', errors: 2 });
  expect(loop.status().last_error).toContain('the leader is gone');
});
