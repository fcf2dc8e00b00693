/** A worker behind a link that a test can cut, with jobs that end when the test says so. */
import { onTestFinished } from 'vitest';
import { realClock } from '../../src/base/real-clock.ts';
import type { Clock } from '../../src/base/time.ts';
import { connect, type WorkEvent, type WorkOptions } from '../../src/client/client.ts';
import type { Environment } from '../../src/client/connection/environment.ts';
import { until } from '../support/condition.ts';
import { Link } from '../support/faults/proxy.ts';
import { type Served, startWorker } from './served.ts';

/** Shortens the pauses between retries, audits and scans. Request timeouts keep their length. */
export const brisk: Clock = {
  ...realClock,
  after: (delay, task) => realClock.after(delay <= 3_000 ? delay / 20 : delay, task),
};

export async function linkTo({ url }: Served): Promise<Link> {
  const link = await Link.open({ host: '127.0.0.1', port: Number(new URL(url).port) });
  onTestFinished(() => link.close());
  return link;
}

export function urlOf({ port }: Link): string {
  return `http://127.0.0.1:${port}`;
}

interface Job {
  readonly signal: AbortSignal;
  readonly markFinished: () => void;
  readonly finish: (result: Record<string, unknown>) => void;
}

export function startJobs(
  url: string | readonly string[],
  options: WorkOptions = {},
  environment: Partial<Environment> = {},
) {
  const jobs: (Job & { readonly work_id: string })[] = [];
  const worker = startWorker(
    connect(url, { environment: { clock: brisk, ...environment } }),
    ({ work_id }, { signal, markFinished = () => undefined }) =>
      new Promise((finish) => {
        jobs.push({ work_id, signal, markFinished, finish });
        signal.addEventListener('abort', () => finish({ isPartial: true }));
      }),
    { lease_seconds: 3600, drainMs: 0, ...options },
  );
  return {
    ...worker,
    jobs,
    job: (id: string): Promise<Job> =>
      until(`${id} runs`, () => jobs.find(({ work_id }) => work_id === id)),
    event: (kind: WorkEvent['kind'], id?: string): Promise<WorkEvent> =>
      until(`the event ${kind}`, () =>
        worker.events.find((event) => event.kind === kind && event.work_id === id),
      ),
  };
}
