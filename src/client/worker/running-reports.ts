/**
 * Reports which of a worker's items are running. One entry a second names all handlers that have run for a second, so
 * short jobs cause no entry, and no handler waits for one.
 */
import { chunksOf } from '../../base/chunks.ts';
import { sleepUnlessAborted } from '../../base/sleep.ts';
import type { Clock, Milliseconds } from '../../base/time.ts';
import type { Lease } from './lease.ts';
import { isTransientError } from '../connection/retry-policy.ts';
import type { WorkCalls } from '../calls/work-calls.ts';

const REPORT_MS: Milliseconds = 1_000;
/** The pause after a refusal. Clusters refuse the command until their upgrade to rules version 3 is finished. */
const REFUSED_MS: Milliseconds = 60_000;
const CALL_MS: Milliseconds = 5_000;
const ITEMS_MAX = 1000;

interface RunningReportParts {
  readonly calls: Pick<WorkCalls, 'reportRunning'>;
  readonly clock: Clock;
  readonly leases: () => Iterable<Lease>;
}

/** Reports until the signal is aborted. Never rejects. */
export async function reportRunning(parts: RunningReportParts, signal: AbortSignal): Promise<void> {
  const reported = new WeakSet<Lease>();
  const isDue = (lease: Lease): boolean =>
    lease.isRunning && lease.age >= REPORT_MS && !reported.has(lease);
  const report = async (): Promise<void> => {
    for (const leases of chunksOf([...parts.leases()].filter(isDue), ITEMS_MAX)) {
      const items = leases.map(({ item }) => item);
      await parts.calls.reportRunning(items, { signal, retry: false, timeoutMs: CALL_MS });
      for (const lease of leases) reported.add(lease);
    }
  };
  let delay = REPORT_MS;
  while (await sleepUnlessAborted(parts.clock, delay, signal))
    delay = await report().then(
      () => REPORT_MS,
      (error: unknown) => (isTransientError(error) ? REPORT_MS : REFUSED_MS),
    );
}
