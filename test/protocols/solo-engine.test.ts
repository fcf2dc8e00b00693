import { describe, expect, test } from 'vitest';
import { yieldTurn } from '../../src/base/real-clock.ts';
import { SoloEngine } from '../../src/protocols/solo/solo-engine.ts';
import { MAIN, openedLog, temporaryDirectory } from '../support/log/fixtures.ts';
import { memoryStore } from '../support/log/memory-store.ts';
import { command, engineContract } from './engine-contract.ts';
import { levelDisk, memoryDisk, type StartEngine, worldOn } from './engine-disk.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

const solo: StartEngine = (around) =>
  SoloEngine.start({ ...around, group: MAIN, nodeId: 'node-1', yieldTurn });

engineContract('the solo engine on a store in memory', async () =>
  worldOn(await memoryDisk(), solo),
);
engineContract('the solo engine on LevelDB', async () => worldOn(await levelDisk(), solo));

describe('agreement of one', () => {
  test('trap 2: a group of a single node commits, by itself and at once', async () => {
    const { start } = worldOn(await memoryDisk(), solo);
    const { engine } = await start();
    const answer = await engine.propose(command('alone'), 'data');
    expect(answer).toMatchObject({ kind: 'committed' });
    expect(engine.status()).toMatchObject({
      engine: 'solo',
      role: 'leader',
      leader_id: 'node-1',
      voters: ['node-1'],
      learners: [],
    });
  });

  test.each([
    [0, [33, 167]],
    [10, [200]],
  ])('where a flush takes %i ms, a burst is committed in parts of %j', async (flush, parts) => {
    const clock = new VirtualClock();
    const store = memoryStore(new Map(), { beforeWrite: () => clock.advance(flush) });
    const log = await openedLog(await temporaryDirectory(), { store, clock });
    const sizes: number[] = [];
    const sink = {
      install: () => Promise.resolve(0),
      leaderChanged: () => undefined,
      committed: (frames: readonly Buffer[]) => void sizes.push(frames.length),
    };
    const engine = await solo({ log, clock, sink, applied: 0, appliedAt: 0 });
    await Promise.all(Array.from({ length: 200 }, () => engine.propose(command('one'), 'data')));
    expect(sizes.slice(1)).toEqual(parts);
  });

  test('its membership is fixed: a change is refused and says what to do instead', async () => {
    const { start } = worldOn(await memoryDisk(), solo);
    const { engine } = await start();
    const answer = await engine.change({ voters: ['node-1', 'node-2'], learners: [] });
    expect(answer).toMatchObject({ kind: 'refused' });
    expect(engine.status().voters).toEqual(['node-1']);
  });

  test('the first entry of a term says who leads it', async () => {
    const { start } = worldOn(await memoryDisk(), solo);
    const { delivered } = await start();
    expect(delivered).toMatchObject([
      { type: 'no_op', index: 1, term: 1, data: { leader_id: 'node-1' } },
    ]);
  });
});
