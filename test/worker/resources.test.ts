import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { realClock as clock } from '../../src/base/real-clock.ts';
import { parseGpusOrAuto } from '../../src/cli/terminal/arguments.ts';
import { NvidiaSmi, SMI_TIMEOUT_MS } from '../../src/worker/gpus/nvidia-smi.ts';
import { acquireResources, type Resources } from '../../src/worker/resources.ts';
import { until } from '../support/condition.ts';
import { cardUuid, type FakeCard, gpuMachine, migUuid, smiScript } from '../support/nvidia-smi.ts';
import { VirtualClock } from '../support/virtual-clock.ts';

interface Worker extends Resources {
  /** The value of `CUDA_VISIBLE_DEVICES` for an item that takes all GPUs. */
  readonly devices: string | undefined;
  readonly said: string;
}

async function start(env: NodeJS.ProcessEnv, gpu: string, slots = 2): Promise<Worker> {
  const lines: string[] = [];
  const flags = { gpu: parseGpusOrAuto(gpu), slots };
  const resources = await acquireResources({ flags, env, clock, tell: (line) => lines.push(line) });
  onTestFinished(resources.release);
  const all = Array.from({ length: resources.filter.gpu?.count ?? 0 }, (_none, n) => n);
  const devices = resources.variablesFor(all)['CUDA_VISIBLE_DEVICES'];
  return { ...resources, devices, said: lines.join('\n') };
}

const machineWith = (...cards: readonly FakeCard[]) => gpuMachine(smiScript(cards));
const FOUR = [{}, {}, {}, {}];
const DISPLAY = { name: 'NVIDIA T400', usage: '3, 100, 2048' };

describe('an item without GPUs', () => {
  test('sees none beside other items', async () => {
    const worker = await start(await gpuMachine(), '2xH100');
    expect(worker.variablesFor([])).toEqual({ CUDA_VISIBLE_DEVICES: '' });
    expect(worker.variablesFor([1])).toEqual({ CUDA_VISIBLE_DEVICES: '1' });
  });

  test('keeps the environment with one slot, and without --gpu', async () => {
    const env = await gpuMachine();
    expect((await start(env, '2xH100', 1)).variablesFor([])).toEqual({});
    const plain = await acquireResources({
      flags: { slots: 4 },
      env,
      clock,
      tell: expect.unreachable,
    });
    expect(plain.variablesFor([])).toEqual({});
  });
});

describe('CUDA_VISIBLE_DEVICES', () => {
  test.each([
    ['6, 3', '6,3'],
    ['0,2,-1,1', '0,2'],
    ['1,1', '1'],
    ['GPU-8932f937,MIG-c6d4f1ef', 'GPU-8932f937,MIG-c6d4f1ef'],
    ['', ''],
    ['-1', ''],
    ['NoDevFiles', ''],
  ])('"%s" limits four GPUs to "%s"', async (visible, devices) => {
    const worker = await start(
      { ...(await gpuMachine()), CUDA_VISIBLE_DEVICES: visible },
      '4xH100',
    );
    expect(worker.devices).toBe(devices);
    expect(worker.registration.gpu?.count).toBe(devices ? devices.split(',').length : undefined);
    expect(worker.said).toContain(`--gpu names 4 GPUs, but CUDA_VISIBLE_DEVICES="${visible}"`);
  });

  test('ends at a device that nvidia-smi does not list', async () => {
    const env = { ...(await machineWith(...FOUR)), CUDA_VISIBLE_DEVICES: '3,4,0' };
    expect((await start(env, 'auto')).devices).toBe('3');
  });

  test('gets a warning if its numbers are ambiguous', async () => {
    const env = { ...(await machineWith(DISPLAY, {})), CUDA_VISIBLE_DEVICES: '1' };
    const unsure = await start(env, 'auto');
    expect(unsure.said).toContain('set CUDA_DEVICE_ORDER=PCI_BUS_ID');
    await unsure.release();
    const sure = await start({ ...env, CUDA_DEVICE_ORDER: 'PCI_BUS_ID' }, 'auto');
    expect(sure.said).toBe('this worker has 1xNVIDIA H100 80GB HBM3: devices 1');
  });
});

