/** Shows how far a node has come with a state of the past: on a terminal in one line, elsewhere as occasional lines. */
import { performance } from 'node:perf_hooks';
import type { PastProgress } from '../../client/connection/past.ts';
import { formatCount, formatNumber, formatSize } from './layout.ts';
import type { Screen } from './screen.ts';

const LINE_EVERY_MS = 5_000;
const CLEAR_LINE = '\r\u001B[K';

const TEXTS: Readonly<Record<PastProgress['phase'], (progress: PastProgress) => string>> = {
  waiting: ({ total }) => `waiting for ${formatCount(total, 'other read')}`,
  loading: ({ done, total }) =>
    total === 0 ? 'starting' : `loading a snapshot, ${formatSize(done)} of ${formatSize(total)}`,
  folding: ({ done, total }) =>
    `replaying, ${formatNumber(done)} of ${formatCount(total, 'entry')}`,
};

/** Runs `work` with a callback for progress, and clears the display when the work ends. */
export async function withPastProgress<Result>(
  { stderr }: Screen,
  work: (onProgress: (progress: PastProgress) => void) => Promise<Result>,
): Promise<Result> {
  const isTerminal = stderr.isTTY === true;
  let shownAt: number | undefined;
  const isDue = (): boolean => shownAt === undefined || performance.now() - shownAt > LINE_EVERY_MS;
  try {
    return await work((progress) => {
      if (!isTerminal && !isDue()) return;
      shownAt = performance.now();
      const text = `rebuilding the past: ${TEXTS[progress.phase](progress)}`;
      stderr.write(isTerminal ? `${CLEAR_LINE}${text}` : `${text}\n`);
    });
  } finally {
    if (isTerminal && shownAt !== undefined) stderr.write(CLEAR_LINE);
  }
}
