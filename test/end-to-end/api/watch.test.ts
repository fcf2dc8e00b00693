/** One mirror of the items, kept through a trimmed log, killed leaders, restarts and a restore. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Client, connect, type LogPosition } from '../../../src/client/client.ts';
import { until } from '../../support/condition.ts';
import { temporaryFolder } from '../../support/folder.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { planCluster, startCluster } from '../../support/processes/fixtures.ts';
import { quorate } from '../../support/processes/quorate-command.ts';

interface Item {
  readonly work_id: string;
}

/** Leaves out the countdown, which changes without an entry. */
function still(rows: Iterable<Item>): Record<string, object> {
  return Object.fromEntries([...rows].map((row) => [row.work_id, { ...row, expires_in: 0 }]));
}

class Mirror {
  readonly rows = new Map<string, Item>();
  /** The statuses that each item went through. */
  readonly statuses = new Map<string, string[]>();
  readonly resets: string[] = [];
  /** The rows at each `synced`. */
  readonly states = new Map<number, readonly Item[]>();
  position: LogPosition | undefined;

  /** Watches from the last position, and returns a function that waits for an index and then stops. */
  follow(client: Client): (index: number) => Promise<void> {
    const stop = new AbortController();
    const following = this.#run(client, stop.signal).catch((error: unknown) => {
      if (!stop.signal.aborted) throw error;
    });
    const from = this.position;
    return async (index) => {
      const isThere = (): boolean => this.position !== from && this.position!.index >= index;
      await Promise.race([following, until(`the mirror is at ${index}`, isThere)]);
      stop.abort();
      await following;
    };
  }

  async #run(client: Client, signal: AbortSignal): Promise<void> {
    const options = { after: this.position?.index, history: this.position?.history, signal };
    for await (const change of client.work.watch({}, options))
      if (change.kind === 'put') {
        this.rows.set(change.key, change.row);
        this.statuses.set(change.key, [
          ...(this.statuses.get(change.key) ?? []),
          change.row.status,
        ]);
      } else if (change.kind === 'remove') this.rows.delete(change.key);
      else if (change.kind === 'reset') {
        this.rows.clear();
        this.resets.push(change.reason);
      } else {
        this.position = { index: change.index, history: change.history };
        this.states.set(change.index, [...this.rows.values()]);
      }
  }
}

let made = 0;

/** Adds, claims and completes items, and returns the last index. */
async function work(client: Client, count: number): Promise<number> {
  let index = 0;
  for (let n = 0; n < count; n++) {
    const { work_id } = await client.work.add({ work_id: `w${made++}` });
    const [held] = await client.work.claim({ node_id: 'gpu-1', work_id, lease_seconds: 3600 });
    ({ index } = await client.work.complete(held!));
  }
  return index;
}

async function listed(url: string, query: string): Promise<readonly Item[]> {
  const response = await fetch(`${url}/v1/work?limit=1000&timeout=60&${query}`);
  return ((await response.json()) as { items: Item[] }).items;
}

/** Restarts all nodes after a snapshot, so that none has the changes before it in memory. */
async function restartAll(cluster: ClusterProcesses): Promise<void> {
  await cluster.agreed();
  for (const id of cluster.ids) await cluster.change(id, '/v1/raft/snapshot', {});
  await cluster.stop();
  await cluster.startAll();
}

test('a mirror gets each change once, and is told when it must start over', async () => {
  const cluster = await startCluster(['a', 'b', 'c'], {
    hasFixedUrls: true,
    settings: { LOG_RETENTION: '30d' },
  });
  const client = cluster.client();
  const mirror = new Mirror();
  const expectEqualToRest = async (url = cluster.urls[0]!): Promise<void> =>
    expect(still(mirror.rows.values())).toEqual(
      still(await listed(url, 'consistency=linearizable')),
    );

  await mirror.follow(client)((await client.work.add({ work_id: 'gone' })).index);
  expect([...mirror.rows.keys()]).toEqual(['gone']);
  await client.work.cancel('gone');
  await client.queues.purge('default');
  await cluster.agreed();
  // Retention alone would keep these entries for ten minutes, for their idempotency keys.
  expect(await quorate('forget', '--yes', '--url', cluster.urls.join())).toMatchObject({ code: 0 });
  await restartAll(cluster);
  mirror.statuses.clear();
  mirror.states.clear();
  await mirror.follow(client)((await cluster.agreed()).index);
  expect([mirror.resets, mirror.rows.size]).toEqual([['trimmed'], 0]);

  // The watch resumes at the leader, and the leader is killed twice while work goes on.
  const first = cluster.node(await cluster.leader()).url;
  const finish = mirror.follow(connect([first, ...cluster.urls.filter((url) => url !== first)]));
  for (let round = 0; round < 2; round++) {
    const leader = await cluster.leader();
    const seen = mirror.rows.size;
    const working = work(client, 20);
    await until('work is under way', () => mirror.rows.size > seen + 4);
    await cluster.kill(leader);
    await working;
    await cluster.startAll();
  }
  await finish(await work(client, 1));
  await expectEqualToRest();

  // The changes of its absence are no longer in memory, so a node folds its log for them.
  await work(client, 10);
  await restartAll(cluster);
  await mirror.follow(client)(await work(client, 1));
  expect(mirror.resets).toEqual(['trimmed']);
  expect([...mirror.statuses.values()].map(String)).toEqual(
    Array(made).fill('pending,claimed,completed'),
  );
  for (const [index, rows] of mirror.states)
    expect(still(rows), `at ${index}`).toEqual(still(await listed(first, `at=${index}`)));

  // The mirror sees two items that the backup lacks.
  const file = join(await temporaryFolder(), 'fleet.backup');
  expect(await quorate('backup', file, '--url', first)).toMatchObject({ code: 0 });
  await mirror.follow(client)(await work(client, 2));
  await cluster.stop();
  const restored = await planCluster();
  const restoring = ['restore', file, '--data-dir', restored.directory('a'), '--node-id', 'a'];
  expect(await quorate(...restoring)).toMatchObject({ code: 0 });
  await restored.start('a', {});
  await restored.ready('a');
  await mirror.follow(restored.client())(await work(restored.client(), 4));
  expect(mirror.resets).toEqual(['trimmed', 'diverged']);
  expect(mirror.rows.size).toBe(made - 2);
  await expectEqualToRest(restored.urls[0]);
});
