/** A node that joins a busy cluster with a long log: what it is given, and that writes go on. */
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { startCluster } from '../../support/processes/fixtures.ts';
import { until } from '../../support/condition.ts';
import { Ledger } from '../../support/processes/ledger.ts';
import { Load } from '../../support/processes/load.ts';
import { ask } from '../../support/processes/raw-http.ts';

/** So many that copying what lies below the snapshot takes several rounds. */
const ENTRIES = 20_000;
const BATCH = 1_000;

/** Entries that leave little behind: one lock, asked for again and again. */
async function fill(url: string): Promise<void> {
  const data = { name: 'one', owner: 'ann', ttl_seconds: 3_600, lock_delay_seconds: 0 };
  const commands = Array.from({ length: BATCH }, () => ({ type: 'acquire_lock', data }));
  // Without keys: an entry is to be as small as it can be.
  for (let done = 0; done < ENTRIES; done += BATCH)
    await until('a batch is written', async () => {
      const { status } = await ask(`${url}/v1/commands/batch?timeout=60s`, { body: { commands } });
      return status === 200;
    });
}

test('a new node is given a snapshot under load, then all that lies below it, and writes go on meanwhile', async () => {
  const cluster = await startCluster(['a', 'b']);
  const leader = await cluster.leader();
  const { url } = cluster.node(leader);
  await fill(url);
  const { index } = await connect(url).cluster.snapshot();
  expect(index).toBeGreaterThan(ENTRIES);

  const load = await Load.start(url, { ledger: new Ledger(), http: 2, pipelined: 2 });
  await load.reaches(20);
  try {
    await cluster.start('c', { JOIN: cluster.node(leader).url });
    const acknowledgedBefore = load.acknowledged;
    const states = new Map<string, number>();
    await until('c votes and holds the whole log', async () => {
      const { history } = await connect(cluster.node('c').url).cluster.raft();
      const { state, missing } = history;
      if (!states.has(state)) states.set(state, missing);
      const isVoter = (await cluster.members('c')).voters.includes('c');
      return isVoter && state === 'whole' && states.has('copying');
    });
    // Entries alone leave nothing to be copied: it began with the snapshot, and lacked what is below it.
    expect(states.get('copying')).toBeGreaterThan(0);
    expect(states.get('copying')).toBeLessThanOrEqual(index);
    expect(load.acknowledged).toBeGreaterThan(acknowledgedBefore);
  } finally {
    await load.stop();
  }
  await cluster.agreed();
  const { items } = await connect(cluster.node('c').url).log.read({ limit: 1 });
  expect(items).toMatchObject([{ index: 1 }]);
});
