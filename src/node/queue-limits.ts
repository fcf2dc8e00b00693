/** The limits of a queue that the settings of a node say. */
import { isDeepStrictEqual } from 'node:util';
import type { Config } from '../config/config.ts';
import { queueRow } from '../projections/work-queue/queues.ts';
import type { Group } from '../protocols/group/group.ts';

/** The queue that work goes to when nobody says which; the one the settings speak of. */
const DEFAULT_QUEUE = 'default';

/** Limits said in the configuration become an entry, so that every replay decides with them. */
export async function putQueueLimits(main: Group, { workQueue: limits }: Config): Promise<void> {
  const { soft, hard, recovery } = queueRow(main.machine.tables, DEFAULT_QUEUE);
  if (limits === undefined || isDeepStrictEqual(limits, { soft, hard, recovery })) return;
  const data = { queue: DEFAULT_QUEUE, ...limits };
  await main.propose({ type: 'set_queue', data, actor: 'configuration' }, 'control');
}
