/** The first minutes of the day that `tools/simulate-day.ts` simulates. */
import { expect, test } from 'vitest';
import { isStable, LongRun } from '../../support/simulation/whole-node/long-run.ts';

test('ten voters and 50 machines run without a false death or an election, and real ones are noticed', async () => {
  const run = await LongRun.start(1, 'http');
  const report = await run.pass(3);
  expect(report).toMatchObject({ alive: 60, changes: [], elections: 0, violations: [] });
  expect(report.writes).toBeGreaterThan(2);
  expect(isStable(report)).toBe(true);

  const leader = run.fleet.world.leader!;
  leader.kill();
  run.agents[0]!.life.end();
  const after = await run.pass(0.5);
  expect(after.changes.toSorted()).toEqual(['gpu-1 dead', `${leader.id} dead`]);
  expect(after.elections).toBeGreaterThan(0);
  expect(isStable(after)).toBe(false);
});
