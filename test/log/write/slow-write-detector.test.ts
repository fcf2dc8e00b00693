/** A disk that does not answer is noticed, and said once; one that is merely slow is not. */
import { expect, test } from 'vitest';
import { SlowWriteDetector } from '../../../src/log/write/slow-write-detector.ts';

class Hand {
  time = 0;
  readonly told: boolean[] = [];
  readonly writes: SlowWriteDetector;
  #timers: { readonly at: number; readonly task: () => void }[] = [];

  constructor() {
    const clock = {
      now: () => this.time,
      monotonic: () => this.time,
      after: (delay: number, task: () => void) => {
        const timer = { at: this.time + delay, task };
        this.#timers.push(timer);
        return () => void (this.#timers = this.#timers.filter((other) => other !== timer));
      },
    };
    this.writes = new SlowWriteDetector(clock, (isSilent) => this.told.push(isSilent));
  }

  get waiting(): number {
    return this.#timers.length;
  }

  pass(seconds: number): void {
    for (let second = 0; second < seconds; second += 1) {
      this.time += 1_000;
      const due = this.#timers.filter(({ at }) => at <= this.time);
      this.#timers = this.#timers.filter(({ at }) => at > this.time);
      for (const { task } of due) task();
    }
  }

  write(seconds: number): void {
    this.writes.beginWrite();
    this.pass(seconds);
    this.writes.endWrite();
  }
}

test('a write that takes seconds is told of once, and that it is over when all is well for a while', () => {
  const hand = new Hand();
  hand.writes.beginWrite();
  hand.pass(4);
  expect(hand.told).toEqual([]);
  hand.pass(56);
  expect(hand.told).toEqual([true]);
  expect(hand.writes.waited).toBe(60_000);
  hand.writes.endWrite();
  // It is silent for as long as one write after another takes so long.
  for (let write = 0; write < 5; write += 1) hand.write(6);
  expect([hand.told, hand.writes.isSilent]).toEqual([[true], true]);
  hand.pass(6);
  expect([hand.told, hand.writes.isSilent]).toEqual([[true, false], false]);
  expect([hand.writes.waited, hand.waiting]).toEqual([0, 0]);
});

test('many writes, each of them shorter, are nothing to tell, and wait on one timer', () => {
  const hand = new Hand();
  for (let write = 0; write < 100; write += 1) {
    hand.write(4);
    expect(hand.waiting).toBeLessThanOrEqual(1);
  }
  expect(hand.told).toEqual([]);
  hand.writes.stop();
  expect(hand.waiting).toBe(0);
});
