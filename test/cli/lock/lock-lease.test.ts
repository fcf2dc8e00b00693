import { expect, test } from 'vitest';
import { sleep } from '../../../src/base/sleep.ts';
import { type LeaseParts, LockLease } from '../../../src/cli/lock/lock-lease.ts';
import { QuorateError } from '../../../src/client/connection/errors.ts';
import type { Written } from '../../../src/client/calls/types.ts';
import { SLEW } from '../../../src/projections/state-machine/real-time.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const TIMING = { ttlMs: 30_000, graceMs: 6_000 };

/** Keeps a lease whose renewals take a second, and fail while `isDown` returns true. */
function keepLease(isDown: (elapsed: number) => boolean) {
  const clock = new VirtualClock();
  const start = clock.monotonic();
  const renew: LeaseParts['locks']['renew'] = async () => {
    await sleep(clock, 1000);
    if (isDown(clock.monotonic() - start))
      throw new QuorateError({ code: 'no-leader', detail: 'no leader is known' });
    return {} as Written;
  };
  const held = { owner: 'ann', token: 1 };
  const lease = new LockLease({ ...TIMING, clock, held, name: 'door', locks: { renew } }, start);
  void lease.keep(() => undefined);
  return { clock, lease, start };
}

test('the lease outlasts an outage of twelve seconds', async () => {
  const { clock, lease } = keepLease((elapsed) => elapsed < 17_000);
  await clock.advance(120_000);
  expect(lease.check()).toBe(true);
  lease.end();
});

test('without renewals, the grace ends before a fast log clock ends the lease', async () => {
  const { clock, lease, start } = keepLease((elapsed) => elapsed > 6_000);
  // The only successful renewal is sent after 5 s, and answered after 6 s.
  const earliestEnd = start + 5_000 + TIMING.ttlMs / (1 + SLEW);
  await clock.advance(earliestEnd - start - TIMING.graceMs - 250);
  expect(lease.lost.reason).toBe('it was not renewed in time (no leader is known)');
  expect(lease.deadlines.killAt).toBeLessThan(earliestEnd);
});
