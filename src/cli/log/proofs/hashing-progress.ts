/** Waits for a node that is still hashing its log, as it does once after an upgrade. */
import { QuorateError } from '../../../client/connection/errors.ts';
import { formatNumber } from '../../terminal/layout.ts';
import type { Screen } from '../../terminal/screen.ts';

/** Repeats a request for as long as each timeout shows that the node has hashed more entries. */
export async function whileHashing<Result>(
  screen: Screen,
  request: () => Promise<Result>,
): Promise<Result> {
  let reached = 0;
  for (;;) {
    try {
      return await request();
    } catch (error) {
      reached = reportProgress(screen, error, reached);
    }
  }
}

function reportProgress(screen: Screen, error: unknown, reached: number): number {
  const problem = error instanceof QuorateError ? error.problem : undefined;
  const { hashed, wanted } = Object(problem) as { hashed: number; wanted: number };
  if (!(hashed > reached)) throw error;
  screen.printStderr(
    `the node is hashing: ${formatNumber(hashed)} of ${formatNumber(wanted)} entries`,
  );
  return hashed;
}
