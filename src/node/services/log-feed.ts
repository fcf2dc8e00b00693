/** Runs the feed of `main` on a real node. */
import { performance } from 'node:perf_hooks';
import type { Logger } from 'pino';
import { realClock, yieldTurn } from '../../base/real-clock.ts';
import { ActivityFile } from '../../log/store/activity-file.ts';
import { fileSystem } from '../../log/store/files.ts';
import { filterDirectory, FilterFiles } from '../../log/store/filter-files.ts';
import { ACTIVITY_VERSION } from '../../projections/history/activity-parts.ts';
import { SUBJECTS_VERSION } from '../../projections/subjects.ts';
import { ActivityRecorder } from '../../protocols/group/activity-recorder.ts';
import type { Group } from '../../protocols/group/group.ts';
import { type LogConsumer, LogFeed } from '../../protocols/group/log-feed.ts';
import { SubjectFilters } from '../../protocols/group/subject-filters.ts';

/** The utilization of the event loop above which the node counts as busy. The feed itself causes up to 0.2. */
const BUSY_UTILIZATION = 0.7;
const SAMPLE_MS = 250;

interface FeedParts {
  readonly config: { readonly dataDir: string };
  readonly main: Group;
  readonly logger: Logger;
}

/** Creates a feed for the search filters and for `consumers`. */
export function createLogFeed(parts: FeedParts, consumers: readonly LogConsumer[]): LogFeed {
  const { main, logger } = parts;
  const filters = createSubjectFilters(parts);
  main.history.filters = filters;
  return new LogFeed({
    history: main.history,
    consumers: [filters, ...consumers],
    clock: realClock,
    yieldTurn,
    isBusy: createBusyGauge(),
    onError: (err) => logger.error({ loop: 'log feed', err }, 'loop_failed'),
  });
}

export function createSubjectFilters({ config, main }: Omit<FeedParts, 'logger'>): SubjectFilters {
  const files = new FilterFiles(filterDirectory(config.dataDir), fileSystem, SUBJECTS_VERSION);
  return new SubjectFilters(main.history, files);
}

export function createActivityRecorder({
  config,
  main,
}: Omit<FeedParts, 'logger'>): ActivityRecorder {
  const file = new ActivityFile(filterDirectory(config.dataDir), fileSystem, ACTIVITY_VERSION);
  return new ActivityRecorder(main, file, realClock);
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
