/**
 * Builds the search filters and the activity of a prepared directory at full speed, in a process of its own:
 *
 *     derive-run <directory>
 *
 * A node builds them while its log grows. For a finished log it would take five times as long, because it pauses between batches.
 */
import {
  createActivityRecorder,
  createSubjectFilters,
} from '../../../src/node/services/log-feed.ts';
import type { LogConsumer } from '../../../src/protocols/group/log-feed.ts';
import { openInnerNode } from './inner-node.ts';

const [dataDir = ''] = process.argv.slice(2);
const inner = await openInnerNode(dataDir);
const { history } = inner.group;
const parts = { config: { dataDir }, main: inner.group };

async function catchUp(consumer: LogConsumer): Promise<void> {
  const { stored } = history;
  const from = (await consumer.next(stored)) ?? stored.last + 1;
  for await (const chunk of history.read(from, { to: stored.last })) await consumer.consume(chunk);
  await consumer.close();
}

await catchUp(createSubjectFilters(parts));
await catchUp(createActivityRecorder(parts));
await inner.close();
