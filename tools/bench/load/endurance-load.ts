/**
 * The load of `endurance`, through the exported client with its defaults: 64 callers add jobs, one worker with 64 slots does
 * them, and a third party takes a lock once a second with a key of its own. The first message is the list of nodes; the
 * second one ends the adding.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type WorkEvent } from '../../../src/client/client.ts';
import { BENCH_QUEUE } from './workload.ts';

export interface Tally {
  readonly added: number;
  readonly completed: number;
  /** Jobs whose handler ran more than once, or never. */
  readonly notOnce: number;
  readonly locks: number;
  readonly errors: readonly string[];
}

const CONCURRENCY = 64;
/** Callers pause while this many jobs wait. */
const BACKLOG_MAX = 5_000;
const ERRORS_MAX = 20;
const JOBS_MAX = 200_000_000;
const DRAIN_MS_MAX = 120_000;

const [urls] = (await once(process, 'message')) as [readonly string[]];
const quorate = connect(urls);
/** The run count of each job. Pages of this array take memory only once they are written. */
const runs = new Uint8Array(JOBS_MAX);
const errors: string[] = [];
const count = { sent: 0, added: 0, completed: 0, locks: 0 };
const adding = new AbortController();
process.once('message', () => adding.abort());

function noteError(error: unknown): void {
  if (errors.length < ERRORS_MAX) errors.push(String(error));
}

/** The node generates the ids, so a command that is applied twice adds a second job. */
async function addJobs(): Promise<void> {
  while (!adding.signal.aborted && count.sent < JOBS_MAX) {
    if (count.sent - count.completed >= BACKLOG_MAX) await sleep(10);
    else
      await quorate.work
        .add({ queue: BENCH_QUEUE, config: { number: count.sent++ } })
        .then(() => (count.added += 1), noteError);
  }
}

async function takeLocks(): Promise<void> {
  while (!adding.signal.aborted) {
    await quorate.locks
      .acquire('endurance', { owner: 'third-party' }, { key: randomUUID() })
      .then(() => (count.locks += 1), noteError);
    await sleep(1000);
  }
}

function onEvent({ kind, work_id, detail }: WorkEvent): void {
  if (kind === 'completed') count.completed += 1;
  else if (kind !== 'claimed' && work_id !== undefined) noteError(`${work_id} ${kind}: ${detail}`);
}

const working = new AbortController();
const worker = quorate.work(
  { queues: [BENCH_QUEUE] },
  ({ config }) => Promise.resolve(void (runs[Number(config['number'])]! += 1)),
  { slots: CONCURRENCY, signal: working.signal, onEvent },
);
await Promise.all([takeLocks(), ...Array.from({ length: CONCURRENCY }, addJobs)]);
const deadline = performance.now() + DRAIN_MS_MAX;
while (count.completed < count.added && performance.now() < deadline) await sleep(100);
working.abort();
await worker;
const notOnce = runs.subarray(0, count.sent).reduce((sum, times) => sum + Number(times !== 1), 0);
process.send?.({ ...count, notOnce, errors } satisfies Tally, () => process.disconnect());