describe('nvidia-smi', () => {
  test('supplies the model and the count for --gpu auto', async () => {
    const worker = await start(await machineWith(...FOUR), 'auto');
    expect(worker.filter.gpu).toEqual({ model: 'NVIDIA H100 80GB HBM3', count: 4 });
    expect(worker.devices).toBe('0,1,2,3');
  });

  test('limits a count that is too high', async () => {
    const worker = await start(await machineWith({}, {}), '8xH100');
    expect(worker.filter.gpu).toEqual({ model: 'H100', count: 2 });
    expect(worker.said).toContain('nvidia-smi lists 2');
  });

  test('mixed models are handed out by UUID, one model to a worker', async () => {
    const env = await machineWith(DISPLAY, {}, {});
    expect((await start(env, 'auto')).devices).toBe(`${cardUuid(1)},${cardUuid(2)}`);
    expect((await start(env, 'auto')).filter.gpu).toEqual({ model: 'NVIDIA T400', count: 1 });
  });

  test('a named model selects its cards', async () => {
    const env = await machineWith({ name: 'NVIDIA A100-SXM4-80GB' }, { name: 'NVIDIA A10' });
    expect((await start(env, '2xA10')).devices).toBe(cardUuid(1));
  });

  test('MIG devices take the place of their card', async () => {
    const env = await machineWith({ mig: ['3g.40gb', '3g.40gb'], usage: '[N/A], [N/A], [N/A]' });
    const worker = await start(env, 'auto');
    expect(worker.filter.gpu).toEqual({ model: 'MIG 3g.40gb NVIDIA H100 80GB HBM3', count: 2 });
    expect(worker.devices).toBe(`${migUuid(0, 0)},${migUuid(0, 1)}`);
    const load = await worker.machine.load();
    expect(load.gpu_percent).toBeNull();
    expect(load).not.toHaveProperty('gpu_memory_percent');
  });

  test("heartbeats carry the usage of the worker's own GPUs", async () => {
    const usages = [
      '100, 900, 1000',
      '20, 100, 1000',
      '60, 400, 1000',
      '[Not Supported], [N/A], 1000',
    ];
    const env = await machineWith(...usages.map((usage) => ({ usage })));
    const { machine } = await start({ ...env, CUDA_VISIBLE_DEVICES: '1,2,3' }, '3xH100');
    const load = await until('a sample', async () => {
      const load = await machine.load();
      return load.gpu_percent !== null && load;
    });
    expect(load).toMatchObject({ gpu_percent: 40, gpu_memory_percent: 25 });
  });

  test('a broken card does not hide the others', async () => {
    const broken =
      'echo "Unable to determine the device handle for GPU0000:3B:00.0: Unknown Error"';
    const env = await gpuMachine(`${broken}\n${smiScript([{}])}\nexit 15`);
    expect((await start(env, 'auto')).devices).toBe('0');
  });

  test.each([
    [undefined, 'it is not in PATH'],
    ['echo "No devices were found"; exit 6', 'No devices were found'],
    ['exit 9', 'it printed nothing'],
  ])('--gpu auto fails with the reason: %s', async (script, reason) => {
    const env = await gpuMachine(script);
    await expect(start(env, 'auto')).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining(reason),
    });
    expect((await start(env, '2xH100')).devices).toBe('0,1');
  });

  test('a call that hangs times out, and is not repeated while it hangs', async () => {
    const env = await gpuMachine(
      'echo >> "$PATH/calls"; while [ -d "$PATH" ]; do /bin/sleep 0.1; done',
    );
    const clock = new VirtualClock();
    const smi = new NvidiaSmi(env, clock);
    const inventory = smi.inventory();
    await until('the call', async () => (await readdir(env.PATH)).includes('calls'));
    await clock.advance(SMI_TIMEOUT_MS);
    expect(await inventory).toMatchObject({ cards: [], problem: 'it did not answer within 15 s' });
    expect(await smi.cards()).toEqual([]);
  });
});

describe('two workers on one machine', () => {
  test('divide its GPUs, and a third does not start', async () => {
    const env = await machineWith(...FOUR);
    const first = await start(env, '3xH100');
    const second = await start(env, '3xH100');
    expect([first.devices, second.devices]).toEqual(['0,1,2', '3']);
    expect(second.said).toContain(`(PID ${process.pid}) leave only 1 of 3 GPUs free`);
    await expect(start(env, 'H100')).rejects.toThrow('have all GPUs');
    await first.release();
    expect((await start(env, 'auto')).devices).toBe('0,1,2');
  });

  test('count on with a warning if the number of GPUs is unknown', async () => {
    const env = await gpuMachine();
    await start(env, '2xH100');
    const second = await start(env, '2xH100');
    expect(second.devices).toBe('2,3');
    expect(second.said).toContain('nvidia-smi cannot confirm that there are more');
  });

  test('recognise a GPU by its number, its UUID and its MIG devices', async () => {
    const env = await machineWith({}, {}, { mig: ['1g.10gb', '1g.10gb'] });
    const only = (visible: string) => start({ ...env, CUDA_VISIBLE_DEVICES: visible }, 'H100');
    await only('1');
    await expect(only(cardUuid(1).slice(0, 8))).rejects.toThrow('have all GPUs');
    await only(migUuid(2, 0));
    await expect(only('2')).rejects.toThrow('have all GPUs');
    expect((await only(migUuid(2, 1))).devices).toBe(migUuid(2, 1));
  });

  test('may both have a GPU 0 if the UUIDs differ', async () => {
    const env = await machineWith({});
    const { PATH } = await gpuMachine(smiScript([{}]).replaceAll(cardUuid(0), cardUuid(5)));
    await start(env, 'auto');
    expect((await start({ ...env, PATH }, 'auto')).devices).toBe('0');
  });

  test('are warned if their GPUs cannot be recorded', async () => {
    const env = await gpuMachine();
    await writeFile(env.QUORATE_GPU_LOCK_DIR, '');
    const worker = await start(
      { QUORATE_GPU_LOCK_DIR: join(env.QUORATE_GPU_LOCK_DIR, 'below'), PATH: env.PATH },
      'H100',
    );
    expect(worker.devices).toBe('0');
    expect(worker.said).toContain('another worker may hand out the same');
  });
});
