import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import {
  type Client,
  connect,
  WorkFailure,
  type WorkHandler,
  WorkStopped,
} from '../../../src/client/client.ts';
import { until } from '../../support/api/running-node.ts';
import { serveNode, serveUpgradedNode, startWorker } from '../served.ts';

/** Resolves when its signal is aborted, with the reason of that. */
function stopped(signal: AbortSignal): Promise<WorkStopped> {
  return new Promise((resolve) => {
    const told = (): void => resolve(signal.reason as WorkStopped);
    if (signal.aborted) told();
    else signal.addEventListener('abort', told);
  });
}

async function ends(quorate: Client, work_id: string, status: string): Promise<void> {
  await until(`${work_id} is ${status}`, async () => {
    await sleep(10);
    return (await quorate.work.get(work_id))?.status === status;
  });
}

describe('a worker', () => {
  it('completes an item with what its handler returns', async () => {
    const quorate = connect((await serveNode()).url);
    const { events } = startWorker(quorate, async ({ config }) => ({
      doubled: Number(config['n']) * 2,
    }));
    await quorate.work.add({ work_id: 'w1', config: { n: 21 } });
    await ends(quorate, 'w1', 'completed');
    expect(await quorate.work.get('w1')).toMatchObject({ result: { doubled: 42 } });
    await until('it is told', () => events.length === 3);
    expect(events.map(({ kind }) => kind)).toEqual(['connected', 'claimed', 'completed']);
  });

  it('fails an item with what its handler throws, for good where that says so', async () => {
    const quorate = connect((await serveNode()).url);
    startWorker(quorate, async ({ work_id }) => {
      if (work_id === 'never') throw new WorkFailure('no such dataset', { retryable: false });
      throw new Error(`broken ${'\u{1f9ea}'.repeat(3000)}`);
    });
    await quorate.work.addAll([{ work_id: 'never' }, { work_id: 'later', max_attempts: 1 }]);
    await ends(quorate, 'never', 'failed');
    await ends(quorate, 'later', 'dead');
    expect(await quorate.work.get('never')).toMatchObject({ error: 'no such dataset' });
    expect((await quorate.work.get('later'))?.error).toMatch(/^broken /);
  });

  it('fails an item whose result the service refuses', async () => {
    const quorate = connect((await serveNode()).url);
    startWorker(quorate, async () => ({ text: 'x'.repeat(2_000_000) }));
    await quorate.work.add({ work_id: 'w1' });
    await ends(quorate, 'w1', 'failed');
  });

  it('extends its lease while the handler runs', async () => {
    const quorate = connect((await serveNode()).url);
    const handler: WorkHandler = async ({ work_id, deadline_at }) => {
      await until('it is extended', async () => {
        await sleep(50);
        return Number((await quorate.work.get(work_id))?.deadline_at) > Number(deadline_at);
      });
    };
    startWorker(quorate, handler, { lease_seconds: 6 });
    await quorate.work.add({ work_id: 'w1' });
    await ends(quorate, 'w1', 'completed');
  });

  it('tells its handler at once when the item is cancelled', async () => {
    const quorate = connect((await serveNode()).url);
    const reasons: WorkStopped[] = [];
    startWorker(
      quorate,
      async (_item, { signal }) => {
        reasons.push(await stopped(signal));
        return { done: true };
      },
      { lease_seconds: 3600 },
    );
    await quorate.work.add({ work_id: 'w1' });
    await ends(quorate, 'w1', 'claimed');
    await quorate.work.cancel('w1', 'wrong data');
    await ends(quorate, 'w1', 'cancelled');
    expect(reasons).toMatchObject([{ why: 'cancelled', message: 'wrong data' }]);
  });

  it('stops an item that it lost, and says nothing of it', async () => {
    const quorate = connect((await serveNode()).url);
    const reasons: WorkStopped[] = [];
    const { events } = startWorker(
      quorate,
      async ({ work_id, token }, { signal }) => {
        await quorate.work.release({ work_id, token });
        await quorate.work.claim({ node_id: 'other', work_id });
        reasons.push(await stopped(signal));
      },
      { lease_seconds: 6 },
    );
    await quorate.work.add({ work_id: 'w1' });
    await until('it is lost', () => events.some(({ kind }) => kind === 'lost'));
    expect(reasons).toMatchObject([{ why: 'lease-lost' }]);
    expect(await quorate.work.get('w1')).toMatchObject({ status: 'claimed', claimed_by: 'other' });
  });

  it('stops an item at its time-out, long before the next extension, and says why', async () => {
    const quorate = connect((await serveNode()).url);
    const { events } = startWorker(quorate, async (_, { signal }) => void (await stopped(signal)), {
      lease_seconds: 3600,
    });
    await quorate.work.add({ work_id: 'w1', timeout_seconds: 1, max_attempts: 1 });
    await until('it is lost', () => events.some(({ kind }) => kind === 'lost'));
    expect(events.at(-1)?.detail).toContain('the time-out of w1 has passed');
  });

  it('lets handlers end when it drains, and gives back what takes too long', async () => {
    const quorate = connect((await serveNode()).url);
    let finish = (): void => undefined;
    const worker = startWorker(
      quorate,
      async ({ work_id }, { signal }) => {
        if (work_id === 'long') await stopped(signal);
        else await new Promise<void>((resolve) => (finish = resolve));
      },
      { slots: 2, drainMs: 200 },
    );
    await quorate.work.addAll([{ work_id: 'short' }, { work_id: 'long' }]);
    const claims = (): number => worker.events.filter(({ kind }) => kind === 'claimed').length;
    await until('both handlers run', () => claims() === 2);
    await quorate.work.add({ work_id: 'late' });
    const drained = worker.stop();
    finish();
    await drained;
    const statuses = ['short', 'long', 'late'].map(
      async (id) => (await quorate.work.get(id))?.status,
    );
    expect(await Promise.all(statuses)).toEqual(['completed', 'pending', 'pending']);
  });

  it('tells handlers that it drains, and gives back the item of one that stops itself', async () => {
    const quorate = connect((await serveNode()).url);
    const worker = startWorker(quorate, async (_item, { draining }) => {
      await stopped(draining);
      throw new WorkStopped('draining', 'a checkpoint is written');
    });
    await quorate.work.add({ work_id: 'w1', max_attempts: 1 });
    await until('the handler runs', () => worker.events.some(({ kind }) => kind === 'claimed'));
    await worker.stop();
    expect(await quorate.work.get('w1')).toMatchObject({ status: 'pending', attempts: 0 });
    expect(worker.events.at(-1)).toMatchObject({ kind: 'released' });
  });

  it('claims nothing while its process number is pending, and still drains', async () => {
    const quorate = connect((await serveNode()).url);
    await quorate.work.add({ work_id: 'w1' });
    const process = () => new Promise<number>(() => undefined);
    const worker = startWorker(quorate, async () => undefined, { process });
    await until('it is connected', () => worker.events.length > 0);
    await worker.stop();
    expect(await quorate.work.get('w1')).toMatchObject({ status: 'pending', claim_count: 0 });
  });

  it('claims no more than the machine has, and names the GPUs of each item', async () => {
    const quorate = connect((await serveNode()).url);
    const taken: Record<string, readonly number[]> = {};
    const gates: (() => void)[] = [];
    startWorker(
      quorate,
      async ({ work_id }, { gpus }) => {
        taken[work_id] = gpus;
        await new Promise<void>((resolve) => gates.push(resolve));
      },
      { slots: 9, filter: { gpu: { model: 'H100', count: 4 } } },
    );
    const shares = ['half-1', 'half-2'].map((work_id) => ({
      work_id,
      requires: { min_gpu_milli: 500 },
    }));
    await quorate.work.addAll([
      { work_id: 'three', priority: 90, requires: { min_gpus: 3 } },
      ...shares,
      { work_id: 'two', priority: 10, requires: { min_gpus: 2 } },
    ]);
    await until('three run', () => gates.length === 3);
    expect(taken).toEqual({ three: [0, 1, 2], 'half-1': [3], 'half-2': [3] });
    expect(await quorate.work.get('two')).toMatchObject({ status: 'pending' });
    gates[0]?.();
    await until('the last runs', () => gates.length === 4);
    expect(taken['two']).toEqual([0, 1]);
    for (const open of gates) open();
  });

  it('does not take for its own what another claimed meanwhile', async () => {
    const quorate = connect((await serveNode()).url);
    await quorate.work.add({ work_id: 'w1' });
    const request = { node_id: 'n7', lease_seconds: 1 };
    expect(await quorate.work.claim(request, { key: 'once' })).toHaveLength(1);
    await until('another has it', async () => {
      await sleep(100);
      return (await quorate.work.claim({ node_id: 'n7', lease_seconds: 60 })).length === 1;
    });
    expect(await quorate.work.claim(request, { key: 'once' })).toEqual([]);
  });

  it.each([0, Number.NaN])('refuses %d slots', async (slots) => {
    const failed = connect('http://127.0.0.1:1').work({}, async () => undefined, { slots });
    await expect(failed).rejects.toMatchObject({ faults: [{ pointer: '/options/slots' }] });
  });

  it('ends with the reason where the service refuses its claims', async () => {
    const quorate = connect((await serveNode()).url);
    const failed = quorate.work({ queues: ['no queue'] }, async () => undefined);
    await expect(failed).rejects.toMatchObject({ code: 'validation-failed' });
  });
});

it('a worker with several slots keeps freed GPUs for an urgent item', async () => {
  const quorate = connect((await serveUpgradedNode()).url);
  const running = new Map<string, () => void>();
  const small = ['s1', 's2', 's3'].map((work_id) => ({
    work_id,
    priority: 0,
    requires: { min_gpus: 1 },
  }));
  await quorate.work.addAll(small);
  const handler: WorkHandler = async ({ work_id }) => {
    if (['s1', 's2'].includes(work_id))
      await new Promise<void>((resolve) => running.set(work_id, resolve));
  };
  const { events } = startWorker(quorate, handler, {
    slots: 2,
    filter: { gpu: { model: 'H100', count: 2 } },
  });
  await until('two run', () => running.size === 2);
  await quorate.work.add({ work_id: 'big', priority: 100, requires: { min_gpus: 2 } });
  running.get('s1')?.();
  await until('it waits', async () => (await quorate.work.get('big'))?.reserved_by === 'n7');
  running.get('s2')?.();
  await ends(quorate, 's3', 'completed');
  const claimed = events.filter(({ kind }) => kind === 'claimed').map(({ work_id }) => work_id);
  expect(claimed).toEqual(['s1', 's2', 'big', 's3']);
});
