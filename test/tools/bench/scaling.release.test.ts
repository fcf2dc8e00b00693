import { expect, test } from 'vitest';
import { SimulatedService } from '../../../tools/bench/fleet/simulated-service.ts';
import { WorkerTrial } from '../../../tools/bench/fleet/worker-trial.ts';

test('simulated workers run every item once through the death of the leader and of all nodes', async () => {
  const plan = { workers: 120, idleSeconds: 1, busySeconds: 3, say: () => undefined };
  const trial = await SimulatedService.run((service) => new WorkerTrial(service, plan).run());
  expect(trial.failures).toEqual([]);
  expect(trial.idle.entriesPerSecond).toBe(0);
  expect(trial.busy.waitsMs.length).toBeGreaterThan(4);
  // These times are virtual, so they are the same on every machine.
  expect(trial.failover.longestWaitMs).toBeLessThan(2_000);
  expect(trial.restart.reconnectedMs).toBeLessThan(5_000);
});
