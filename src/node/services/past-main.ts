/** The child process that holds a node's view of the past. It ends when the node closes the channel, or dies. */
import { writeFileSync } from 'node:fs';
import { getHeapStatistics } from 'node:v8';
import { ENDPOINTS } from '../../api/server/endpoints.ts';
import { REWIND_LIMITS, ViewHost } from '../../api/server/view-host.ts';
import type { ViewCallMessage, ViewResultMessage } from './past.ts';

/** The share of the heap for the rows that a step back restores. */
const REWIND_SHARE = 1 / 8;

try {
  // If the machine runs out of memory, Linux then kills this process before the node.
  writeFileSync('/proc/self/oom_score_adj', '1000');
} catch {
  // Other systems have no such file.
}

const bytes = Math.min(REWIND_LIMITS.bytes, REWIND_SHARE * getHeapStatistics().heap_size_limit);
const host = new ViewHost(ENDPOINTS, { ...REWIND_LIMITS, bytes });

function send(message: ViewResultMessage): void {
  process.send?.(message, () => undefined);
}

process.on('message', ({ id, name, argument }: ViewCallMessage) => {
  host.call(name, argument as never).then(
    (result) => send({ id, result }),
    (error: unknown) =>
      send({ id, error: error instanceof Error ? error : new Error(String(error)) }),
  );
});
process.on('disconnect', () => process.exit());
