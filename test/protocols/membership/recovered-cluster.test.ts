import { expect, test } from 'vitest';
import { identifier } from '../../../src/config/values.ts';
import {
  recoveredClusterId,
  supersedes,
} from '../../../src/protocols/membership/recovered-cluster.ts';

const NOW = 1_800_000_000_000;
const first = recoveredClusterId('fleet-a', NOW);

test('a recovered cluster supersedes its own ancestors only, even if the clock went back', () => {
  const second = recoveredClusterId(first, NOW - 5_000);
  const ids = ['fleet-a', first, second, 'fleet-b'];
  expect(ids.map((newer) => ids.filter((older) => supersedes(newer, older)))).toEqual([
    [],
    ['fleet-a'],
    ['fleet-a', first],
    [],
  ]);
});

test('the id is a valid CLUSTER_ID', () => {
  expect(identifier.parse(first)).toBe(first);
});
