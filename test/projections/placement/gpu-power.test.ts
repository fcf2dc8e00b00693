import { describe, expect, test } from 'vitest';
import {
  gpuKeys,
  gpuPower,
  acceptedGpuKeys,
  UNKNOWN_POWER_MILLI,
} from '../../../src/projections/placement/gpu-power.ts';
import { WORK } from '../../../src/projections/work-queue/items/work-table.ts';
import { World } from '../../support/projections/world.ts';

const power = (model: string, world = new World()): number => gpuPower(world.tables, model);

const goesBy = (model: string, name: string, world = new World()): boolean =>
  acceptedGpuKeys(name).some((key) => gpuKeys(world.tables, model).has(key));

test.each([
  ['NVIDIA H100 80GB HBM3', 'H100', 1000],
  ['NVIDIA A100-SXM4-80GB', 'A100', 800],
  ['NVIDIA GeForce RTX 4090', 'RTX_4090', 500],
  ['NVIDIA GH200 480GB', 'GH200', 1200],
  ['Tesla T4', 'T4', 250],
  ['Tesla V100-SXM2-32GB', 'V100M32', 450],
  ['NVIDIA-H100-80GB-HBM3', 'H100', 1000],
  ['NVIDIA-GeForce-RTX-4090', 'RTX_4090', 500],
  ['nvidia_a100-pcie-40gb', 'A100', 800],
  [' NVIDIA A10', 'A10', 400],
  ['RTX4090', 'RTX_4090', 500],
  ['NVIDIA RTX A6000', 'A6000', UNKNOWN_POWER_MILLI],
  ['AMD Instinct MI300X', 'MI300X', UNKNOWN_POWER_MILLI],
  ['Intel(R) Arc(TM) A770 Graphics', 'Arc A770', UNKNOWN_POWER_MILLI],
  ['nvidia h100', 'H100', 1000],
  ['NVIDIA H100 PCIe', 'h100', 1000],
])('since rules version 2, %s is a %s', (driver, name, milli) => {
  const world = new World();
  expect([goesBy(driver, name, world), power(driver, world)]).toEqual([false, UNKNOWN_POWER_MILLI]);
  world.do('raise_rules_version', { version: 2 });
  expect([goesBy(driver, name, world), power(driver, world)]).toEqual([true, milli]);
  expect(goesBy(driver, driver, world)).toBe(true);
});

test.each([
  ['NVIDIA H100 80GB HBM3', 'H100', true],
  ['NVIDIA H100', 'H100 PCIe', true],
  ['NVIDIA GeForce RTX 4090', 'RTX_4090', true],
  ['rtx-4090', 'NVIDIA GeForce RTX 4090', true],
  ['NVIDIA', 'NVIDIA L40S', true],
  ['NVIDIA A100-SXM4-80GB', 'NVIDIA A100-SXM4-40GB', false],
  ['NVIDIA GeForce RTX 4070 Ti', 'RTX_4070', false],
  ['A100-SXM4-80GB', 'A100', false],
  ['NVIDIA A10', 'NVIDIA A100', false],
  ['AMD', 'NVIDIA L40S', false],
])('since rules version 2, an item for %s goes to a %s: %s', (wanted, model, isClaimed) => {
  const world = new World();
  world.do('raise_rules_version', { version: 2 });
  world.do('add_work', { work_id: 'w', requires: { gpu_models: [wanted] } });
  world.do('claim_work', { node_id: 'n', filter: { gpu: { model } } });
  expect(world.tables.of(WORK).get('w')?.status).toBe(isClaimed ? 'claimed' : 'pending');
});

describe('the power of a model', () => {
  test('is that of its exact name', () => {
    expect([power('GH200'), power('H100'), power('RTX_5090'), power('CPU')]).toEqual([
      1200, 1000, 700, 100,
    ]);
  });

  test('is that of the longest known name it begins with', () => {
    const world = new World();
    world.do('set_gpu_power', { model: 'A100-SXM4', power_milli: 850 });
    expect(power('A100-SXM4-80GB', world)).toBe(850);
    expect(power('A100-PCIE-40GB', world)).toBe(800);
    expect(power('GH200 480GB', world)).toBe(1200);
  });

  test('is small for what nobody knows', () => {
    expect(power('Voodoo2')).toBe(UNKNOWN_POWER_MILLI);
    expect(power('')).toBe(UNKNOWN_POWER_MILLI);
    expect(power('a100')).toBe(UNKNOWN_POWER_MILLI);
  });

  test('is what an operator set, in place of the default', () => {
    const world = new World();
    world.do('set_gpu_power', { model: 'A10', power_milli: 444 });
    expect(power('A10', world)).toBe(444);
    expect(world.machine.command('set_gpu_power')?.role).toBe('operator');
  });

  test('can be set conditionally on its last change', () => {
    const world = new World();
    expect(
      world.apply('set_gpu_power', { model: 'B200', power_milli: 2000 }, { if_index: 0 }).kind,
    ).toBe('applied');
    expect(
      world.apply('set_gpu_power', { model: 'B200', power_milli: 2100 }, { if_index: 0 }),
    ).toMatchObject({ kind: 'refused', code: 'precondition-failed', about: { index: 1 } });
  });
});

test('I8: a thousand models can be ranked, known ones changed, and no further one added', () => {
  const world = new World();
  for (let place = 0; place < 1000; place++)
    world.do('set_gpu_power', { model: `X${place}`, power_milli: 1 });
  expect(world.refused('set_gpu_power', { model: 'one more', power_milli: 1 })).toEqual({
    code: 'backpressure',
    about: { limit: 1000 },
  });
  world.do('set_gpu_power', { model: 'X7', power_milli: 2 });
  expect(power('X7', world)).toBe(2);
});

test('trap 20: no model is taken for one whose name it only contains', () => {
  expect(power('A100')).toBe(800);
  expect(power('A10')).toBe(400);
  expect(power('A10G')).toBe(UNKNOWN_POWER_MILLI);
  expect(power('A1000')).toBe(UNKNOWN_POWER_MILLI);
  expect(power('GH200')).toBe(1200);
  expect(power('H200')).toBe(UNKNOWN_POWER_MILLI);
  expect(power('RTX_4090_D')).toBe(500);
  expect(power('RTX_40900')).toBe(UNKNOWN_POWER_MILLI);
  expect(goesBy('A100', 'A10')).toBe(false);
  expect(goesBy('A100-SXM4-80GB', 'A100')).toBe(true);
  expect(goesBy('GH200', 'H200')).toBe(false);
});
