/** A snapshot of another node takes the place of entries that nobody here has seen: who waits for them is woken all the same. */
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { AppliedIndexWaiter } from '../../../src/api/state/applied-index.ts';
import { Hub } from '../../../src/api/stream/entries/hub.ts';
import { NullSubscription } from '../../../src/api/stream/entries/null-subscription.ts';
import type { Group } from '../../../src/protocols/group/group.ts';
import { NodeMemory } from '../../../src/protocols/group/node-memory.ts';
import { MAIN } from '../../support/log/fixtures.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

/** A group in which nothing happens but that a snapshot is installed. */
class Leaping {
  readonly listeners = new Set<(index: number) => void>();
  readonly id = MAIN;
  readonly memory = new NodeMemory();
  readonly machine = { position: { index: 3 } };

  get group(): Group {
    return this as unknown as Group;
  }

  onApplied(_listener: unknown, leapt: (index: number) => void): () => void {
    this.listeners.add(leapt);
    return () => this.listeners.delete(leapt);
  }

  install(index: number): void {
    this.machine.position.index = index;
    for (const listener of this.listeners) listener(index);
  }
}

test('whoever waits for an index is told when a snapshot leaps over it', async () => {
  const leaping = new Leaping();
  const applied = new AppliedIndexWaiter(leaping.group, new VirtualClock());
  const [near, far] = [5, 12].map((index) => applied.waitFor({ index, within: 1_000 }));
  leaping.install(10);
  expect(await near).toBe('reached');
  expect(leaping.listeners.size).toBe(1);
  leaping.install(12);
  expect(await far).toBe('reached');
  expect(leaping.listeners.size).toBe(0);
});

test('a subscriber is woken by a leap, and finds that the hub does not reach where he is', async () => {
  const leaping = new Leaping();
  const hub = new Hub(leaping.group);
  let woken = 0;
  const leave = hub.join(() => (woken += 1));
  expect(hub.covers(3)).toBe(true);
  leaping.install(10);
  await turn();
  expect([woken, hub.covers(3), hub.covers(10)]).toEqual([1, false, true]);
  leave();
  expect(leaping.listeners.size).toBe(0);
});

test('a connection that only proposes keeps its group in memory, as long as it is there', async () => {
  const leaping = new Leaping();
  const connection = new NullSubscription(leaping.group);
  connection.start();
  expect(leaping.listeners.size).toBe(1);
  await connection.stop();
  expect(leaping.listeners.size).toBe(0);
});
