/** Runs the feed of `main` on a real node. */
import { performance } from 'node:perf_hooks';
import type { Logger } from 'pino';
import { realClock, yieldTurn } from '../../base/real-clock.ts';
import type { Group } from '../../protocols/group/group.ts';
import { type LogConsumer, LogFeed } from '../../protocols/group/log-feed.ts';

/** The utilization of the event loop above which the node counts as busy. The feed itself causes up to 0.2. */
const BUSY_UTILIZATION = 0.7;
const SAMPLE_MS = 250;

interface FeedParts {
  readonly main: Group;
  readonly logger: Logger;
}

export function createLogFeed(
  { main, logger }: FeedParts,
  consumers: readonly LogConsumer[],
): LogFeed {
  return new LogFeed({
    history: main.history,
    consumers,
    clock: realClock,
    yieldTurn,
    isBusy: createBusyGauge(),
    onError: (err) => logger.error({ loop: 'log feed', err }, 'loop_failed'),
  });
}

function createBusyGauge(): () => boolean {
  let previous = performance.eventLoopUtilization();
  let isBusy = false;
  return () => {
    const { idle, active, utilization } = performance.eventLoopUtilization(previous);
    if (idle + active < SAMPLE_MS) return isBusy;
    previous = performance.eventLoopUtilization();
    isBusy = utilization > BUSY_UTILIZATION;
    return isBusy;
  };
}
