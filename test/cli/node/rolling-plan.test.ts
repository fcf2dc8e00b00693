/** The order and the conditions of a rolling restart, against a model of a fleet on a virtual clock. */
import { expect, test } from 'vitest';
import {
  type Fleet,
  inOrder,
  type NodeState,
  RollingRestart,
  type Target,
} from '../../../src/cli/node/rolling-plan.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const VOTERS = ['a', 'b', 'c'];
const MACHINES = ['m1', 'm2', 'm3'];
const TARGETS = [
  ...MACHINES.map((id): Target => ({ id, role: 'machine', host: '' })),
  ...VOTERS.map((id): Target => ({ id, role: 'voter', host: '' })),
];

/** A restarted node answers after one second, is ready after two, and has caught up after three. */
class ModelFleet implements Fleet {
  readonly clock = new VirtualClock();
  readonly events: string[] = [];
  readonly down = new Set<string>();
  readonly #started = new Map<string, number>();
  #leader = 'a';
  onRestart = (id: string): string | undefined =>
    void this.#started.set(id, this.clock.monotonic());

  #age(id: string): number {
    return (this.clock.monotonic() - (this.#started.get(id) ?? -60_000)) / 1000;
  }

  async stateOf(id: string): Promise<NodeState | undefined> {
    const uptimeSeconds = Math.floor(this.#age(id));
    if (this.down.has(id) || uptimeSeconds < 1) return undefined;
    const unready = uptimeSeconds < 2 ? 'not ready' : undefined;
    return { uptimeSeconds, leader: this.#leader, unready, index: Math.min(uptimeSeconds, 3) };
  }

  async isAlive(id: string): Promise<boolean> {
    return this.#age(id) >= 1;
  }

  async transfer(from: string): Promise<undefined> {
    this.events.push(`${from} hands over`);
    this.#leader = 'b';
  }

  async restart({ id }: Target): Promise<string | undefined> {
    this.events.push(`${id} at ${this.clock.monotonic() / 1000}`);
    return this.onRestart(id);
  }

  async roll() {
    const options = {
      voters: VOTERS,
      allowOutage: false,
      parallel: 2,
      timeout: 5_000,
      pause: 0,
      tell: () => undefined,
    };
    const result = new RollingRestart({ ...options, fleet: this, clock: this.clock }).run(
      inOrder(TARGETS, 'a'),
    );
    await this.clock.advance(0);
    await this.clock.advance(30_000);
    return result;
  }
}

test('each voter has caught up before the next, the leader hands over and goes last, and the rest go in parallel', async () => {
  const fleet = new ModelFleet();
  expect(await fleet.roll()).toMatchObject({ failures: [], restarted: { length: 6 } });
  expect(fleet.events).toEqual([
    'b at 0',
    'c at 3',
    'a hands over',
    'a at 6',
    'm1 at 9',
    'm2 at 9',
    'm3 at 10',
  ]);
});

test('no voter is restarted while the others are no majority', async () => {
  const fleet = new ModelFleet();
  fleet.down.add('c');
  expect((await fleet.roll()).failures).toEqual([
    'b: after 5 s, only 1 other voters are ready, and 2 are needed',
  ]);
  expect(fleet.events).toEqual([]);
});

test.each([
  ['fails', () => 'it failed', 'b: it failed'],
  ['restarts nothing', () => undefined, expect.stringContaining('its old process still runs')],
])('a command that %s ends the restart at the first voter', async (_, onRestart, failure) => {
  const fleet = Object.assign(new ModelFleet(), { onRestart });
  expect(await fleet.roll()).toEqual({ restarted: [], failures: [failure] });
  expect(fleet.events).toEqual(['b at 0']);
});
