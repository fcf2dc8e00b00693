/**
 * A demo for new users, with items in a dedicated queue and workers that run in the page. Each worker claims an item,
 * waits briefly and completes it. Every eighth item fails its first attempt and is retried.
 */
import type { Work } from './responses.ts';
import { send } from './api.ts';

export const SAMPLE_QUEUE = 'sample';
const ITEMS = 24;
const TYPES = ['render', 'encode', 'upload'] as const;
const WORK_MS = 700;
const WORKERS = 3;
const FAILS_ONE_IN = 8;

/** Adds the sample items and processes them. Resolves when no item is left. */
export async function runSample(): Promise<void> {
  const items = Array.from({ length: ITEMS }, (_nothing, number) => ({
    work_type: TYPES[number % TYPES.length],
    work_id: `sample-${Date.now().toString(36)}-${number + 1}`,
    queue: SAMPLE_QUEUE,
    priority: 40 + (number % 3) * 10,
    max_attempts: 3,
  }));
  await send('POST', '/v1/work/batch', { items });
  await Promise.all(Array.from({ length: WORKERS }, (_nothing, number) => worker(number + 1)));
}

interface Claimed {
  readonly claimed: readonly Work[];
}

async function worker(number: number): Promise<void> {
  const claim = {
    node_id: `page-worker-${number}`,
    filter: { queues: [SAMPLE_QUEUE] },
    lease_seconds: 30,
    wait_seconds: 3,
  };
  for (;;) {
    const { claimed } = await send<Claimed>('POST', '/v1/work/claim', claim);
    const [item] = claimed;
    if (item === undefined) return;
    await new Promise((resolve) => setTimeout(resolve, WORK_MS + Math.random() * WORK_MS));
    await finish(item);
  }
}

async function finish({ work_id: id, token, attempts }: Work): Promise<void> {
  const isFailure = attempts === 1 && Number(id.split('-').at(-1)) % FAILS_ONE_IN === 0;
  const path = `/v1/work/${encodeURIComponent(id)}`;
  if (isFailure)
    await send('POST', `${path}/fail`, { token, error: 'the sample fails now and then' });
  else await send('POST', `${path}/complete`, { token, result: { done_by: 'the page' } });
}
