/** The activity of a node survives restarts, damage and trimming, and never comes from another log. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ActivityFile } from '../../../src/log/store/activity-file.ts';
import { fileSystem } from '../../../src/log/store/files.ts';
import { splitActivity } from '../../../src/projections/history/activity-parts.ts';
import { ActivityRecorder } from '../../../src/protocols/group/activity-recorder.ts';
import { type RunningNode, startNode } from '../../support/api/running-node.ts';

async function startWith(items: number, queue = 'default'): Promise<RunningNode> {
  const node = await startNode();
  onTestFinished(() => node.stop());
  await add(node, items, queue);
  return node;
}

async function add({ group }: RunningNode, count: number, queue: string): Promise<void> {
  const { schema } = group.machine.command('add_work')!;
  const items = Array.from({ length: count }, (_, number) =>
    schema.parse({ work_id: `${queue}-${number}`, queue }),
  );
  await Promise.all(items.map((data) => group.propose({ type: 'add_work', data }, 'control')));
}

/** Runs a new recorder to the end of the log and closes it. Returns its activity, and the first entry that it read. */
async function record({ group, directory }: RunningNode, from = directory) {
  const recorder = new ActivityRecorder(group, new ActivityFile(from, fileSystem, 1), {
    monotonic: () => 0,
  });
  const first = await recorder.next(await group.history.applied());
  for await (const entries of group.history.read(first!, {})) recorder.consume(entries);
  await recorder.close();
  const { activity } = recorder;
  return {
    first,
    parts: [...splitActivity(activity)],
    depths: Object.fromEntries(activity.depths),
  };
}

test('a restart reads only new entries, unless the file is damaged, cut or of another log', async () => {
  const node = await startWith(1100);
  const path = join(node.directory, 'activity');
  const { parts } = await record(node);
  expect(await record(node)).toMatchObject({ first: node.group.machine.position.index + 1, parts });
  const intact = await readFile(path);
  for (const bytes of [
    intact.subarray(0, -9),
    Buffer.from(intact).fill(7, 900, 904),
    Buffer.alloc(0),
  ]) {
    await writeFile(path, bytes);
    expect(await record(node)).toMatchObject({ first: 1, parts });
  }
  for (const items of [3, 1200]) {
    const { first, depths } = await record(await startWith(items, 'other'), node.directory);
    expect([first, depths]).toEqual([1, { '': items, other: items }]);
  }
});

test('a trimmed log is continued from the tables', async () => {
  const node = await startWith(300);
  await node.log.trim(node.group.id, await node.group.snapshots.take());
  expect((await record(node)).depths).toEqual({ '': 300, default: 300 });
  await add(node, 2, 'more');
  expect((await record(node)).depths).toEqual({ '': 302, default: 300, more: 2 });
});
