/**
 * Prometheus metrics, with the prefix `quorate_` and in base units. Most values are read on scrape. Only histograms are
 * updated as events happen.
 */
import { type IntervalHistogram, monitorEventLoopDelay } from 'node:perf_hooks';
import { Gauge, Histogram, Registry } from 'prom-client';
import type { Usage } from '../../log/write/usage.ts';
import { countUnhealthyLoops } from '../state/background-loops.ts';
import { DurationHistogram } from './histogram.ts';
import { measureTraining, measureWebhooks } from './event-metrics.ts';
import { measureFleet } from './fleet-metrics.ts';
import type { ServedNode } from '../state/served-node.ts';
import { quorumOf } from '../state/quorum.ts';
import { addRisingCounter } from './rising-counter.ts';
import { measureWork } from './work-metrics.ts';

/** The sampling interval for event-loop delay. It is long, so that an idle node uses little CPU. */
const LOOP_DELAY_MS = 100;
const NANOSECONDS = 1e9;

const SECONDS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5];
const BATCH = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000];

/** A metric that is read on scrape. It is a counter if its name ends in `_total`, and a gauge otherwise. */
interface ScrapedMetric {
  readonly name: string;
  readonly help: string;
  readonly read: (node: ServedNode) => number;
}

const LEVELS = { none: 0, throttle: 1, batch: 2, reject: 3 } as const;

function ofLog(name: string, help: string, read: (usage: Usage) => number): ScrapedMetric {
  return { name: `quorate_log_${name}`, help, read: ({ log }) => read(log.usage()) };
}

const READINGS: readonly ScrapedMetric[] = [
  ofLog('queue_entries', 'Entries that wait for the disk.', (usage) => usage.entries),
  ofLog('queue_bytes', 'Bytes that wait for the disk.', (usage) => usage.bytes),
  ofLog(
    'backpressure_level',
    'Backpressure level, from 0 (none) to 3 (reject).',
    (usage) => LEVELS[usage.level],
  ),
  ofLog('disk_used_ratio', 'Share of the file system in use.', (usage) => usage.disk_fraction),
  ofLog(
    'write_waits_seconds',
    'Duration of the write in progress, so far.',
    (usage) => usage.write_waits_ms / 1000,
  ),
  ofLog('entries_written_total', 'Entries written.', (usage) => usage.totals.written),
  ofLog('bytes_written_total', 'Bytes written.', (usage) => usage.totals.bytes_written),
  ofLog('fsyncs_total', 'Batches made durable.', (usage) => usage.totals.fsyncs),
  ofLog(
    'rejected_total',
    'Entries refused because of backpressure.',
    (usage) => usage.totals.rejected,
  ),
  {
    name: 'quorate_applied_index',
    help: 'The newest applied entry of main.',
    read: ({ main }) => main.machine.position.index,
  },
  {
    name: 'quorate_state_bytes',
    help: 'The estimated memory of the rows of all groups.',
    read: ({ main }) => main.memory.used,
  },
  {
    name: 'quorate_state_bytes_limit',
    help: 'Memory of rows at which the node refuses new work.',
    read: ({ main }) => main.memory.limit,
  },
  {
    name: 'quorate_term',
    help: 'The term of main.',
    read: ({ main }) => main.status().term,
  },
  {
    name: 'quorate_is_leader',
    help: '1 where this node leads main.',
    read: ({ main }) => Number(main.isLeader),
  },
  {
    name: 'quorate_leader_known',
    help: '1 where this node knows a leader of main.',
    read: ({ main }) => Number(main.leader !== undefined),
  },
  {
    name: 'quorate_voters',
    help: 'Voters of main.',
    read: ({ main }) => main.status().voters.length,
  },
  {
    name: 'quorate_voters_alive',
    help: 'Voters of main that answer this node, and itself if it votes.',
    read: (node) => quorumOf(node).alive,
  },
  {
    name: 'quorate_history_missing_entries',
    help: 'Entries of main that this node lacks at the beginning: being copied, trimmed, or lost.',
    read: ({ main }) => main.status().history.missing,
  },
  {
    name: 'quorate_clock_offset_seconds',
    help: 'Wall clock of this node minus the median of the voters.',
    read: ({ peering }) => (peering === undefined ? 0 : peering.clock.offset_ms / 1000),
  },
  {
    name: 'quorate_groups',
    help: 'Groups besides main that this node has.',
    read: ({ hosting }) => (hosting === undefined ? 0 : hosting.status().hosted),
  },
  {
    name: 'quorate_groups_awake',
    help: 'Of these, the ones in memory.',
    read: ({ hosting }) => (hosting === undefined ? 0 : hosting.status().awake),
  },
  {
    name: 'quorate_unknown_entries_total',
    help: 'Entries skipped because their type is unknown.',
    read: ({ main }) => main.machine.position.skipped,
  },
  {
    name: 'quorate_rule_faults_total',
    help: 'Entries whose rule failed.',
    read: ({ main }) => main.machine.position.faults,
  },
  {
    name: 'quorate_divergences',
    help: 'Entries found to be decided differently, here or elsewhere, by groups in memory.',
    read: divergencesOf,
  },
  {
    name: 'quorate_troubled_loops',
    help: 'Background loops that fail more often than not; background_loops in /status names them.',
    read: countUnhealthyLoops,
  },
  {
    name: 'process_cpu_seconds_total',
    help: 'CPU time of the process.',
    read: () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1e6;
    },
  },
  {
    name: 'process_resident_memory_bytes',
    help: 'Resident memory.',
    read: readResidentBytes,
  },
];

