/** Compares the items of a file with what the service has. It writes nothing. */
import { chunksOf } from '../../../base/chunks.ts';
import { formatNumber } from '../../../base/format.ts';
import type { WorkItem } from '../../../client/client.ts';
import type { WaitedItem } from '../../../client/calls/work-wait.ts';
import { DEPENDENTS_MAX } from '../../../projections/work-queue/dependencies.ts';
import type { Service } from '../../terminal/connection.ts';
import { batchesOf, sendBatch } from './batches.ts';
import type { Faults } from './faults.ts';
import { canonical, type FileItem, type FileItems, withDefaults } from './items.ts';
import { dependenciesOf } from './order.ts';

const PAGE = 1000;
const READS_AT_ONCE = 16;
/** An item that has the id of a row and differs in one of these fields is other work. */
const COMPARED = ['work_type', 'queue', 'config'] as const;

type States = ReadonlyMap<string, WaitedItem>;

/** Returns the ids of the rows that the service has already, and adds a fault for each row that it would refuse. */
export async function survey(
  service: Service,
  file: FileItems,
  faults: Faults,
): Promise<ReadonlySet<string>> {
  const { items } = file;
  const ids = items.flatMap((item) => [item.work_id, ...dependenciesOf(item)]);
  // Unlike a read of an item, this also finds completed items that are no longer kept.
  const looked = await service.client.work.wait(ids, { signal: service.call.signal, timeoutMs: 0 });
  const known = looked.items.filter(({ verdict }) => verdict !== 'unknown');
  const states = new Map(known.map((state) => [state.work_id, state]));
  const fresh = items.filter(({ work_id }) => !states.has(work_id));
  checkDependencies(fresh, { states, lines: file.lines }, faults);
  await checkUniqueKeys(service, fresh, faults);
  const kept = items.filter((item) => item.isNamed && Boolean(states.get(item.work_id)?.status));
  await checkSameWork(service, kept, faults);
  return new Set(states.keys());
}

function checkDependencies(
  fresh: readonly FileItem[],
  { states, lines }: { readonly states: States; readonly lines: FileItems['lines'] },
  faults: Faults,
): void {
  const dependents = new Map<string, number>();
  const unmet = (item: FileItem): readonly string[] =>
    [...new Set(dependenciesOf(item))].filter((id) => states.get(id)?.verdict !== 'completed');
  const isMissing = (id: string): boolean =>
    !faults.hasUnreadRows && !states.has(id) && !lines.has(id);
  const check = ({ line }: FileItem, id: string): void => {
    const count = (dependents.get(id) ?? 0) + 1;
    dependents.set(id, count);
    if (isMissing(id))
      faults.add(
        line,
        `it waits for ${id}, which neither the file nor the service has; add it first`,
      );
    else if (count === DEPENDENTS_MAX + 1)
      faults.add(
        line,
        `more than ${formatNumber(DEPENDENTS_MAX)} items wait for ${id}; add them when it is completed`,
      );
  };
  for (const item of fresh) for (const id of unmet(item)) check(item, id);
}

/** Only a dry run tells whether an unfinished item has a key. */
async function checkUniqueKeys(
  service: Service,
  fresh: readonly FileItem[],
  faults: Faults,
): Promise<void> {
  const probes = fresh.flatMap((row) => {
    const { work_id, unique_key } = row.item;
    return typeof unique_key === 'string'
      ? [{ ...row, item: { work_id, unique_key } as FileItem['item'] }]
      : [];
  });
  for (const batch of batchesOf(probes)) {
    const answers = await sendBatch(service, batch, { dryRun: true });
    for (const { row, detail } of answers.filter(({ code }) => code === 'unique-conflict'))
      faults.add(row.line, detail);
  }
}

/** Skipping a row whose id belongs to other work would lose the row. */
async function checkSameWork(
  service: Service,
  kept: readonly FileItem[],
  faults: Faults,
): Promise<void> {
  const left = new Map(kept.map((row) => [row.work_id, row]));
  for await (const stored of readStored(service, left)) {
    const row = left.get(stored.work_id);
    left.delete(stored.work_id);
    if (row !== undefined) compare(row, stored, faults);
  }
}

/** Lists the queues that have many of the rows, and then reads the rows that are still left. */
async function* readStored(
  { client: { work }, call }: Service,
  left: ReadonlyMap<string, FileItem>,
): AsyncGenerator<WorkItem> {
  for (const queue of crowdedQueues([...left.values()]))
    yield* work.each({ queue }, { ...call, limit: PAGE });
  for (const ids of chunksOf([...left.keys()], READS_AT_ONCE)) {
    const items = await Promise.all(ids.map((id) => work.get(id, call)));
    yield* items.filter((item) => item !== undefined);
  }
}

function crowdedQueues(rows: readonly FileItem[]): readonly string[] {
  const counts = new Map<string, number>();
  for (const { queue = 'default' } of rows.map(({ item }) => item))
    counts.set(queue, (counts.get(queue) ?? 0) + 1);
  return [...counts].filter(([, count]) => count > PAGE).map(([queue]) => queue);
}

function compare(row: FileItem, stored: WorkItem, faults: Faults): void {
  const own = withDefaults(row);
  const field = COMPARED.find((name) => canonical(own[name]) !== canonical(stored[name]));
  if (field !== undefined)
    faults.add(
      row.line,
      `there is an item ${row.work_id} with another ${field}; give the row another id, or none`,
    );
}
