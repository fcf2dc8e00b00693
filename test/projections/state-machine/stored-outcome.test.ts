import { expect, test } from 'vitest';
import type { Outcome } from '../../../src/projections/state-machine/outcome.ts';
import { decodeOutcome } from '../../../src/projections/state-machine/stored-outcome.ts';
import { World } from '../../support/projections/world.ts';

const TEXT = 'x'.repeat(100_000);

/** A job and an item that end with a long result each, and were given a long config. */
function completed(version: number): World {
  const world = new World();
  if (version === 2) world.apply('raise_rules_version', { version });
  const job = { job_id: 'j', job_type: 'a', board_type: 'b', num_players: 2, node_id: 'n' };
  world.apply('assign_job', { ...job, config: { TEXT } });
  const { index: token } = world.machine.position;
  world.apply('complete_job_assignment', { job_id: 'j', token, result: { TEXT } });
  world.apply('add_work', { work_id: 'w' });
  world.apply('claim_work', { node_id: 'n', work_id: 'w' });
  world.apply('complete_work', { work_id: 'w', result: { TEXT } });
  return world;
}

const sizeOf = ({ outcomes }: World): number =>
  outcomes.reduce((sum, bytes) => sum + bytes.length, 0);

test('what a fact repeats of its command is stored once from rules version 2 on, and read back whole', () => {
  const [before, since] = [completed(1), completed(2)];
  expect(sizeOf(before)).toBeGreaterThan(3 * TEXT.length);
  expect(sizeOf(since)).toBeLessThan(2000);
  for (const world of [before, since]) {
    const repeated = world.outcomes.flatMap((bytes, place) => {
      const outcome: Outcome = decodeOutcome(bytes, world.entries[place]?.data ?? {});
      return outcome.kind === 'applied' ? outcome.facts : [];
    });
    expect(repeated).toContainEqual(expect.objectContaining({ config: { TEXT } }));
    for (const type of ['work_completed', 'job_assignment_completed'])
      expect(repeated).toContainEqual(expect.objectContaining({ type, result: { TEXT } }));
  }
});