/** Returns NaN on Linux without /proc, so that the other metrics are still served. */
function readResidentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return Number.NaN;
  }
}

function divergencesOf(node: ServedNode): number {
  return node
    .groups()
    .reduce((sum, { digestCheck: comparing }) => sum + comparing.divergences.found, 0);
}

/** Returns a reader of the number of divergences, which keeps those of groups that have been unloaded. */
function divergenceCounter(): (node: ServedNode) => number {
  const counted = new WeakMap<object, number>();
  let total = 0;
  return (node) => {
    for (const { digestCheck } of node.groups()) {
      total += digestCheck.divergences.found - (counted.get(digestCheck) ?? 0);
      counted.set(digestCheck, digestCheck.divergences.found);
    }
    return total;
  };
}

interface RequestLabels {
  readonly method: string;
  readonly route: string;
  readonly status: number;
}

export class Metrics {
  readonly #registry = new Registry();
  readonly #node: ServedNode;
  readonly #requests = new DurationHistogram(
    'quorate_http_request_duration_seconds',
    'Time to answer a request.',
  );
  readonly #commits = new DurationHistogram(
    'quorate_commit_duration_seconds',
    'From proposed to applied.',
  );
  readonly #delay: IntervalHistogram;
  readonly #unlisten: () => void;

  constructor(node: ServedNode) {
    this.#node = node;
    for (const reading of READINGS) this.gauge(reading);
    this.gauge({
      name: 'quorate_divergences_total',
      help: 'Entries found to be decided differently, since this process started.',
      read: divergenceCounter(),
    });
    measureWork(this.#registry, node);
    measureFleet(this.#registry, node);
    measureTraining(this.#registry, node);
    measureWebhooks(this.#registry, node);
    this.#unlisten = this.#observeBatches();
    this.#delay = monitorEventLoopDelay({ resolution: LOOP_DELAY_MS });
    this.#delay.enable();
    this.gauge({
      name: 'quorate_event_loop_delay_seconds',
      help: 'Longest delay of the event loop since the last reading.',
      read: () => this.#longestDelay(),
    });
  }

  /** Registers a metric that is read on scrape. */
  gauge(reading: ScrapedMetric): void {
    if (reading.name.endsWith('_total')) this.#counter(reading);
    else this.#gauge(reading);
  }

  #gauge({ name, help, read }: ScrapedMetric): void {
    const node = this.#node;
    const gauge: Gauge = new Gauge({
      name,
      help,
      registers: [this.#registry],
      collect: () => gauge.set(read(node)),
    });
  }

  #counter({ name, help, read }: ScrapedMetric): void {
    addRisingCounter(this.#registry, {
      name,
      help,
      read: () => [{ labels: {}, value: read(this.#node) }],
    });
  }

  observeRequest({ method, route, status }: RequestLabels, milliseconds: number): void {
    this.#requests.observe(`method="${method}",route="${route}",status="${status}"`, milliseconds);
  }

  observeCommit(milliseconds: number): void {
    this.#commits.observe('', milliseconds);
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  /** Returns all metrics in the Prometheus text format. */
  async text(): Promise<string> {
    const parts = [await this.#registry.metrics(), this.#requests.text(), this.#commits.text()];
    return parts.join('\n');
  }

  stop(): void {
    this.#unlisten();
    this.#delay.disable();
  }

  #observeBatches(): () => void {
    const sync = this.#histogram('log_fsync_duration_seconds', 'Time to make a batch durable.', {
      buckets: SECONDS,
    });
    const size = this.#histogram('log_batch_entries', 'Entries per batch.', { buckets: BATCH });
    return this.#node.onBatch(({ entries, milliseconds }) => {
      sync.observe(milliseconds / 1000);
      size.observe(entries);
    });
  }

  #histogram(name: string, help: string, shape: { readonly buckets: number[] }): Histogram {
    return new Histogram({ name: `quorate_${name}`, help, registers: [this.#registry], ...shape });
  }

  #longestDelay(): number {
    const { max } = this.#delay;
    this.#delay.reset();
    return delayIn(max);
  }
}

/**
 * Converts an event-loop sample to a delay in seconds. Node.js measures the time between two samples, so the sampling
 * interval is subtracted.
 */
export function delayIn(nanoseconds: number): number {
  return Math.max(0, nanoseconds / NANOSECONDS - LOOP_DELAY_MS / 1000);
}
