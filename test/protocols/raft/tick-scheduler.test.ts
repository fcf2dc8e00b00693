import { expect, test } from 'vitest';
import type { Milliseconds } from '../../../src/base/time.ts';
import { TickScheduler } from '../../../src/protocols/raft/tick-scheduler.ts';
import { TimerWheel } from '../../../src/base/timer-wheel.ts';
import { yieldTurn } from '../../../src/base/real-clock.ts';
import { turns, VirtualClock } from '../../support/virtual-clock.ts';

function scheduler(tick?: number) {
  const clock = new VirtualClock();
  const heard: string[] = [];
  const onTurned = (): unknown => heard.push('turned');
  const wheel = new TimerWheel(clock);
  const kept = new TickScheduler({ clock: wheel, yieldTurn, onTurned, ...(tick && { tick }) });
  return { clock, heard, scheduler: kept };
}

test('all that happened in a turn is taken together, and told at its end', async () => {
  const { heard, scheduler: kept } = scheduler();
  kept.soon(() => heard.push(`a while turning: ${kept.isTurning}`));
  kept.soon(() => heard.push('b'));
  expect(kept.isTurning).toBe(false);
  await turns();
  expect(heard).toEqual(['a while turning: true', 'b', 'turned']);
});

test('what a turn begins belongs to the next one', async () => {
  const { heard, scheduler: kept } = scheduler();
  kept.soon(() => kept.soon(() => heard.push('next')));
  await turns();
  expect(heard).toEqual(['turned', 'next', 'turned']);
});

test('those who are due within ten milliseconds are woken at once, by one timer', async () => {
  const { clock, heard, scheduler: kept } = scheduler();
  kept.after(3, () => heard.push('a'));
  kept.after(9, () => heard.push('b'));
  kept.after(11, () => heard.push('c'));
  expect(clock.waiting).toBe(1);
  await clock.advance(9);
  expect(heard).toEqual([]);
  await clock.advance(1);
  expect(heard).toEqual(['a', 'b']);
  await clock.advance(10);
  expect(heard).toEqual(['a', 'b', 'c']);
  expect(clock.waiting).toBe(0);
});

test('the grid may be coarser', async () => {
  const coarse = scheduler(40);
  coarse.scheduler.after(3, () => coarse.heard.push('a'));
  coarse.scheduler.after(39, () => coarse.heard.push('b'));
  expect(coarse.clock.waiting).toBe(1);
  await coarse.clock.advance(39);
  expect(coarse.heard).toEqual([]);
  await coarse.clock.advance(1);
  expect(coarse.heard).toEqual(['a', 'b']);
});

/** Its timers come so much later than they should. */
class LateClock extends VirtualClock {
  static readonly LATE_MS = 70;

  override after(delay: Milliseconds, run: () => void): () => void {
    return super.after(delay + LateClock.LATE_MS, run);
  }
}

test('who is woken is told how late, and waiting for the grid is not late', async () => {
  for (const [clock, late] of [
    [new VirtualClock(), 0],
    [new LateClock(), LateClock.LATE_MS],
  ] as const) {
    const wheel = new TimerWheel(clock);
    const kept = new TickScheduler({
      clock: wheel,
      yieldTurn,
      tick: 250,
      onTurned: () => undefined,
    });
    const told: number[] = [];
    kept.after(3, (ms) => told.push(ms));
    await clock.advance(400);
    expect(told).toEqual([late]);
  }
});

/** As on any machine, time goes by from one look at it to the next: milliseconds, where the collector comes between. */
class PassingClock extends VirtualClock {
  #looks = 0;

  override monotonic(): Milliseconds {
    this.#looks += 1;
    return super.monotonic() + this.#looks;
  }
}

test('who is due at a tick is woken at it, though time goes by while that is worked out', async () => {
  const clock = new PassingClock();
  const kept = new TickScheduler({
    clock: new TimerWheel(clock),
    yieldTurn,
    onTurned: () => undefined,
  });
  const ticksLate: number[] = [];
  for (const delay of [3, 9, 21])
    kept.after(delay, (late) => ticksLate.push(Math.floor(late / 10)));
  await clock.advance(60);
  expect(ticksLate).toEqual([0, 0, 0]);
});

test('what has arrived when the timer comes is heard before anybody is woken, and may call it off', async () => {
  const clock = new VirtualClock();
  const heard: string[] = [];
  const arrive: (() => void)[] = [];
  const breath = (): Promise<void> => {
    for (const one of arrive) one();
    return yieldTurn();
  };
  const kept = new TickScheduler({
    clock: new TimerWheel(clock),
    yieldTurn: breath,
    onTurned: () => undefined,
  });
  arrive.push(kept.after(10, () => heard.push('called off')));
  kept.after(10, () => heard.push('woken'));
  await clock.advance(10);
  expect(heard).toEqual(['woken']);
});

test('I9: when nobody waits any more, there is no timer', () => {
  const { clock, scheduler: kept } = scheduler();
  const cancels = [kept.after(10, () => undefined), kept.after(700, () => undefined)];
  for (const cancel of cancels) cancel();
  expect(clock.waiting).toBe(0);
});
