/**
 * The projection of job measurements. A node buffers measurements for a few seconds and writes the window as one entry,
 * so thousands of values per second cost one entry every few seconds.
 *
 * A distribution is a histogram of `{value, count}` pairs. All nodes round to the same bucket values, so histograms are
 * merged by adding counts. The format is also readable in the log.
 */
import { z } from 'zod';
import { IDENTIFIER, INDEX } from '../state-machine/fields.ts';
import {
  command,
  type Decision,
  type Moment,
  projection,
  type RuleContext,
  type WritableTables,
} from '../state-machine/projection.ts';
import type { TableDefinition } from '../tables/table.ts';
import { fact, type FactOf } from '../state-machine/facts.ts';
import { JOB_ID } from '../jobs/job-table.ts';
import { defineTable, type RowOf } from '../tables/define-table.ts';

/** The maximum number of windows. Older windows are evicted but remain in the log. */
export const WINDOWS_MAX = 20_000;
export const WINDOW_BYTES_MAX = 32 * 1024 * 1024;
/** The maximum number of node runs whose last sequence number is stored to deduplicate retried flushes. */
export const SOURCES_MAX = 10_000;
/** The maximum number of jobs per entry. `VALUES_MAX` limits the buckets of one distribution. */
const JOBS_MAX = 1000;
const VALUES_MAX = 2000;

const VALUE = z.object({
  value: z.number().describe('A measured value; it may be rounded.'),
  count: z.int().min(1).describe('The number of measurements with this value.'),
});

const MEASURED = {
  count: z.int().min(1).describe('The number of measurements.'),
  sum: z.number().describe('The sum of the measured values.'),
  min: z.number().describe('The smallest measured value.'),
  max: z.number().describe('The largest measured value.'),
};

const WINDOW = z
  .object({
    job_id: JOB_ID,
    ...MEASURED,
    values: z.array(VALUE).max(VALUES_MAX).describe('The distribution, for percentiles.'),
  })
  .refine(({ min, max }) => min <= max, {
    path: ['min'],
    message: 'it exceeds max; send the smallest value as min and the largest as max',
  });

const FLUSH = z.object({
  node_id: IDENTIFIER.describe('The node that took the measurements.'),
  boot: IDENTIFIER.describe(
    'The id of this run of the node. With a new id, `sequence` may start again.',
  ),
  sequence: z
    .int()
    .min(1)
    .describe('The number of the flush. A flush that is not above the last one is ignored.'),
  at: z.int().min(0).describe('The start of the window, in milliseconds since 1970.'),
  duration_ms: z.int().min(1).describe('The length of the window.'),
  windows: z
    .array(WINDOW)
    .min(1)
    .max(JOBS_MAX)
    .refine(
      (all) => new Set(all.map(({ job_id }) => job_id)).size === all.length,
      'a job_id occurs twice; send each job at most once',
    )
    .describe('The measurements of each job.'),
});
type Flush = z.output<typeof FLUSH>;

export const STATS_WINDOWS = defineTable({
  name: 'stats_windows',
  key: (row) => `${row.job_id}/${row.changed_index}`,
  columns: {
    job_id: JOB_ID,
    node_id: FLUSH.shape.node_id,
    at: FLUSH.shape.at,
    duration_ms: FLUSH.shape.duration_ms,
    ...MEASURED,
    // The text takes a tenth of the memory of the parsed form.
    values: z.string().describe('The distribution as JSON text: `[value, count, value, count]`.'),
    changed_index: INDEX.describe('The entry that added the window.'),
  },
  since: 2,
  indexes: { by_job: ['job_id', 'at'], by_age: ['changed_index'] },
  heavy: { columns: ['values'], isEnded: () => true },
});
export type StatsWindowRow = RowOf<typeof STATS_WINDOWS>;

export const STATS_SOURCES = defineTable({
  name: 'stats_sources',
  // The key includes the boot id, because a flush from the previous run can arrive after a restart.
  key: (row) => `${row.node_id}/${row.boot}`,
  columns: {
    node_id: FLUSH.shape.node_id,
    boot: FLUSH.shape.boot,
    sequence: FLUSH.shape.sequence,
    changed_index: INDEX.describe('The entry of the last flush.'),
  },
  since: 2,
  indexes: { by_age: ['changed_index'] },
});

const FACTS = {
  stats_window_flushed: fact('A node added the measurements in the command.', {
    node_id: FLUSH.shape.node_id,
  }),
};
type Flushed = FactOf<typeof FACTS>;

function flush(ctx: RuleContext, { node_id, boot, sequence }: Flush): Decision {
  const last = ctx.tables.of(STATS_SOURCES).get(`${node_id}/${boot}`);
  const isRepeated = last !== undefined && sequence <= last.sequence;
  if (!isRepeated) ctx.emit<Flushed>({ type: 'stats_window_flushed', node_id });
  return undefined;
}

function keep(tables: WritableTables, _fact: Flushed, { data, index }: Moment): void {
  const { node_id, boot, sequence, at, duration_ms, windows } = data as Flush;
  const rows = tables.of(STATS_WINDOWS);
  for (const window of windows) {
    const values = JSON.stringify(window.values.flatMap(({ value, count }) => [value, count]));
    rows.put({ ...window, values, node_id, at, duration_ms, changed_index: index });
  }
  tables.of(STATS_SOURCES).put({ node_id, boot, sequence, changed_index: index });
  trim(tables, STATS_WINDOWS, WINDOWS_MAX);
  trim(tables, STATS_SOURCES, SOURCES_MAX);
}

function trim<Row>(tables: WritableTables, definition: TableDefinition<Row>, most: number): void {
  const table = tables.of(definition);
  while (table.size > most || table.endedPayloadBytes > WINDOW_BYTES_MAX) {
    const [oldest] = table.select('by_age', []);
    if (oldest === undefined) return;
    table.remove(definition.key(oldest));
  }
}

export const stats = projection({
  name: 'stats',
  summary: 'Measurements of jobs, in windows of a few seconds.',
  tables: [STATS_WINDOWS, STATS_SOURCES],
  commands: {
    flush_stats_window: command({
      summary: 'Add the measurements of jobs that a node gathered since its last flush.',
      traffic: 'telemetry',
      since: 2,
      whenFull: 'refuse',
      schema: FLUSH,
      decide: flush,
    }),
  },
  facts: FACTS,
  folds: { stats_window_flushed: keep },
});
